// Reads sbatch's options as sbatch does: from `#SBATCH` lines, `SBATCH_*` variables and the command line.
// `readHeader`, `addEnvironmentOptions` and `parseOption` each read one of these sources into a `Directives` map.
import { MapUsageError } from "../errors.js";

/** Values by the long name of their option. An option without a value has the empty string. */
export type Directives = Map<string, string>;

const splitOnWhitespace = (text: string): string[] => text.trim().split(/\s+/);

/** Options that take a value, which may be the next word. A letter after a slash is the short form. */
const valueOptions = splitOnWhitespace(`
  account/A acctg-freq array/a batch bb bbf begin/b chdir/D cluster-constraint clusters/M comment constraint/C
  container container-id core-spec/S cores-per-socket cpu-freq cpus-per-gpu cpus-per-task/c deadline delay-boot
  dependency/d distribution/m error/e exclude/x export export-file extra extra-node-info/B gid gpu-bind gpu-freq
  gpus/G gpus-per-node gpus-per-socket gpus-per-task gres gres-flags hint input/i job-name/J kill-on-invalid-dep
  licenses/L mail-type mail-user mcs-label mem mem-bind mem-per-cpu mem-per-gpu mincpus network nodefile/F
  nodelist/w nodes/N ntasks/n ntasks-per-core ntasks-per-gpu ntasks-per-node ntasks-per-socket open-mode output/o
  partition/p prefer priority profile qos/q reservation resources segment signal sockets-per-node switches
  tasks-per-node thread-spec threads-per-core time/t time-min tmp tres-bind tres-per-task uid wait-all-nodes wckey
  cluster workdir wrap`);

/** Options that take no value, or only after `=`. */
const switches = splitOnWhitespace(`
  contiguous exclusive get-user-env hold/H ignore-pbs nice no-kill/k no-requeue oom-kill-step overcommit/O
  oversubscribe/s parsable propagate quiet/Q reboot requeue resv-ports spread-job stepmgr test-only use-min-nodes
  verbose/v wait/W`);

const options = [...valueOptions, ...switches].map((entry) => {
  const [name = "", letter] = entry.split("/");
  return { name, letter, takesValue: valueOptions.includes(entry) };
});

const aliases = new Map([
  ["tasks-per-node", "ntasks-per-node"],
  ["cluster", "clusters"],
  ["workdir", "chdir"],
]);

/** An option replaces the others of its group. */
const exclusiveGroups = [
  ["mem", "mem-per-cpu", "mem-per-gpu"],
  ["requeue", "no-requeue"],
];

/** Sets an option, and removes those that conflict with it. Values of `--mail-type` accumulate. */
export function setDirective(directives: Directives, name: string, value: string): void {
  for (const conflictingName of exclusiveGroups.find((group) => group.includes(name)) ?? [])
    directives.delete(conflictingName);
  const previousValue =
    name === "mail-type" && value.toUpperCase() !== "NONE" && directives.get(name);
  directives.set(aliases.get(name) ?? name, previousValue ? `${previousValue},${value}` : value);
}

export const isKnownDirective = (name: string): boolean => options.some((one) => one.name === name);

/**
 * Takes one option and its value from the start of `words`. An unknown long option is kept, since a site's
 * plugin may define it.
 *
 * @throws MapUsageError
 */
export function parseOption(words: string[], directives: Directives): void {
  const word = words.shift() ?? "";
  const [, longName, inlineValue] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
  const option = longName
    ? findLongOption(longName)
    : options.find(({ letter }) => letter !== undefined && word.startsWith(`-${letter}`));
  if (option === undefined) throw new MapUsageError(`${word} is not an option of sbatch`);
  let value = longName ? inlineValue : word.slice(2) || undefined;
  if (option.takesValue) value ??= words.shift();
  else if (!longName && value !== undefined) {
    // The rest of the word has further short options.
    words.unshift(`-${value}`);
    value = undefined;
  }
  if (option.takesValue && value === undefined) throw new MapUsageError(`${word} needs a value`);
  setDirective(directives, option.name, value ?? "");
}

