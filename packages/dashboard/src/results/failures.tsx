// Shows the failed calls that pass a report's filter by cause, with the inputs that they have in common. The groups
// are precomputed from all calls of the run.
import type { FailureGroup } from "@acme/protocol/dashboard";
import { useMemo, useState } from "preact/hooks";
import { count, number } from "../shell/formats.js";
import { Panel } from "../shell/parts.js";
import { CallLink } from "./call-link.js";
import type { OpenCall, Run } from "./run.js";

/** The number of calls that are listed for each cause at first, and that each click adds. */
const [firstCalls, moreCalls] = [3, 100];

interface Props {
  readonly run: Run;
  readonly rows: readonly number[];
  readonly open: OpenCall;
}

export function Failures({ run, rows, open }: Props) {
  const { failures, counts } = run.page;
  const { failedCount, causes } = useMemo(() => {
    const statuses = run.column("status").values;
    const failed = new Set(rows.filter((row) => statuses[row] === "failed"));
    const rowsOf = ({ calls }: FailureGroup) =>
      calls.map((call) => run.rowOf(call) as number).filter((row) => failed.has(row));
    const all = failures.map((group) => ({ group, rows: rowsOf(group) }));
    return { failedCount: failed.size, causes: all.filter((one) => one.rows.length > 0) };
  }, [run, rows]);
  if (failures.length === 0) return null;
  const isFiltered = rows !== run.rows;
  const total = count(counts.failed, "call");
  return (
    <Panel
      title="Failures"
      class="causes"
      aside={isFiltered ? `${number(failedCount)} of ${total}, by the filter` : total}
    >
      {failedCount === 0 && <p class="soft">No failed call passes the filter.</p>}
      {causes.map((one) => (
        <Cause key={one.group.calls[0]} {...one} run={run} open={open} isFiltered={isFiltered} />
      ))}
    </Panel>
  );
}

function Cause(props: Props & { group: FailureGroup; isFiltered: boolean }) {
  const { run, rows, open, group, isFiltered } = props;
  const [limit, setLimit] = useState(firstCalls);
  const first = rows[0] as number;
  const cause = run.detail("cause")?.values[first] as string | null | undefined;
  const isPart = isFiltered && rows.length < group.count;
  const unsampledCount = group.count - group.calls.length;
  return (
    <article>
      <p class="message failed">
        <b>
          {isPart && `${number(rows.length)} of `}
          {number(group.count)} ×
        </b>{" "}
        {run.column("error").values[first]}
        {cause?.split("\n").map((line) => (
          <span key={line} class="cause">
            <span class="soft">caused by</span> {line}
          </span>
        ))}
        {group.isVerbatim ? null : <span class="soft"> (or the same with other values)</span>}
      </p>
      {group.count > 1 && run.inputs.length > 0 && !isPart ? <CommonInputs group={group} /> : null}
      <ul>
        {rows.slice(0, limit).map((row) => (
          <li key={row}>
            <CallLink run={run} row={row} open={open} />
          </li>
        ))}
        {rows.length > limit && (
          <li>
            <button type="button" class="link" onClick={() => setLimit(limit + moreCalls)}>
              and {number(rows.length - limit)} more
            </button>
          </li>
        )}
        {unsampledCount > 0 && (
          <li class="soft">The report has no room for {count(unsampledCount, "other call")}.</li>
        )}
      </ul>
    </article>
  );
}

function CommonInputs({ group: { common, matching, count: failed } }: { group: FailureGroup }) {
  if (matching === failed && common.length === 0)
    return <p>Every call that has ended failed this way.</p>;
  if (common.length === 0)
    return <p class="soft">No input sets all of these calls apart from the others.</p>;
  return (
    <p>
      In common: <b>{common.join(", ")}</b>.{" "}
      {matching === failed
        ? "Every such call failed this way."
        : `${number(failed)} of ${number(matching)} such calls failed this way.`}
    </p>
  );
}
