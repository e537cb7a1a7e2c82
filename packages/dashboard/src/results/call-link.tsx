// A link that shows a call's number and inputs, and opens its details.
import type { OpenCall, Run } from "./run.js";

export const CallLink = ({ run, row, open }: { run: Run; row: number; open: OpenCall }) => (
  <>
    <button type="button" class="link" onClick={() => open(row)}>
      {run.callName(row)}
    </button>
    {run.inputs.length === 0 || run.page.isScript ? "" : ` (${run.inputsText(row)})`}
  </>
);