/** sbatch accepts any abbreviation that is not ambiguous. */
function findLongOption(prefix: string) {
  const candidates = options.filter(({ name }) => name.startsWith(prefix));
  const exact = candidates.find(({ name }) => name === prefix);
  if (exact || candidates.length < 2)
    return exact ?? candidates[0] ?? { name: prefix, takesValue: false };
  throw new MapUsageError(
    `--${prefix} is ambiguous: write ${candidates.map(({ name }) => `--${name}`).join(" or ")}`,
  );
}

/**
 * Reads the `#SBATCH` lines that come before the first command.
 *
 * @throws MapUsageError
 */
export function readHeader(text: string, name: string): Directives {
  const directives: Directives = new Map();
  const lines = text.split("\n");
  const firstCommand = lines.findIndex((line) => /^\s*[^\s#]/.test(line));
  const header = firstCommand < 0 ? lines : lines.slice(0, firstCommand);
  for (const [at, line] of header.entries()) {
    if (!line.startsWith("#SBATCH")) continue;
    try {
      const words = splitDirective(line.slice("#SBATCH".length));
      if (/^(?:het|pack)job$/i.test(words[0] ?? "")) {
        throw new MapUsageError(
          "hetjob cannot be used, since an array has no heterogeneous jobs: use sbatch itself",
        );
      }
      while (words.length > 0) parseOption(words, directives);
    } catch (error) {
      throw new MapUsageError(`${name}, line ${at + 1}: ${(error as Error).message}`);
    }
  }
  return directives;
}

/** A backslash escapes the next character, also in quotes. Any other `#` outside of quotes starts a comment. */
function splitDirective(line: string): string[] {
  const tokenPattern = /\\(.?)|"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|(\s+|#.*)|(.)/g;
  const words = [""];
  for (const [, escaped, doubleQuoted, singleQuoted, gap, plain] of line.matchAll(tokenPattern)) {
    if (plain === '"' || plain === "'") throw new MapUsageError(`the quote ${plain} is not closed`);
    if (gap !== undefined) words.push("");
    else
      words[words.length - 1] +=
        escaped ?? plain ?? (doubleQuoted ?? singleQuoted ?? "").replaceAll(/\\(.)/g, "$1");
  }
  return words.filter((word) => word !== "");
}

/** Formats an option for a line of a job script. */
export function directiveText(name: string, value: string): string {
  if (value === "") return `--${name}`;
  return `--${name}=${/[\s"'#\\]/.test(value) ? `"${value.replaceAll(/["\\]/g, "\\$&")}"` : value}`;
}

const variableNames = new Map([
  ["SBATCH_ARRAY_INX", "array"],
  ["SBATCH_BURST_BUFFER", "bb"],
  ["SBATCH_CPU_FREQ_REQ", "cpu-freq"],
  ["SBATCH_MEM_PER_NODE", "mem"],
  ["SBATCH_REQ_SWITCH", "switches"],
  ["SBATCH_SEGMENT_SIZE", "segment"],
  ["SBATCH_TIMELIMIT", "time"],
]);

/** The switches that have a variable. Those of the second list may also have a value. */
const variableSwitches = splitOnWhitespace(`
  consolidate-segments ignore-pbs no-requeue overcommit requeue spread-job spread-segments use-min-nodes wait`);
const variableSwitchesWithValue = ["exclusive", "get-user-env", "no-kill"];

/** Adds the options of `SBATCH_*` variables to the directives. Our own sbatch commands do not see the variables. */
export function addEnvironmentOptions(
  env: Readonly<NodeJS.ProcessEnv>,
  directives: Directives,
): void {
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith("SBATCH_") || value === undefined) continue;
    const name =
      variableNames.get(variable) ??
      variable.slice("SBATCH_".length).toLowerCase().replaceAll("_", "-");
    const takesValue = options.some((one) => one.name === name && one.takesValue);
    if (takesValue ? value !== "" : variableSwitchesWithValue.includes(name)) {
      setDirective(directives, name, value);
    } else if (variableSwitches.includes(name)) {
      // sbatch turns a switch off for any other value.
      if (/^(?:yes|0*[1-9]\d*|)$/i.test(value)) setDirective(directives, name, "");
      else directives.delete(name);
    }
  }
  const [count] = directives.get("switches")?.split("@") ?? [];
  if (count && env.SBATCH_WAIT4SWITCH)
    directives.set("switches", `${count}@${env.SBATCH_WAIT4SWITCH}`);
}
