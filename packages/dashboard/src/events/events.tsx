// The scheduler's event log: connections, disconnections, losses and warnings.
import { useAnswer, useQueryClient } from "../shell/asking.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { LogLines } from "./log-lines.js";

export function EventsView() {
  const { isRecorded } = useQueryClient().source;
  const queryState = useAnswer("events.json", {}, 2000);
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return (
    <Panel title="Scheduler events" aside={`latest first, times in ${timeZone}`}>
      <QueryResult of={queryState}>
        {(events) =>
          events.length === 0 ? (
            <p class="soft">{isRecorded ? "No events were recorded." : "No events yet."}</p>
          ) : (
            <LogLines of={events} />
          )
        }
      </QueryResult>
    </Panel>
  );
}
