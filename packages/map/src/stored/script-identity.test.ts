// Which submissions of a batch script are the same, also across releases, and how their differences are named.
import type { BatchScript, CommandSpec } from "@acme/calls";
import { expect, test } from "vitest";
import { batchCommand } from "../command/batch-command.js";
import { commandSpec } from "../command/command.js";
import { identifyScript, scriptChanges } from "./script-identity.js";

const defaults = { line: "-a1-2", body: "X=a; echo $X", rate: "5", count: "2", readsCount: true };
type Edit = Partial<typeof defaults & { input: string; args: string[]; cwd: string }>;

function submitted(edit: Edit, earlier?: BatchScript): BatchScript {
  const { line, body, rate, count, readsCount, input } = { ...defaults, ...edit };
  const always = { SLURM_SUBMIT_HOST: line, RATE: rate, SLURM_ARRAY_TASK_COUNT: count };
  const script = {
    bytes: `#!/bin/bash\n#SBATCH ${line}\n${body}\n`,
    input,
    variables: { always, inJob: {}, locally: {} },
    countedVariables: ["RATE", ...(readsCount ? ["SLURM_ARRAY_TASK_COUNT"] : [])],
  };
  return { ...script, ...identifyScript(script, earlier) } as unknown as BatchScript;
}

const { countedVariables: _, ...stored } = submitted({});
const ofEarlierRelease: BatchScript = { ...stored, identity: "by other rules" };

test.each<Edit>([{}, { line: "--mem=2G" }, { readsCount: false, count: "3" }])(
  "a script of an earlier release keeps its identity after %j",
  (edit) => expect(submitted(edit, ofEarlierRelease).identity).toBe("by other rules"),
);

test.each<Edit>([{ body: "X=b; echo $X" }, { rate: "6" }, { count: "3" }, { input: "in" }])(
  "it loses it after %j, until that is undone",
  (edit) => {
    const edited = submitted(edit, ofEarlierRelease);
    expect(edited.identity).toBe(submitted(edit).identity);
    expect(edited.identity).not.toBe(submitted({}).identity);
    expect(submitted({}, edited).identity).toBe("by other rules");
  },
);

test.each<[Edit, string]>([
  [{ body: "true", line: "--mem=2G" }, "job.sh changed"],
  [{ args: ["fast"] }, "the arguments of job.sh changed"],
  [{ rate: "6" }, "the variable RATE of --export changed"],
  [{ count: "3" }, "the range changed, which the script reads"],
  [{ input: "in" }, "--input changed"],
  [{ cwd: "other" }, "the working directory changed"],
])("%j is named", (edit, text) => {
  const specOf = (script: BatchScript, { args = [], cwd }: Edit) =>
    commandSpec(batchCommand(script, ["job.sh", ...args], { cwd })) as CommandSpec;
  expect(scriptChanges(specOf(ofEarlierRelease, {}), specOf(submitted(edit), edit))).toEqual([
    text,
  ]);
});
