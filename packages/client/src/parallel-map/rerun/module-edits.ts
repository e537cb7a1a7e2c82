// Not every edit of the user's modules outdates a result: the calls may never have used the edited part.
// `ModuleEdits.areHarmless` checks this. It loads the old and the new text of each module, splits them into their
// parts (an "outline"), and leaves the decision to `hasSameMeaning`.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { pythonProcessLimits } from "@acme/calls";
import type { CodePart, CodeUse } from "@acme/protocol";
import { pythonArguments } from "@acme/python";
import {
  type CodeRecord,
  type Evidence,
  type FileRecord,
  hasSameMeaning,
  type ModuleOutline,
  type RunPaths,
  readSource,
} from "@acme/runs";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { entryParts, moduleNameOf, outlineModule } from "@acme/serialize";
import { getPythonInfo } from "../../python/python-function.js";
import type { MapInFolder } from "../options/compute-options.js";
import type { CodeFiles } from "./code-files.js";

interface EditSources extends Pick<Evidence, "observations" | "today"> {
  readonly map: MapInFolder;
  readonly paths: RunPaths;
  readonly record: FileRecord;
  readonly code: CodeFiles;
}

type Calls = Parameters<Evidence["areEditsHarmless"]>[2];

/** Modules as pairs of a path and the hash of its text. */
type Versions = CodeRecord["modules"];

interface Outlines {
  readonly entries: readonly CodePart[];
  readonly parts: readonly ModuleOutline["parts"][];
}

export class ModuleEdits {
  readonly #sources: EditSources;
  readonly #answers = new Map<string, boolean>();

  constructor(sources: EditSources) {
    this.#sources = sources;
  }

  /** Whether the edits cannot affect these calls. False if that is unknown, as for results of earlier releases. */
  readonly areHarmless: Evidence["areEditsHarmless"] = (from, to, calls) =>
    getOrInsert(this.#answers, `${from} ${to} ${calls.revision} ${!!calls.isUnfinished}`, () =>
      this.#judge(from, to, calls),
    );

  #judge(from: string, to: string, calls: Calls): boolean {
    const { record, observations, today } = this.#sources;
    const [old, current] = [record.codes.get(from), record.codes.get(to)];
    if (old === undefined || old.frame !== current?.frame) return false;
    const loaded = observations.modulesOf(calls.revision);
    const known = new Set([...old.modules, ...current.modules].map(([path]) => path));
    const found = loaded.filter(([path]) => !known.has(path));
    const before = [...old.modules, ...found];
    const now = [
      ...current.modules,
      ...new Map(found.map(([path]) => [path, today.value("module", path) ?? ""])),
    ];
    const uses = this.#usesOf(calls, before, loaded);
    // The answer is stored, since outlining a large package takes seconds.
    const key = hash("sha256", JSON.stringify([before, now, uses]));
    return (
      uses !== undefined && record.judgedEdits.answer(key, () => this.#compare(before, now, uses))
    );
  }

