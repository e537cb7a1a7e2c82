// acme's own files change with every command, so they must not make calls doubtful that merely have them nearby.
// `acmeFileTest` recognizes them: the user's records, and the folders, containers and payloads of runs. Those of a run
// that the calls' code names are inputs like any other file.
import { readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { templateText } from "@acme/calls";
import { displayPath, rerunLimits, stampOf } from "@acme/changes";
import { acmeHome } from "@acme/credentials";
import { getPickled } from "@acme/futures";
import { isRunFile, type RunPaths, runNamesIn } from "@acme/runs";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import type { MapInFolder } from "../options/compute-options.js";
import type { CodeFiles } from "./code-files.js";

/** The returned test takes a file, or a folder with a final slash. */
export function acmeFileTest(
  map: Pick<MapInFolder, "fn" | "cwd">,
  paths: RunPaths,
  code: CodeFiles,
): (path: string) => boolean {
  const home = join(resolve(acmeHome()), "/");
  const holdsProject = (folder: string) => `${map.cwd}/`.startsWith(folder);
  const namesByFolder = new Map<string, readonly string[]>();
  let text: string | undefined;
  const isNamed = (folder: string, name: string) => {
    text ??= codeText(map, code);
    const shown = displayPath(folder, map.cwd);
    const word = (shown.startsWith("/") ? basename(folder) : shown).replaceAll(/\W/g, "\\$&");
    // A function may have a variable of that name, where a script's word is more likely the folder.
    const end = commandSpec(map.fn) ? "(?![\\w.-])" : "[/\"']";
    return (
      text.includes(`${name}.h5`) ||
      (word !== "" && new RegExp(`(?<![a-z])${word}${end}`).test(text))
    );
  };
  const runsIn = (folder: string) =>
    getOrInsert(namesByFolder, folder, () =>
      runNamesIn(folder).filter(
        (name) => (folder === paths.folder && name === paths.name) || !isNamed(folder, name),
      ),
    );
  const isOfRun = (path: string) =>
    runsIn(dirname(path)).some((name) => isRunFile(basename(path), name));
  return (path) => {
    if (path.startsWith(home) && !holdsProject(home)) return true;
    if (path.endsWith("/") && !holdsProject(path) && runsIn(resolve(path)).length > 0) return true;
    return isOfRun(path) || (dirname(path).endsWith("_payload") && isOfRun(dirname(path)));
  };
}

/** All the code that the calls are known to run, with a character for each byte. */
export function codeText({ fn, cwd }: Pick<MapInFolder, "fn" | "cwd">, code: CodeFiles): string {
  const spec = commandSpec(fn);
  const { folder = "", files: [archive] = [] } = getPickled(fn) ?? {};
  const files = [
    ...code.scripts,
    ...(code.helpers ?? []),
    ...code.modules,
    ...(archive ? [resolve(cwd, folder, archive)] : []),
  ];
  const isSmall = (path: string) => (stampOf(path)?.bytes ?? 0) <= rerunLimits.hashedFileBytes;
  const contents = [
    ...files.filter(isSmall).flatMap((path) => orElse(() => [readFileSync(path)], [])),
    ...(code.packed?.[0] ?? []),
    ...(code.mainSource ? [code.mainSource.bytes] : []),
  ];
  return [
    ...(spec ? [...[spec.program, ...spec.args].map(templateText), spec.script?.bytes ?? ""] : []),
    ...contents.map((bytes) => Buffer.from(bytes).toString("latin1")),
  ].join("\n");
}
