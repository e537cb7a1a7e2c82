// If workers cannot observe which files a call opens, any file nearby may be one of its inputs, and a rerun must
// check them all. `nearbyRoots` chooses the folders: the working directory, and those that the command names or
// mounts. `listNearby` in `changes` lists the files below them.

import { join, resolve } from "node:path";
import { templateText } from "@acme/calls";
import { isFolder } from "@acme/changes";
import { commandSpec } from "../command/command.js";
import type { MapInFolder } from "../options/compute-options.js";

const mountOption =
  /(?:^|\s)(?:-B|--bind|-v|--volume|--mount|--container-mounts)[\s=]+["']?([^\s"']+)/g;

/** @param namedFolders - the folders among the command's constant arguments */
export function nearbyRoots({ fn, cwd }: MapInFolder, namedFolders: readonly string[]): string[] {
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