  /** Lists how the calls used each module. Undefined if that was not recorded. */
  #usesOf(
    { revision, isUnfinished }: Calls,
    modules: Versions,
    loaded: Versions,
  ): CodeUse[] | undefined {
    const { map, code, record, observations } = this.#sources;
    const uses = observations.uses.get(revision) ?? [];
    const mainPath = code.mainSource?.path;
    const isRecorded = uses.some(([path]) => path === (mainPath ?? path));
    if (getPythonInfo(map.fn) !== undefined && !isRecorded) return undefined;
    // A process that was not observed may have run any function.
    const hasGaps =
      record.revisions.get(revision)?.gap || observations.hasGaps(revision) || isUnfinished;
    return [
      ...uses,
      ...loaded.map(([path]): CodeUse => [path, "ran", ""]),
      ...(hasGaps ? modules : []).map(([path]): CodeUse => [path, "ran", "*"]),
      ...modules.flatMap(([path]): CodeUse[] =>
        observations.opened.has(path) ? [[path, "text", ""]] : [],
      ),
    ];
  }

  #compare(before: Versions, now: Versions, uses: readonly CodeUse[]): boolean | undefined {
    const versions = [...new Map([...before, ...now].map((one) => [one.join(), one])).values()];
    const texts = versions.map(([path, sha256]) => this.#textOf(path, sha256));
    if (!texts.every((text) => text !== undefined)) return undefined;
    const isPython = getPythonInfo(this.#sources.map.fn) !== undefined;
    const outlines = isPython
      ? this.#outlinePython(texts)
      : this.#outlineJavaScript(versions, texts);
    if (outlines === undefined) return undefined;
    const partsByVersion = new Map(versions.map((one, at) => [one.join(), outlines.parts[at]]));
    const [old = [], current = []] = [before, now].map((modules) =>
      modules.map(([path, sha256]): ModuleOutline => {
        const parts = partsByVersion.get(`${path},${sha256}`);
        return { path, sha256, name: (isPython ? pythonNameOf : moduleNameOf)(path), parts };
      }),
    );
    const facts = { entries: outlines.entries, uses };
    const loadedByOthers = isPython ? [] : unnamedModules(old, facts);
    return hasSameMeaning(old, current, { ...facts, uses: [...uses, ...loadedByOthers] });
  }

  #textOf(path: string, sha256: string): Buffer | undefined {
    const { paths, code } = this.#sources;
    const source = [join(paths.sources, sha256), path].map(readSource);
    const bytes = [code.mainSource, ...source].find((one) => one?.sha256 === sha256)?.bytes;
    return bytes && Buffer.from(bytes);
  }

  #outlineJavaScript(versions: Versions, texts: readonly Buffer[]): Outlines | undefined {
    const { packed } = this.#sources.code;
    const parts = versions.map(([path], at) => outlineModule(path, String(texts[at])));
    return packed && { entries: packed.flatMap(entryParts), parts };
  }

  #outlinePython(texts: readonly Buffer[]): Outlines | undefined {
    const { fn, options } = this.#sources.map;
    const target = getPythonInfo(fn)?.target;
    const source = target?.type === "source" ? target.source : undefined;
    const entry = target?.type === "module" ? `${target.module}.${target.name}` : source?.name;
    const names = source?.pickled ? source.pickled.names : entry?.split(".");
    const { python } = options;
    if (names === undefined || typeof python !== "string") return undefined;
    const input = JSON.stringify({ names, texts: texts.map((text) => text.toString("base64")) });
    return orElse(() => {
      const output = execFileSync(python, pythonArguments("outline"), {
        input,
        stdio: ["pipe", "pipe", "ignore"],
        timeout: pythonProcessLimits.checkMs,
        maxBuffer: pythonProcessLimits.outlineBytes,
      });
      // A wrapper script may print lines of its own.
      const answer = JSON.parse(/^\{"outlines".*/m.exec(String(output))?.[0] ?? "");
      const parts = answer.outlines.map((one: CodePart[] | null) => one ?? undefined);
      return { entries: [answer.root], parts };
    }, undefined);
  }
}

function pythonNameOf(path: string): string {
  const stem = basename(path).replace(/\..*/, "");
  return stem === "__init__" ? basename(dirname(path)) : stem;
}

/** A library that loads a JavaScript module by itself, as a plugin, may call any of its exports. */
function unnamedModules(
  modules: readonly ModuleOutline[],
  { entries, uses }: { readonly entries: readonly CodePart[]; readonly uses: readonly CodeUse[] },
): CodeUse[] {
  const parts = [...entries, ...modules.flatMap((module) => module.parts ?? [])];
  const names = new Set(parts.flatMap((part) => part.names ?? []));
  return uses.flatMap(([path]): CodeUse[] =>
    names.has(moduleNameOf(path)) ? [] : [[path, "listed", ""]],
  );
}
