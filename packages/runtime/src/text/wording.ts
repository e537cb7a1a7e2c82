// Supports messages that mention options. The JavaScript API, `acme map` and Python spell options
// differently, and a worker does not know which of them started the map, so such a message is a function of
// the spelling.
//
// Write such a message as a `Wording`, and turn it into text with `renderWording(wording, spellingFor(frontend))`.
import { longFlag } from "./map-option.js";
import { mapOptions } from "./map-option-table.js";

/** The interface that the message's reader uses. The default is `"program"`, the JavaScript API. */
export type Frontend = "program" | "shell" | "sbatch" | "python" | undefined;

/** Whether the reader types commands: `acme map`, or `acme sbatch`. */
export const isInShell = (frontend: Frontend): boolean =>
  frontend === "shell" || frontend === "sbatch";

/** Spells an option for one reader. Pass `flag` and `python` for options missing from the tables below. */
export type Spelling = (option: string, flag?: string, python?: string) => string;

/**
 * A message, which may depend on its reader.
 *
 * @example
 * ```ts
 * const text: Wording = (spell) => `give a higher ${spell("timeLimitMs")}`;
 * text(spellingFor("shell")); // "give a higher --time-limit"
 * ```
 */
export type Wording = string | ((spell: Spelling) => string);

/** Flags by option name. The first two belong to `command()` and to batch clusters, the others to maps. */
const flags: Record<string, string> = { exitCodes: "--exit-codes", jobExtra: "--job-option" };

/** The Python spelling of each flag. The entries written out here are those that need more than the keyword. */
const keywords: Record<string, string> = {
  "--accept-changes": "accept_changes=True",
  "--redo doubtful": 'redo="doubtful"',
  "--accept-new-code": "accept_new_code=True",
  "--allocation": "allocation=True",
  "--dry-run": "plan()",
  "--local": "local=True",
  "--no-observe": "observe=False",
  "--output memory": "write_worker_results=False",
  "--pack": "pack=True",
  "--update": "update=True",
};

for (const [name, { flag, python }] of Object.entries(mapOptions)) {
  if (flag === undefined) continue;
  flags[name] = longFlag(flag);
  if (python !== undefined) keywords[longFlag(flag)] ??= python;
}

function toPythonSpelling(flag: string): string {
  if (Object.hasOwn(keywords, flag)) return keywords[flag] as string;
  const [, name, value] = /^--([a-z-]+)(?: (\S+))?$/.exec(flag) ?? [];
  if (name !== undefined) {
    const keyword = name.replaceAll("-", "_");
    if (value === undefined) return keyword;
    return `${keyword}=${/^\d+$/.test(value) ? value : JSON.stringify(value)}`;
  }
  return /^\w+$/.test(flag) ? flag.replaceAll(/[A-Z]/g, (one) => `_${one.toLowerCase()}`) : flag;
}

/** The flags of `acme map` for which `acme sbatch` takes sbatch's own. */
const sbatchFlags: Readonly<Record<string, string>> = {
  "--cpus-per-call": "--cpus-per-task",
  "--mem-per-call": "--mem",
  "--time-limit": "--time",
  "--walltime": "--time",
};

export const spellingFor =
  (frontend: Frontend): Spelling =>
  (option, flag = flags[option] ?? option, python = undefined) => {
    if (frontend === "python") return python ?? toPythonSpelling(flag);
    if (frontend === "sbatch")
      return flag.replaceAll(/--[a-z-]+/g, (one) => sbatchFlags[one] ?? one);
    return frontend === "shell" ? flag : option;
  };

export const renderWording = (wording: Wording, spell: Spelling): string =>
  typeof wording === "function" ? wording(spell) : wording;
