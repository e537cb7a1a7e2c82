// Reads and removes individual options in sbatch directives. A line may have several options, each with its
// value after `=` or a space.

/** The options that request memory. sbatch rejects a script with more than one of them. */
const memoryOptionNames = ["--mem", "--mem-per-cpu", "--mem-per-gpu"] as const;

const optionPattern = (names: readonly string[]): RegExp =>
  new RegExp(`(?<=^|\\s)(${names.join("|")})(?:=|\\s+)["']?([^\\s"']+)["']?`, "g");

function lastOption(directives: readonly string[], names: readonly string[]) {
  const [, name, value] = [...directives.join("\n").matchAll(optionPattern(names))].at(-1) ?? [];
  return name === undefined || value === undefined ? undefined : { name, value };
}

/** Returns the last value of an option, which is the one that sbatch uses. */
export const lastValue = (directives: readonly string[], names: readonly string[]) =>
  lastOption(directives, names)?.value;

export const lastMemoryOption = (directives: readonly string[]) =>
  lastOption(directives, memoryOptionNames);

/** Removes all memory options, and any lines that become empty. */
export function withoutMemory(directives: readonly string[]): string[] {
  const rest = directives.map((line) => line.replace(optionPattern(memoryOptionNames), "").trim());
  return rest.filter((line) => line !== "" && line !== "#SBATCH");
}

/** Keeps only the last memory option, for example if both the configuration and the map specify one. */
export function withOneMemoryOption(directives: readonly string[]): string[] {
  const last = directives.findLastIndex((line) => lastMemoryOption([line]) !== undefined);
  return directives.flatMap((line, at) => (at < last ? withoutMemory([line]) : line));
}

/**
 * Returns the MiB that directives request for a job with `cpus` CPUs.
 *
 * @returns undefined if they request no memory; 0 if they request all of a node's, or the amount is unknown
 */
export function directedMib(directives: readonly string[], cpus: number): number | undefined {
  const option = lastMemoryOption(directives);
  if (option === undefined) return undefined;
  const [, amount = 0, unit = ""] = /^(\d+)([KMGT]?)B?$/i.exec(option.value) ?? [];
  const mib = Number(amount) * 1024 ** ("KMGT".indexOf(unit.toUpperCase() || "M") - 1);
  const multiplier = { "--mem": 1, "--mem-per-cpu": cpus }[option.name] ?? 0;
  return Math.ceil(mib * multiplier);
}

/** The GPUs that directives request for a job of one task; undefined if they request none. */
export function requestedGpus(directives: readonly string[]): number | undefined {
  const gpuOption = lastValue(directives, ["--gpus", "-G", "--gpus-per-node", "--gpus-per-task"]);
  const gresItems = lastValue(directives, ["--gres"])?.split(",");
  const request = gpuOption ?? gresItems?.find((one) => /^gpu(?::|$)/.test(one));
  return request === undefined ? undefined : Number(/(?:^|:)(\d+)$/.exec(request)?.[1] ?? 1);
}

/** Whether directives request whole nodes. `--exclusive=user` and `=mcs` do not count: our jobs may share a node. */
export const requestsWholeNodes = (directives: readonly string[]): boolean =>
  directives.some((line) => /(?:^|\s)--exclusive(?:=topo)?(?:\s|$)/.test(line));
