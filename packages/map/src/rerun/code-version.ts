// `compareCode` compares a map's code with the versions that its run has accepted, to determine whether it is the
// latest version, an earlier one or a new one. `codeRecordOf` records the hash of each module, with which
// `module-edits.ts` later judges edits.
import { createHash } from "node:crypto";
import type { CodeRecord } from "@acme/changes";
import {
  type DesiredState,
  displayPath,
  type FileSurvey,
  firstOf,
  hasSameContent,
} from "@acme/changes";
import { getPythonInfo } from "@acme/futures";
import {
  type CodeVersion,
  type FileRecord,
  isSameProject,
  moveBetween,
  placeOf,
  type StoredRun,
} from "@acme/runs";
import { withoutModules } from "@acme/serialize";
import { commandSpec } from "../command/command.js";
import type { CodeFiles } from "../dependencies/code-files.js";
import type { MapInFolder } from "../options/compute-options.js";
import { type PickledPair, switchedModules } from "../stored/pickled-changes.js";
import {
  type Code,
  codeDifferences,
  hashWithoutText,
  isStorableModule,
  unnamedCodeChange,
} from "../stored/stored-code.js";

interface CodeRequest {
  readonly code: Code;
  readonly pickled: PickledPair | undefined;
  /** The name of the Python file whose text is part of the function. */
  readonly pythonFile: string | undefined;
  readonly files: CodeFiles;
  readonly storedRun: StoredRun;
  readonly cwd: string;
  readonly record: FileRecord;
  readonly survey: FileSurvey;
}

export interface ComparedCode {
  /** The input for the plan: this code's version, and how it differs from the latest one. */
  readonly ofPlan: DesiredState["code"];
  /** Returns the run's list of versions after this code is accepted at the given revision. */
  versions(revision: number, equals: readonly string[]): CodeVersion[];
}

export async function compareCode(request: CodeRequest): Promise<ComparedCode> {
  const { code, pickled, pythonFile, files, storedRun, cwd, record, survey } = request;
  const { place, code: acceptedVersions } = storedRun.run;
  const isMoved = isSameProject(place, placeOf(cwd, storedRun.paths.folder));
  const hash = hashWithScripts(code.hash, request);
  const describeEdits = (paths: readonly string[]) =>
    paths.flatMap((path) => {
      const before = record.table.latest(path);
      const now = survey.present.get(path);
      return before && now && !hasSameContent(before, now)
        ? `${displayPath(path, cwd)} changed`
        : [];
    });
  const move = isMoved ? moveBetween(place?.cwd, cwd) : undefined;
  const moduleSwitches = pickled ? switchedModules(pickled, files.scripts, move !== undefined) : [];
  const ofFunction = [
    ...(await codeDifferences(code, storedRun, move)).map((text) =>
      text === unnamedCodeChange && pythonFile ? `${pythonFile} changed` : text,
    ),
    ...moduleSwitches,
  ];
  const changes = [...ofFunction, ...describeEdits(files.scripts)];
  const latestVersion = acceptedVersions.at(-1);
  const formerHash = code.formerParts && hashWithScripts(code.formerHash as string, request);
  const matchingVersion = acceptedVersions.findLast(({ sha256, alias = sha256 }) =>
    [sha256, alias].some((one) => one === hash || one === formerHash),
  );
  const version = (changes.length === 0 ? latestVersion : matchingVersion)?.sha256 ?? hash;
  const isSame = version === latestVersion?.sha256;
  const change = isSame || latestVersion === undefined ? undefined : firstOf(changes, "; ");
  return {
    ofPlan: {
      version,
      change,
      isUnnamed: change === unnamedCodeChange,
      ...(pickled && ofFunction.length > 0 && { ofFunction }),
    },
    versions: (revision, equals) => [
      ...(isSame ? acceptedVersions.slice(0, -1) : acceptedVersions),
      {
        sha256: version,
        ...(code.hash !== version && { stored: code.hash }),
        ...(hash !== version && { alias: hash }),
        ...(equals.length > 0 && { equals }),
        since: isSame ? latestVersion.since : new Date().toISOString(),
        revision: isSame ? (latestVersion.revision ?? 0) : revision,
      },
    ],
  };
}

/** Splits a function into the texts of its modules and the rest. Undefined for a command, which counts whole. */
export async function codeRecordOf(
  { fn, cwd }: Pick<MapInFolder, "fn" | "cwd">,
  { code, files, survey }: Pick<CodeRequest, "code" | "files" | "survey">,
): Promise<CodeRecord | undefined> {
  const { mainSource } = files;
  const python = getPythonInfo(fn);
  if (commandSpec(fn) !== undefined) return undefined;
  if (python === undefined) {
    const { hash, modules } = withoutModules(code.frames, isStorableModule, cwd);
    return { frame: hash, modules };
  }
  const modules = files.scripts.map((path) => [path, survey.hashOf(path) ?? ""] as const);
  if (mainSource === undefined) return { frame: code.hash, modules };
  return {
    frame: await hashWithoutText(python),
    modules: [...modules, [mainSource.path, mainSource.sha256]],
  };
}

/** Combines the function's hash with the hashes of its scripts. Without scripts, the function's hash is unchanged. */
function hashWithScripts(functionHash: string, { files, cwd, survey }: CodeRequest): string {
  if (files.scripts.length === 0) return functionHash;
  const parts = files.scripts.map((path) => {
    const sha256 = survey.hashOf(path);
    const { bytes, mtimeMs } = survey.present.get(path) ?? {};
    return `${displayPath(path, cwd)} ${sha256 ?? `${bytes} ${mtimeMs}`}`;
  });
  return createHash("sha256")
    .update([functionHash, ...parts.sort()].join("\n"))
    .digest("hex");
}
