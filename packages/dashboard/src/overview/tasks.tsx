// The view `#/tasks`: a taller task stream and the full table of functions.

import type { Status } from "@acme/protocol/dashboard";
import { useAnswer } from "../shell/asking.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { useTimeline } from "../stream/feed.js";
import { FunctionsTable } from "./functions.js";
import { Stream } from "./stream.js";

export function TasksView() {
  return (
    <QueryResult of={useAnswer("status.json")}>
      {(status) => <TasksContent status={status} />}
    </QueryResult>
  );
}

function TasksContent({ status }: { status: Status }) {
  const { answer: bars } = useTimeline();
  return (
    <>
      <Stream status={status} availableHeight={Math.max(360, innerHeight - 320)} />
      <Panel title="Functions">
        <FunctionsTable status={status} bars={bars} />
      </Panel>
    </>
  );
}
