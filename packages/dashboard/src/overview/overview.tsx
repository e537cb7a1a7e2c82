// The first view: what runs, where time goes, what failed, and what to do.
import type { Status } from "@acme/protocol/dashboard";
import { useAnswer, useInquirer, useRepeated } from "../shell/asking.js";
import { Answer, Panel } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { useTimeline } from "../stream/feed.js";
import { Jobs, Maps } from "./activities.js";
import { advise } from "./advice.js";
import { FunctionsTable } from "./functions.js";
import { Headline } from "./headline.js";
import { Longest } from "./longest.js";
import { OverTime } from "./over-time.js";
import { Stream } from "./stream.js";
import { Workers } from "./workers.js";

export function Overview() {
  return <Answer of={useAnswer("status.json")}>{(status) => <Seen status={status} />}</Answer>;
}

function Seen({ status }: { status: Status }) {
  const { isRecorded } = useInquirer().source;
  const { answer: bars } = useTimeline();
  const workers = useWorkers(status);
  const { atMs, maps, jobs } = status;
  return (
    <>
      <Headline status={status} recorded={isRecorded ? (bars ?? null) : null} />
      <Advices {...{ status, workers }} />
      <Stream status={status} workers={workers} />
      <Longest of={status.longest ?? []} />
      <div class="columns">
        <Panel title="Functions" aside={<a href={linkTo("tasks")}>all</a>}>
          <FunctionsTable status={status} bars={bars} isBrief />
        </Panel>
        <Panel title="Workers" aside={<a href={linkTo("workers")}>all</a>}>
          <Workers workers={workers} atMs={atMs} bars={bars} />
        </Panel>
        <Panel title="Over time" class="whole">
          <OverTime status={status} />
        </Panel>
        {maps.length === 0 ? null : (
          <Panel title="Maps">
            <Maps of={maps} atMs={atMs} />
          </Panel>
        )}
        {jobs.length === 0 ? null : (
          <Panel title="Jobs">
            <Jobs of={jobs} />
          </Panel>
        )}
      </div>
    </>
  );
}

/** All of them: a status lists only the first. */
export function useWorkers({ workers, workerCount }: Status): Status["workers"] {
  const isCut = workerCount > workers.length;
  const { answer } = useRepeated({
    name: isCut ? "all workers" : "no other workers",
    ask: async (source) => (isCut ? (await source.ask("workers.json")).workers : null),
    pauseMs: () => 2000,
  });
  return isCut ? (answer ?? workers) : workers;
}

function Advices({ status, workers }: { status: Status; workers: Status["workers"] }) {
  const { answer: failures } = useAnswer("failures.json", {}, 5000);
  const { answer: history } = useAnswer("history.json", {}, 5000);
  const all = advise({ status, workers, failures, history });
  if (all.length === 0) return null;
  return (
    <ul class="panel advice">
      {all.map(({ tone, what, todo, link }) => (
        <li key={what} class={tone}>
          <b>{what}</b> <span>{todo}</span> <a href={link}>show</a>
        </li>
      ))}
    </ul>
  );
}
