// Implements `acme emr render`, which prints or writes the scripts that run a program on Amazon EMR. It
// does not contact AWS, so it needs no account.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { ArgumentError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { checkEmrFlags, type EmrFlags } from "./flags.js";
import { emrScripts } from "./scripts.js";

/**
 * @param print - receives the scripts if no output folder is given
 * @param printNote - receives messages for the user
 * @throws ArgumentError
 */
export function emrRender(
  flags: EmrFlags,
  print: (text: string) => void,
  printNote: (text: string) => void,
): void {
  checkEmrFlags(flags);
  const { output, ...rest } = flags;
  const program = resolve(flags.program);
  const folder = dirname(program);
  const archive = resolve(flags.archive);
  const relativeOutput = relative(folder, resolve(output ?? "/"));
  const scripts = emrScripts({
    ...rest,
    folder,
    program: basename(program),
    archive,
    scripts: relativeOutput.startsWith("..") ? null : relativeOutput,
  });
  if (!existsSync(program)) printNote(`There is no ${program} yet.\n`);
  if (!existsSync(archive)) {
    printNote(
      `There is no ${archive} yet: ${commandText("acme")} spark pack ${basename(archive)}\n`,
    );
  }
  if (output === undefined) {
    for (const [name, text] of scripts) print(`# ==== ${name} ====\n${text}\n`);
    return;
  }
  mkdirSync(output, { recursive: true });
  const existingScript = readdirSync(output).find((name) => scripts.has(name));
  if (existingScript !== undefined) {
    throw new ArgumentError(
      `--output ${output}: ${existingScript} already exists and may belong to a running cluster`,
    );
  }
  for (const [name, text] of scripts) writeFileSync(join(output, name), text, { mode: 0o755 });
  printNote(
    `${output}/start.sh starts the cluster, run.sh runs the program in ${folder}, status.sh fetches ` +
      "results, end.sh terminates it. AWS charges for the cluster while it runs.\n",
  );
}
