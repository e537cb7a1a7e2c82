// Only the user who stored a run's function can read it, since its variables or text may hold a secret. Others
// continue the run with their own copy of the program. The summary is what they need for that: no values, no source
// text, and no fingerprints of single variables, against which guesses could be tested.

import type { BatchScript, CommandSpec, Template } from "@acme/calls";
import type { PythonFunctionInfo } from "@acme/futures";
import { definedOnly } from "@acme/runtime/values";
import { namedArgumentsMarker } from "../python/shell-inputs.js";
import { identifyScript } from "./script-identity.js";

/** The stored form of a command or a Python function. */
export type StoredData = Partial<PythonFunctionInfo> & { readonly command?: CommandSpec };

/** It has the shape of the stored data, so that both are read in the same way. */
export interface CodeSummary extends StoredData {
  /** The function's hash by the rules of the release that wrote the summary. */
  readonly hash: string;
}

/** @param data - undefined for a JavaScript function */
export function summarize(hash: string, data: StoredData | undefined): CodeSummary {
  const { command, target, keywords = {} } = data ?? {};
  if (command !== undefined) return { hash, command: summarizeCommand(command) };
  const marker = definedOnly({ [namedArgumentsMarker]: keywords[namedArgumentsMarker] });
  if (target?.type !== "source" || target.source.pickled === undefined)
    return { hash, keywords: marker };
  const { format, migration, streams, modules, settings, waived, folder, files, positional, path } =
    target.source.pickled;
  // Without `settings`, the run would be taken for one that needs a migration.
  const kept = definedOnly({
    format,
    migration,
    streams,
    modules,
    settings: settings && {},
    waived,
  });
  const pickled = { ...kept, parts: {}, folder, files, positional, path };
  return { hash, target: { ...target, source: { ...target.source, text: "", pickled } } };
}

/** The placeholders tell which fields of the inputs a result depends on. */
const placeholdersOf = (template: Template): Template =>
  template.filter((part) => typeof part !== "string");

function summarizeCommand(command: CommandSpec): CommandSpec {
  const { program, args, env, cwd, stdin, log, script } = command;
  return {
    ...command,
    program: placeholdersOf(program),
    args: args.map(placeholdersOf),
    env: env.map(([name, value]) => [name, placeholdersOf(value)]),
    cwd: cwd && placeholdersOf(cwd),
    stdin: stdin && placeholdersOf(stdin),
    log: log && placeholdersOf(log),
    script: script && summarizeScript(script),
  };
}

const summarizeScript = (script: BatchScript): BatchScript => ({
  ...script,
  bytes: "",
  variables: { always: {}, inJob: {}, locally: {} },
  // Without the text, a script without this list could not be hashed again.
  countedVariables: script.countedVariables ?? [],
  adopted: identifyScript(script, script).adopted,
});
