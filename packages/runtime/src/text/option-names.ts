// Detects unknown options, so that a typo is not silently ignored, and suggests the intended name.

/** An option that does not exist. */
export interface UnknownOption {
  readonly name: string;
  /** A message with the likely intended name and the valid names. */
  readonly why: string;
}

/**
 * Returns the first unknown option, or undefined if all are known. An argument that is not an options
 * object is reported under the name `options`. Cheap enough to run on every call.
 *
 * @example
 * ```ts
 * unknownOption({ nWorker: 2 }, ["nWorkers", "security"]);
 * // { name: "nWorker", why: "there is no such option, perhaps nWorkers; there are nWorkers, security" }
 * ```
 */
export function unknownOption(
  options: object,
  knownNames: readonly string[],
): UnknownOption | undefined {
  const names = typeof options === "object" && options !== null ? Object.keys(options) : [];
  const name = names.find((each) => !knownNames.includes(each));
  if (!isPlain(options) && (names.length === 0 || name !== undefined)) {
    const reason = `they are ${describeValue(options)}, not an object of options; there are ${knownNames.join(", ")}`;
    return { name: "options", why: reason };
  }
  if (name === undefined) return undefined;
  const suggestion = nearestName(name, knownNames);
  const guess = suggestion === undefined ? "" : `, perhaps ${suggestion}`;
  return { name, why: `there is no such option${guess}; there are ${knownNames.join(", ")}` };
}

/** Whether a value is a plain object, possibly from another realm. */
function isPlain(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function describeValue(value: unknown): string {
  if (typeof value !== "object" || value === null) return `${typeof value} ${String(value)}`;
  const { constructor: kind } = value as { constructor?: { name?: string } };
  return `an object of ${kind?.name || "a class"}`;
}

/** Returns the closest known name, if at most a third of the letters differ. */
function nearestName(name: string, knownNames: readonly string[]): string | undefined {
  const normalized = normalizeName(name);
  const closest = knownNames
    .map((each) => ({ each, distance: editDistance(normalized, normalizeName(each)) }))
    .sort((a, b) => a.distance - b.distance)[0];
  return closest !== undefined && closest.distance <= normalized.length / 3
    ? closest.each
    : undefined;
}

/** Normalises a name, so that `mem_per_worker` equals `memPerWorker`. */
const normalizeName = (name: string): string => name.replaceAll(/[_-]/g, "").toLowerCase();

/** Returns the Levenshtein distance between two words. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const substitutionCost = (row[j] as number) + (letter === b[j] ? 0 : 1);
      next.push(Math.min(substitutionCost, (row[j + 1] as number) + 1, (next[j] as number) + 1));
    }
    row = next;
  }
  return row[b.length] as number;
}
