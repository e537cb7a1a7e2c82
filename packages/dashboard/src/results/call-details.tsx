// A drawer with the details of one call: its inputs, results, error, arrays and log.

import { sizeText } from "@acme/runtime/text";
import { useEffect, useRef } from "preact/hooks";
import { duration } from "../shell/formats.js";
import { DetailList, Preformatted } from "../shell/parts.js";
import { CallResults } from "./call-results.js";
import type { Run } from "./run.js";
import { Pairs } from "./summary.js";

export function CallDetails({ run, row, close }: { run: Run; row: number; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const call = run.callAt(row);
  const { outputs, runWords } = run.page;
  const commandArgs = `${runWords} ${run.callSelector(row)}`;
  const { log, stack } = outputs[call] ?? {};
  const cell = (name: string) => run.column(name).values[row] ?? null;
  const milliseconds = (name: string) => 1000 * Number(cell(name) ?? Number.NaN);
  const error = cell("error");
  return (
    <dialog class="drawer" ref={dialog} onClose={close} closedby="any">
      {/* Only a dialog that closes itself returns the focus to where it was. */}
      <button
        type="button"
        class="close"
        onClick={() => dialog.current?.close()}
        title="Close (Escape)"
      >
        ✕<span class="unseen"> close</span>
      </button>
      <h1>
        {run
          .callName(row)
          .replace(/^call/, "Call")
          .replace(/^index/, "Index")}
        : <span class={String(cell("status"))}>{cell("status")}</span>
      </h1>
      <DetailList
        of={[
          ["Time", duration(milliseconds("seconds"))],
          ["CPU time", duration(milliseconds("cpu_seconds"))],
          ["Peak memory", cell("peak_bytes") ? sizeText(Number(cell("peak_bytes"))) : "–"],
          ["Host", cell("host") ?? "–"],
          ["Seed", run.detail("seed")?.values[row] ?? "–"],
        ]}
      />
      <Inputs run={run} row={row} />
      <CallResults run={run} row={row} />
      {error === null ? null : (
        <>
          <h3>Error</h3>
          <Preformatted text={errorText(String(error), stack)} />
        </>
      )}
      <h3>Log</h3>
      {log ? <Preformatted text={log} /> : null}
      {log === "" ? <p class="soft">It printed nothing.</p> : null}
      {log === undefined ? <p class="soft">The report has no room for this call's log.</p> : null}
      <h3>To read the whole log, or to run this call again under a debugger</h3>
      <Preformatted text={`acme log ${commandArgs}\nacme debug ${commandArgs}`} />
    </dialog>
  );
}

function errorText(error: string, stack = ""): string {
  // Python prints no colon after an exception that has no message.
  const head = error.split("\n", 1)[0]?.replace(/: $/, "") ?? "";
  return stack.includes(head) ? stack : `${error}\n${stack}`.trim();
}

function Inputs({ run, row }: { run: Run; row: number }) {
  const pairs = run.columns
    .filter(({ role }) => role === "input")
    .map(({ name, values }) => [name, String(values[row])] as const);
  if (pairs.length === 0) return null;
  return (
    <>
      <h3>Inputs</h3>
      <Pairs of={pairs} />
    </>
  );
}
