// Shows a report's failed calls by cause, with the inputs that they have in common. The groups are
// precomputed from all calls of the run.
import type { FailureGroup } from "@acme/protocol/dashboard";
import { count, number } from "../shell/formats.js";
import { Panel } from "../shell/parts.js";
import { CallLink } from "./call-link.js";
import type { OpenCall, Run } from "./run.js";

/** The number of example calls listed for each cause. */
const maxExampleCalls = 3;

export function Failures({ run, open }: { run: Run; open: OpenCall }) {
  const { failures, counts } = run.page;
  if (failures.length === 0) return null;
  return (
    <Panel title="Failures" class="causes" aside={count(counts.failed, "call")}>
      {failures.map((group) => (
        <Cause key={group.calls[0]} run={run} group={group} open={open} />
      ))}
    </Panel>
  );
}

function Cause({ run, group, open }: { run: Run; group: FailureGroup; open: OpenCall }) {
  const rows = group.calls.flatMap((call) => run.rowOf(call) ?? []).slice(0, maxExampleCalls);
  const unlistedCount = group.count - rows.length;
  return (
    <article>
      <p class="message failed">
        <b>{number(group.count)} ×</b> {group.error}
        {group.cause?.split("\n").map((line) => (
          <span key={line} class="cause">
            <span class="soft">caused by</span> {line}
          </span>
        ))}
        {group.isVerbatim ? null : <span class="soft"> (or the same with other values)</span>}
      </p>
      {group.count > 1 && run.inputs.length > 0 ? <CommonInputs group={group} /> : null}
      <ul>
        {rows.map((row) => (
          <li key={row}>
            <CallLink run={run} row={row} open={open} />
          </li>
        ))}
        {unlistedCount > 0 ? <li class="soft">and {number(unlistedCount)} more</li> : null}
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
