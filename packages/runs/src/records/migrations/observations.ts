// An "observation" records what a call has used and written. In run folders of schemas 3 and 4, it listed only files.
// `convertLines` converts those records to the current format. Whatever they lack is marked as unrecorded, and is
// assumed to have been as this release first finds it.

import type { Dependency } from "@acme/changes";
import {
  type AttemptLine,
  type FileStamp,
  isAbsent,
  isIncidental,
  type ObservedLine,
  type Output,
  unknownFile,
  wholeRun,
} from "@acme/changes";

/** `rewritten` means that the call changed the file afterwards, and that the version is the one it left. */
type EarlierRead = readonly [path: string, version: FileStamp, how?: "native" | "rewritten"];

export interface EarlierLine
  extends Pick<AttemptLine, "i" | "revision" | "state" | "cwd" | "process" | "gaps"> {
  /** Files among the arguments, as they were when the call started. */
  readonly named?: readonly EarlierRead[];
  readonly reads?: readonly EarlierRead[];
  readonly lasting?: readonly EarlierRead[];
  readonly modules?: readonly (readonly [path: string, sha256: string])[];
  readonly environment?: {
    readonly version: string;
    readonly prefix?: string;
    readonly packages: Readonly<Record<string, string>>;
  };
  readonly wrote?: readonly string[];
  /** For a fully observed program, how many of those are not its logs. They come first. */
  readonly fileCount?: number;
  /** Files that were created or changed while the call ran, by whomever. */
  readonly appeared?: readonly string[];
  readonly changed?: readonly string[];
}

/** In place of a call's number, for changes that were taken for a person's. */
const anyEditor = -2;

export const isEarlierLine = (line: ObservedLine | EarlierLine): line is EarlierLine =>
  "cwd" in line && !("t" in line);

function toDependency([path, version, how]: EarlierRead): Dependency {
  if (how === "rewritten") return ["updated", path, version];
  return isAbsent(version) ? ["path", path, "absent"] : ["file", path, version];
}

function commonEntries({ modules = [], environment }: EarlierLine): Dependency[] {
  const { version = "", prefix, packages = {} } = environment ?? {};
  const folder = `${prefix}/lib/python${version.split(".", 2).join(".")}/site-packages`;
  return [
    ...modules.map(([path, sha256]): Dependency => ["module", path, sha256]),
    ...(prefix === undefined ? [] : Object.keys(packages)).map(
      (name): Dependency => ["software", `${folder}/${name}`, ""],
    ),
  ];
}

/** Converts all old lines of a run at once, because the meaning of one line depends on the others. */
export function convertLines(lines: readonly EarlierLine[], resultCount: number): AttemptLine[] {
  // Those releases took a file that changed during its call for an output if that happened to most calls.
  const touchingCalls = new Set(
    lines.flatMap(({ i, changed, appeared }) => (changed || appeared ? i : [])),
  );
  const areChangesOutputs = 2 * touchingCalls.size > resultCount;
  const lastFiles = new Map<number, readonly string[]>();
  return lines.map((line) => {
    const { i, revision, state, cwd, process, reads = [], wrote = [], fileCount } = line;
    const rewritten = new Set(reads.flatMap(([path, , how]) => (how === "rewritten" ? path : [])));
    const made = new Set(wrote.slice(0, fileCount ?? 0).filter((path) => !rewritten.has(path)));
    const changed =
      i === wholeRun || (areChangesOutputs && i !== anyEditor) ? (line.changed ?? []) : [];
    const outputs = [...wrote, ...(line.appeared ?? []), ...changed].map(
      (path): Output => [path, made.has(path) ? "made" : "updated"],
    );
    // A program that wrote files before and now wrote none has found them, and skipped its work.
    const found = fileCount === 0 ? (lastFiles.get(i) ?? []) : [];
    if (made.size > 0) lastFiles.set(i, [...made]);
    const readPaths = new Set(reads.map(([path]) => path));
    const used = [
      ...[...reads, ...(line.named ?? []).filter(([path]) => !readPaths.has(path))].map(
        toDependency,
      ),
      ...found.map((path): Dependency => ["path", path, "file"]),
      ...[...made].flatMap((path): Dependency[] =>
        isIncidental(path) ? [] : [["output", path, unknownFile]],
      ),
    ];
    const persistent = (line.lasting ?? []).map(toDependency);
    const common = commonEntries(line);
    const { environment } = line;
    const versions = environment
      ? Object.entries({ Python: environment.version, ...environment.packages }).map((pair) =>
          pair.join(" "),
        )
      : [];
    return {
      i: Math.max(i, wholeRun),
      revision,
      state,
      cwd,
      t: 0,
      process,
      used,
      persistent,
      common,
      versions,
      outputs,
    };
  });
}
