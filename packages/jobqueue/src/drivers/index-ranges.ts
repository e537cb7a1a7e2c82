// Helpers for the job ids that drivers read and write. `parseRanges` and `formatRanges` convert job array indices
// such as `0-3,7`; the parser also accepts a step (`0-10:2`) and a concurrency limit (`%5`). The other functions
// build and group references to array elements, and find ids in a command's output.
import { BatchOutputError } from "../errors.js";
import type { JobRef } from "./driver.js";

/** More than any batch system allows in one array. */
const maxIndices = 10_000_000;

/** Expands ranges to a list of indices. Returns null if the text is malformed. */
export function parseRanges(text: string): number[] | null {
  const list = text.replace(/%\d+$/, "");
  const indices: number[] = [];
  for (const part of list.split(",")) {
    const match = /^(\d+)(?:-(\d+)(?::(\d+))?)?$/.exec(part.trim());
    if (match === null) return null;
    const first = Number(match[1]);
    const last = match[2] === undefined ? first : Number(match[2]);
    const step = match[3] === undefined ? 1 : Number(match[3]);
    if (step < 1 || (last - first) / step >= maxIndices) return null;
    for (let index = first; index <= last; index += step) indices.push(index);
  }
  return indices;
}

/** The shortest text for these indices, in order. */
export function formatRanges(indices: readonly number[]): string {
  const sorted = [...new Set(indices)].sort((a, b) => a - b);
  const parts: string[] = [];
  let start = 0;
  for (let i = 1; i <= sorted.length; i++) {
    if (i < sorted.length && sorted[i] === (sorted[i - 1] as number) + 1) continue;
    const [first, last] = [sorted[start] as number, sorted[i - 1] as number];
    parts.push(first === last ? `${first}` : `${first}-${last}`);
    start = i;
  }
  return parts.join(",");
}

interface JobGroup {
  readonly jobId: string;
  /** Null if the job is not an array. */
  readonly indices: number[] | null;
}

export function groupRefs(refs: readonly JobRef[]): JobGroup[] {
  const groups = new Map<string, JobGroup>();
  for (const { jobId, index } of refs) {
    const group = groups.get(jobId);
    if (group === undefined) groups.set(jobId, { jobId, indices: index === null ? null : [index] });
    else if (index !== null) group.indices?.push(index);
  }
  return [...groups.values()];
}

/** The elements of a fresh array, whose indices begin at `first`. */
export const arrayRefs = (jobId: string, count: number, first = 0): JobRef[] =>
  Array.from({ length: count }, (_, at) => ({ jobId, index: first + at }));

/** One name for each job: `12`, or with the elements of an array `12[0-3]`, `12_[0-3]`. */
export const rangeNames = (refs: readonly JobRef[], separator = ""): string[] =>
  groupRefs(refs).map(({ jobId, indices }) =>
    indices === null ? jobId : `${jobId}${separator}[${formatRanges(indices)}]`,
  );

/** Parses the array indices in a command's output. @throws BatchOutputError */
export function parseIndices(command: string, text: string): number[] {
  const indices = parseRanges(text);
  if (indices !== null) return indices;
  throw new BatchOutputError(command, text, "these are not job array indices");
}

/** Finds the last line that is a job id, since site wrappers may print other lines. @throws BatchOutputError */
export function lastJobId(command: string, stdout: string, pattern: RegExp): RegExpExecArray {
  const matches = stdout.split("\n").map((line) => pattern.exec(line.trim()));
  const last = matches.findLast((match) => match !== null);
  if (last === undefined) throw new BatchOutputError(command, stdout, "no line is a job id");
  return last;
}
