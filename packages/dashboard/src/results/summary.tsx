// The first and last sections of a report: the run's state with warnings and advice, and its provenance.
import { count, duration, number } from "../shell/formats.js";
import { DetailList, Meter, Panel } from "../shell/parts.js";
import type { Run } from "./run.js";

const stateLabels: Readonly<Record<string, readonly [text: string, tone: string]>> = {
  done: ["finished", "done"],
  failed: ["finished, with failures", "failed"],
  outdated: ["finished, but outdated", "warn"],
  doubtful: ["finished, but may be outdated", "warn"],
  running: ["still running", "warn"],
  waiting: ["waiting", "warn"],
};

interface Props {
  readonly run: Run;
  readonly onFilter: (text: string) => void;
}

export function Summary({ run, onFilter }: Props) {
  const { state, counts, totalSeconds, warnings, advice, notes, madeMs, folder } = run.page;
  const { done, failed, missing } = counts;
  const total = done + failed + missing;
  const [stateText, tone] = stateLabels[state] ?? [state, "failed"];
  const { failedFits = 0 } = run.page;
  const text = failed > 0 && failed === total ? "every call failed" : stateText;
  const createdText = new Date(madeMs).toLocaleString("en-GB", {
    dateStyle: "medium",
    timeStyle: "long",
  });
  return (
    <section class="panel summary">
      <h1>
        {run.page.function}: <span class={tone}>{text}</span>
      </h1>
      <p class="soft">
        {folder}, as of {createdText}
      </p>
      <Meter
        label={`${done} of ${count(total, "call")} done, ${failed} failed`}
        parts={[
          [done / total, "done"],
          [failed / total, "failed"],
        ]}
      />
      <DetailList
        of={[
          ["Calls", number(total)],
          ["Done", number(done)],
          ["Failed", number(failed)],
          ["Not finished", number(missing)],
          ["Time in all calls", duration(1000 * totalSeconds)],
        ]}
      />
      {failedFits > 0 && (
        <p class="remark failed">
          <b>
            {number(failedFits)} of {count(total, "fit")} failed.
          </b>{" "}
          scikit-learn has given them its error_score, so the run keeps them as finished calls.
        </p>
      )}
      <Notices label="Warning" tone="warn" texts={warnings} />
      <WarnedCalls run={run} onFilter={onFilter} />
      <Notices label="Advice" tone="" texts={advice} />
      <Notices label="Note" tone="soft" texts={notes} />
    </section>
  );
}

function WarnedCalls({ run, onFilter }: Props) {
  const { warnedCalls } = run.page;
  if (warnedCalls === undefined) return null;
  const filter = `${run.detail("warnings")?.name} != null`;
  return (
    <p class="remark warn">
      <b>Warning:</b> {warnedCalls}.{" "}
      <button type="button" class="link" onClick={() => onFilter(filter)}>
        Filter by {filter}
      </button>
    </p>
  );
}

const Notices = (props: { label: string; tone: string; texts: readonly string[] }) => (
  <>
    {props.texts.map((text) => (
      <p key={text} class={`remark ${props.tone}`}>
        <b>{props.label}:</b> {text}
      </p>
    ))}
  </>
);

export const Provenance = ({ run }: { run: Run }) => (
  <Panel title="What made it">
    <Pairs of={run.page.origin} />
  </Panel>
);

/** Names with their values, one below the other. */
export const Pairs = (props: { of: readonly (readonly [name: string, text: string])[] }) => (
  <dl class="pairs">
    {props.of.map(([name, text]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{text}</dd>
      </div>
    ))}
  </dl>
);
