// Compares a map's code with the versions that its run has accepted, to determine whether it is the latest
// version, an earlier one or a new one.
import { createHash } from "node:crypto";
import {
  type CodeVersion,
  type DesiredState,
  type FileRecord,
  type FileSurvey,
  firstOf,
  hasSameContent,
  isSameProject,
  moveBetween,
  placeOf,
  type StoredRun,
} from "@acme/runs";
import { displayPath } from "./call-files.js";
import type { CodeFiles } from "./code-files.js";
import { type PickledPair, switchedModules } from "./pickled-changes.js";
import { type Code, codeDifferences } from "./stored-code.js";

interface CodeRequest {
  readonly code: Code;
  readonly pickled: PickledPair | undefined;
  readonly files: CodeFiles;
  readonly storedRun: StoredRun;
  readonly cwd: string;
  readonly record: FileRecord;
  readonly survey: FileSurvey;
  /**
   * Whether the user has decided what happens to older results, by requesting an update or accepting the
   * new code.
   */
  readonly isDecided: boolean;
}

export interface ComparedCode {
  readonly ofPlan: DesiredState["code"];
  /** Descriptions of the differences that prevent resuming without `update` or `acceptNewCode`. */
  readonly blocking: readonly string[];
  /** Returns the run's list of versions after this code is accepted at the given revision. */
  versions(revision: number): CodeVersion[];
}

export async function compareCode(request: CodeRequest): Promise<ComparedCode> {
  const { code, pickled, files, storedRun, cwd, record, survey, isDecided } = request;
  const { place, code: accepted } = storedRun.run;
  const isMoved = isSameProject(place, placeOf(cwd, storedRun.paths.folder));
  const hash = hashOf(code.hash, request);
  const edited = (paths: readonly string[]) =>
    paths.flatMap((path) => {
      const before = record.table.latest(path);
      const now = survey.present.get(path);
      return before && now && !hasSameContent(before, now)
        ? `${displayPath(path, cwd)} changed`
        : [];
    });
  const direct = files.scripts.filter((path) => !files.sourced.includes(path));
  const move = isMoved ? moveBetween(place?.cwd, cwd) : undefined;
  const switched = pickled ? switchedModules(pickled, files.scripts, move !== undefined) : [];
  const blocking = [
    ...(await codeDifferences(code, storedRun, move)),
    ...switched,
    ...edited(direct),
  ];
  const changes = [...blocking, ...edited(files.sourced)];
  const last = accepted.at(-1);
  const former = code.formerParts && hashOf(code.formerHash as string, request);
  const again = accepted.findLast(({ sha256, alias = sha256 }) =>
    [sha256, alias].some((one) => one === hash || one === former),
  );
  const version = (changes.length === 0 ? last : again)?.sha256 ?? hash;
  const isSame = version === last?.sha256;
  const change = isSame || last === undefined ? undefined : firstOf(changes, "; ");
  const unheeded = blocking.length === 0 ? (change ?? last?.doubt) : undefined;
  const doubt = isDecided ? undefined : unheeded;
  return {
    ofPlan: { version, change, doubt },
    blocking: isSame ? [] : blocking,
    versions: (revision) => [
      ...(isSame ? accepted.slice(0, -1) : accepted),
      {
        sha256: version,
        ...(code.hash !== version && { stored: code.hash }),
        ...(hash !== version && { alias: hash }),
        since: isSame ? last.since : new Date().toISOString(),
        revision: isSame ? (last.revision ?? 0) : revision,
        ...(doubt !== undefined && { doubt }),
      },
    ],
  };
}

/** Combines the function's hash with the hashes of its scripts. Without scripts, the function's hash is unchanged. */
function hashOf(ofFunction: string, { files, cwd, survey }: CodeRequest): string {
  if (files.scripts.length === 0) return ofFunction;
  const parts = files.scripts.map((path) => {
    const sha256 = survey.hashOf(path);
    const { bytes, mtimeMs } = survey.present.get(path) ?? {};
    return `${displayPath(path, cwd)} ${sha256 ?? `${bytes} ${mtimeMs}`}`;
  });
  return createHash("sha256")
    .update([ofFunction, ...parts.sort()].join("\n"))
    .digest("hex");
}
