// Helps `disturbance.ts` to decide from the order of a call's file operations whether sharing a file is harmful.
// `fillsCache` recognizes a call that fills a cache, which is harmless. `jobPathTest` and `leftAndFound` reveal a
// call that reads a file which already existed under its job's id.

/** One operation, with the letter of its record. `from` is the old name of a renamed file. */
export interface FileStep {
  readonly kind: string;
  readonly path: string;
  readonly from?: string | undefined;
}

const isWrite = ({ kind }: FileStep): boolean => kind === "W" || kind === "M";

/**
 * Whether a call has missed a file, then made it under another name, and renamed it once. It would have taken
 * another call's file as well, so their bytes may differ, as by a time stamp.
 */
export function fillsCache(steps: readonly FileStep[], path: string): boolean {
  const writes = steps.filter((step) => step.path === path && isWrite(step));
  const source = writes.length === 1 ? writes[0]?.from : undefined;
  if (source === undefined) return false;
  const missedAt = steps.findIndex((step) => step.path === path && step.kind === "N");
  // `mv` also tests its target, but only when the source exists.
  return missedAt >= 0 && missedAt < steps.findIndex((step) => step.path === source);
}

/** A shorter id also occurs by chance in hashes and random names. */
const distinctIdLength = 6;

/** Returns a test for whether a path has a job's id in it. The folders above `cwd` are the user's choice. */
export function jobPathTest(jobId: string, cwd: string): (path: string) => boolean {
  const id = jobId.replace(/\W/g, "\\$&");
  const pattern =
    jobId.length < distinctIdLength
      ? new RegExp(`(?:^|[^a-z\\d]|job|slurm)${id}(?![a-z\\d])`, "i")
      : new RegExp(`(?<!\\d)${id}(?!\\d)`);
  const above = cwd.split("/");
  return (path) => {
    if (!pattern.test(path)) return false;
    const names = path.split("/");
    const firstOwn = names.findIndex((name, at) => name !== above[at]);
    return firstOwn >= 0 && pattern.test(names.slice(firstOwn).join("/"));
  };
}

/** Returns the files that a call has written and left, and those that it read without having written them. */
export function leftAndFound(steps: readonly FileStep[]): { left: string[]; found: string[] } {
  const [written, found] = [new Set<string>(), new Set<string>()];
  const removed = new Set<string>();
  for (const step of steps) {
    const { kind, path, from } = step;
    if (from !== undefined) removed.add(from);
    if (kind === "D") removed.add(path);
    else if (isWrite(step)) {
      written.add(path);
      removed.delete(path);
    } else if ((kind === "R" || kind === "X") && !written.has(path)) found.add(path);
  }
  return { left: [...written].filter((path) => !removed.has(path)), found: [...found] };
}
