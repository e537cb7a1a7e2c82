// If workers cannot observe which files a call opens, any file nearby may be one of its inputs, and a rerun must
// check them all. `listNearMap` lists the files below the working directory, and below the folders that the command
// names or mounts.

import { join, resolve } from "node:path";
import { templateText } from "@acme/calls";
import { type Evidence, isFolder, type Listing, listNearby } from "@acme/changes";
import type { RunPaths } from "@acme/runs";
import { commandSpec } from "../command/command.js";
import type { MapInFolder } from "../options/compute-options.js";
import type { CodeFiles } from "./code-files.js";

const mountOption =
  /(?:^|\s)(?:-B|--bind|-v|--volume|--mount|--container-mounts)[\s=]+["']?([^\s"']+)/g;

interface NearbyOptions extends Pick<Evidence, "isIgnored" | "isAcmes"> {
  readonly paths: RunPaths;
  readonly timeLimitMs?: number | undefined;
}

export function listNearMap(
  map: MapInFolder,
  code: CodeFiles,
  { paths, isIgnored, isAcmes, timeLimitMs }: NearbyOptions,
): Listing | undefined {
  return listNearby(nearbyRoots(map, code.folders), {
    runFolder: paths.folder,
    cwd: map.cwd,
    isExcluded: (path) => isIgnored(path) || isAcmes(path),
    timeLimitMs,
  });
}

/** @param namedFolders - the folders among the command's constant arguments */
function nearbyRoots({ fn, cwd }: MapInFolder, namedFolders: readonly string[]): string[] {
  const spec = commandSpec(fn);
  if (spec === undefined) return [cwd];
  const text = [...spec.args.map(templateText), spec.script?.bytes ?? ""]
    .join(" ")
    .replaceAll(/\$\{?(\w+)\}?/g, (all, name) => process.env[name] ?? all);
  const variables = /\b(?:apptainer|singularity)\b/.test(`${templateText(spec.program)} ${text}`)
    ? ["APPTAINER_BIND", "SINGULARITY_BIND"].flatMap((name) => process.env[name] ?? [])
    : [];
  const mounted = [
    ...Array.from(text.matchAll(mountOption), ([, value = ""]) => value),
    ...variables,
  ]
    .flatMap((value) => value.split(","))
    .map((part) => resolve(cwd, part.replace(/^(?:src|source)=/, "").replace(/:.*/, "")));
  // Of a folder with a placeholder, the part before it is known.
  const [ownFolder = ""] = templateText(spec.cwd ?? []).split(/[^/]*\{/, 1);
  const roots = [
    ...new Set([cwd, resolve(spec.defaultCwd, ownFolder), ...namedFolders, ...mounted]),
  ].filter(isFolder);
  return roots.filter(
    (root) => !roots.some((other) => other !== root && root.startsWith(join(other, "/"))),
  );
}
