// Some dependencies are the same for all calls of a map, and known before any call runs. `mapSettings` collects
// them, so that a rerun notices a change. They include the variables and shell functions that a command's text
// names, the interpreter of a function, and search paths such as `PYTHONPATH`.

import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { type CommandSpec, templateText } from "@acme/calls";
import type { MapSettings } from "@acme/changes";
import {
  currentValue,
  describePython,
  displayPath,
  isProgram,
  moduleConfigs,
  ownImage,
  pointerVariables,
  readScript,
  rerunLimits,
  type ScriptText,
  scriptVariables,
  stampOf,
  type ValueDependency,
  variableState,
  withoutComments,
} from "@acme/changes";
import { getPickled, getPythonInfo } from "@acme/futures";
import { orElse } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import type { MapInFolder } from "../options/compute-options.js";

const setsSearchPath =
  /\b(?:module|ml|conda|(?:micro)?mamba|spack|pixi|activate|use)\b|\bPATH=|(?:source|\.)\s+\S*(?:rc|profile)\b/;

const searchVariables = [
  ...["PYTHONPATH", "R_LIBS", "R_LIBS_USER", "R_LIBS_SITE", "JULIA_LOAD_PATH", "NODE_PATH"],
  ...["PERL5LIB", "MATLABPATH", "OCTAVE_PATH", "LD_LIBRARY_PATH"],
];

/** Folders in the project are relative, so that it may move. */
const searchEntries = (cwd: string): ValueDependency[] =>
  searchVariables.map((name) => {
    const folders = process.env[name]?.split(":").filter(Boolean) ?? [];
    return [
      "search",
      name,
      folders.map((one) => displayPath(resolve(cwd, one), cwd) || ".").join(":"),
    ];
  });

/** @param scripts - the paths of the scripts and programs that a command may run */
export function mapSettings(map: MapInFolder, scripts: readonly string[]): MapSettings {
  const { entries, ...rest } = namedSettings(map, scripts);
  if (map.comparison === "view") {
    const { pointers } = pointerVariables({}, map.cwd, []);
    const onDisk = entries.filter(([kind]) => kind === "config");
    return { entries: onDisk, searchPath: undefined, pointers, isUnknown: true };
  }
  const counted = [...searchVariables, ...entries.map(([, name]) => name)];
  const found = pointerVariables(map.program?.variables ?? process.env, map.cwd, counted);
  const image: ValueDependency = ["image", ownImage, currentValue("image", ownImage) ?? ""];
  return { ...rest, entries: [...entries, ...found.entries, image], pointers: found.pointers };
}

/**
 * The locale decides how programs sort, count and print. A login may set `LANG` and single categories, so only the
 * variables that people set for a program's sake count.
 */
function localeEntry({ LC_ALL = "", LC_COLLATE = "" }: NodeJS.ProcessEnv): ValueDependency {
  return [
    "context",
    "=locale (LC_ALL or LC_COLLATE)",
    hash("sha256", LC_ALL || LC_COLLATE).slice(0, 16),
  ];
}

/**
 * Whether each call gets its own random stream. That holds for Python functions, except in joblib's calls, on Dask's
 * workers, and if the stored pickle of the function has no streams.
 */
export function hasStreams({ fn, options }: MapInFolder): boolean {
  if (getPythonInfo(fn) === undefined || typeof options.python !== "string") return false;
  const pickled = getPickled(fn);
  return pickled === undefined || pickled.streams !== undefined;
}

function namedSettings(
  map: MapInFolder,
  scripts: readonly string[],
): Omit<MapSettings, "pointers"> {
  const { fn, options, cwd } = map;
  const spec = commandSpec(fn);
  const ownPath = options.prologue === undefined ? process.env.PATH : undefined;
  if (spec === undefined) {
    const python =
      typeof options.python === "string" ? describePython(options.python, cwd) : undefined;
    const interpreter = getPythonInfo(fn) === undefined ? `Node ${process.versions.node}` : python;
    const entries: ValueDependency[] = interpreter ? [["interpreter", "", interpreter]] : [];
    if (getPythonInfo(fn) === undefined) entries.push(...moduleConfigs(cwd));
    if (hasStreams(map)) entries.push(["streams", "", "own"]);
    const ofSomeCalls = getPickled(fn)?.settings;
    return { entries: [...entries, ...searchEntries(cwd)], searchPath: ownPath, ofSomeCalls };
  }
  const texts = commandTexts(spec, scripts);
  const names = spec.script
    ? Object.keys(spec.script.inherited)
    : scriptVariables(
        texts,
        spec.env.map(([name]) => name),
      );
  const hasOwnPath = texts.some(
    ({ text, language }) => language === "shell" && setsSearchPath.test(text),
  );
  return {
    entries: [
      ...names.map(
        (name): ValueDependency => ["variable", name, variableState(name, map.program?.variables)],
      ),
      ...searchEntries(cwd),
      localeEntry(map.program?.variables ?? process.env),
    ],
    searchPath: hasOwnPath ? undefined : ownPath,
  };
}

function commandTexts(
  { program, args, env, script }: CommandSpec,
  scripts: readonly string[],
): ScriptText[] {
  const words = [program, ...args].map(templateText);
  const assignments = env.map(([name, value]) => `${name}=${templateText(value)}`);
  const main =
    script === undefined
      ? [...words, ...assignments].join(" ")
      : withoutComments(script.bytes, "shell");
  const others = scripts.map((path) =>
    isProgram(path) ? { path, text: programStrings(path), language: undefined } : readScript(path),
  );
  return [{ path: "", text: main, language: "shell" }, ...others];
}

/** The names that a compiled program may pass to `getenv`. */
function programStrings(path: string): string {
  const isSmall = (stampOf(path)?.bytes ?? Infinity) <= rerunLimits.hashedFileBytes;
  const bytes = isSmall ? orElse(() => readFileSync(path), undefined) : undefined;
  if (bytes === undefined) return "";
  return Object.keys(process.env)
    .filter((name) => name.length > 1 && bytes.includes(`\0${name}\0`))
    .join(" ");
}
