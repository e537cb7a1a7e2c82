// Not every edit of the user's modules or configs outdates a result: the calls may never have used the edited part.
// `ModuleEdits.since` checks this. It loads the old and the new text of each module, splits them into their parts
// (an "outline"), and leaves the decisions to `changedCode` and `configEdits`.
import { hash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import type { CodePart, CodeUse } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { entryParts, moduleNameOf, outlineModule } from "@acme/serialize";
import { firstOf } from "../compare/plan-text.js";
import type { Evidence } from "../compare/plan-types.js";
import { changedCode, type ModuleOutline } from "../edits/code-meaning.js";
import type { CodeRecord, JudgedEdits } from "../edits/code-records.js";
import { argumentPrefix, type ConfigTexts, type StoredVariables } from "../edits/config-texts.js";
import type { Basis, Edits } from "../edits/edits.js";
import { variablesName } from "../model/dependency.js";
import { hasSameContent } from "../model/file-versions.js";
import { displayPath } from "../today/display-path.js";
import { readSource, type Source } from "../today/source.js";
import {
  argumentEdits,
  type ChangedArgument,
  type ConfigSide,
  configEdits,
  lookupsOf,
} from "./config-edits.js";
import { outlinePython, type PythonMap } from "./python-outlines.js";

interface EditSources
  extends Pick<Evidence, "observations" | "today" | "isIgnored" | "revisionOf" | "cwd"> {
  /** Undefined for a JavaScript function or a program. */
  readonly python: PythonMap | undefined;
  /** The versions of the code, by their hash. */
  readonly codes: ReadonlyMap<string, CodeRecord>;
  readonly judgedEdits: JudgedEdits;
  /** The folder with the stored texts, each named by its hash. */
  readonly textFolder: string;
  /** The module of a Python function that was given as text. */
  readonly mainSource: Source | undefined;
  /** A JavaScript function and its arguments. */
  readonly packed: readonly (readonly Uint8Array[])[] | undefined;
  readonly configs: ConfigTexts;
}

type Calls = Parameters<Evidence["editsSince"]>[2];

/** Modules as pairs of a path and the hash of its text. */
type Versions = CodeRecord["modules"];

/** All that decides about the edits. */
interface Question {
  readonly before: Versions;
  readonly now: Versions;
  readonly uses: readonly CodeUse[];
  /** Whether a process that was not observed may have used any entry. */
  readonly hasGaps: boolean;
  readonly hasSameFrame: boolean;
  readonly isResumed: boolean;
  /** The name of each stored text of configs, with its old and its present state. */
  readonly entries: readonly (readonly [name: string, before: string, now: string])[];
}

export class ModuleEdits {
  readonly #sources: EditSources;
  readonly #answers = new Map<string, Edits>();

  constructor(sources: EditSources) {
    this.#sources = sources;
  }

  /** What cannot be compared, as without stored texts, counts whole. */
  readonly since: Evidence["editsSince"] = (basis, to, calls) => {
    const key = `${basis.code} ${[...basis.entries]} ${to} ${calls.revision} ${!!calls.isUnfinished}`;
    return getOrInsert(this.#answers, key, () => {
      const entries = this.#entriesSince(basis);
      const question = this.#question(basis.code ?? "", to, calls, entries);
      // The answer is stored, since outlining a large package takes seconds.
      const judged =
        question &&
        this.#sources.judgedEdits.answer(hash("sha256", JSON.stringify(question)), () =>
          this.#compare(question),
        );
      return judged ?? { isSameFunction: false, entries: this.#wholeEdits(entries) };
    });
  };

  #entriesSince({ entries }: Basis): Question["entries"] {
    const { configs, today } = this.#sources;
    return Array.from(new Map([[variablesName, ""], ...entries]), ([name, state]) => {
      const path = configs.fileOf(name);
      return [
        name,
        state,
        path && this.#isNoEdit(path) ? state : (today.value("entries", name) ?? state),
      ];
    });
  }

  /** Whether the user has excluded a file, or the calls have left it as it is. */
  #isNoEdit(path: string): boolean {
    const { isIgnored, observations, today } = this.#sources;
    const left = observations.outputs.get(path)?.stamp;
    return (
      isIgnored(path) || (!!left && hasSameContent(today.withHash(path, left), today.file(path)))
    );
  }

  #question(from: string, to: string, calls: Calls, entries: Question["entries"]) {
    const { python, codes, revisionOf, observations, today } = this.#sources;
    const [old, current] = [codes.get(from), codes.get(to)];
    if (old === undefined || current === undefined) return undefined;
    const loaded = observations.modulesOf(calls.revision);
    const known = new Set([...old.modules, ...current.modules].map(([path]) => path));
    const found = loaded.filter(([path]) => !known.has(path));
    const before = [...old.modules, ...found];
    const now = [
      ...current.modules,
      ...new Map(found.map(([path]) => [path, today.value("module", path) ?? ""])),
    ];
    const { revision, isUnfinished = false } = calls;
    const hasGaps = !!revisionOf(revision)?.gap || observations.hasGaps(revision);
    const uses = this.#usesOf(revision, { before, loaded, hasGaps: hasGaps || isUnfinished });
    const hasSameFrame = old.frame === current.frame;
    const isResumed = python?.pickled?.isResumed ?? true;
    return uses && { before, now, uses, hasGaps, hasSameFrame, isResumed, entries };
  }

  /** Lists how the calls used each module. Undefined if that was not recorded. */
  #usesOf(
    revision: number,
    {
      before: modules,
      loaded,
      hasGaps,
    }: Pick<Question, "before" | "hasGaps"> & { loaded: Versions },
  ): CodeUse[] | undefined {
    const { python, mainSource, observations } = this.#sources;
    const uses = observations.uses.get(revision) ?? [];
    const mainPath = mainSource?.path;
    const isRecorded = uses.some(([path]) => path === (mainPath ?? path));
    if (python && modules.length > 0 && !isRecorded) return undefined;
    // A process that was not observed may have run any function.
    return [
      ...uses,
      ...loaded.map(([path]): CodeUse => [path, "ran", ""]),
      ...(hasGaps ? modules : []).map(([path]): CodeUse => [path, "ran", "*"]),
      ...modules.flatMap(([path]): CodeUse[] =>
        observations.opened.has(path) ? [[path, "text", ""]] : [],
      ),
    ];
  }

  #compare(question: Question): Edits | undefined {
    const { before, now } = question;
    const versions = [...new Map([...before, ...now].map((one) => [one.join(), one])).values()];
    const texts = versions.flatMap(([path, sha256]) => {
      const text = this.#textOf(path, sha256);
      return text ? [[path, text] as const] : [];
    });
    if (texts.length < versions.length) return undefined;
    const pick = <T>(all: readonly T[], modules: Versions) => {
      const byVersion = new Map(versions.map((one, at) => [one.join(), all[at] as T]));
      return modules.map((one) => [...one, byVersion.get(one.join()) as T] as const);
    };
    const { python, packed } = this.#sources;
    if (python) return this.#comparePython(python, question, texts, pick);
    if (packed === undefined || !question.hasSameFrame) return undefined;
    const parts = texts.map(([path, text]) => outlineModule(path, String(text)));
    const [old = [], current = []] = [before, now].map((modules) =>
      pick(parts, modules).map(([path, sha256, one]) => ({
        path,
        sha256,
        name: moduleNameOf(path),
        parts: one,
      })),
    );
    const facts = { entries: packed.flatMap(entryParts), uses: question.uses };
    const uses = [...question.uses, ...unnamedModules(old, facts)];
    const inModules = this.#describe(changedCode(old, current, { ...facts, uses }));
    return { isSameFunction: true, inModules, entries: [] };
  }

  #comparePython(
    map: PythonMap,
    question: Question,
    texts: readonly (readonly [path: string, text: Buffer])[],
    pick: <T>(all: readonly T[], modules: Versions) => (readonly [string, string, T])[],
  ): Edits | undefined {
    const { configs } = this.#sources;
    const { uses, hasGaps, hasSameFrame, entries } = question;
    const files = this.#filesOf(entries);
    const contents = files.map(
      ([path, ...states]) =>
        [path, states.map((one) => configs.textOf(one) ?? unreadable)] as const,
    );
    const found = outlinePython(map, texts, contents);
    if (found === undefined) return undefined;
    const sides = [question.before, question.now].map((one) => pick(found.outlines, one));
    const [old = [], current = []] = sides.map((side) =>
      side.map(([path, sha256, one]) => ({
        path,
        sha256,
        name: pythonNameOf(path),
        parts: one?.parts,
      })),
    );
    const inModules = this.#describe(changedCode(old, current, { entries: [found.root], uses }));
    const [, ...states] = entries[0] ?? [];
    const programs = states.map((one) => configs.read<StoredVariables>(one));
    // The run may have no stored variables. If they are the same, only the files can differ.
    if (programs[0] === undefined && hasSameFrame)
      programs.fill(programs[1] && { ...programs[1], stored: [] });
    const sideAt = (at: number): ConfigSide => ({
      modules: new Map(sides[at]?.map(([path, , one]) => [path, one])),
      program: programs[at],
    });
    const [before, now] = [sideAt(0), sideAt(1)];
    const lookups = hasGaps
      ? undefined
      : lookupsOf(map, before, { uses, otherProgram: now.program });
    const versions = {
      ...{ before, now, isResumed: question.isResumed, arguments: this.#argumentsOf(entries) },
      files: new Map(files.map(([path, from, to]) => [path, from !== to])),
    };
    const isSameRest = before.program !== undefined && before.program.rest === now.program?.rest;
    return {
      isSameFunction: hasSameFrame || isSameRest,
      inModules,
      entries: configEdits(map, versions, lookups),
    };
  }

  #filesOf(entries: Question["entries"]) {
    return entries.flatMap(([name, before, now]) => {
      const path = this.#sources.configs.fileOf(name);
      return path === undefined ? [] : [[path, before, now] as const];
    });
  }

  #argumentsOf(entries: Question["entries"]): ChangedArgument[] {
    const { configs } = this.#sources;
    return entries.flatMap(([name, before, now]): ChangedArgument[] =>
      name.startsWith(argumentPrefix) && before !== now
        ? [[name.slice(argumentPrefix.length), configs.read(before), configs.read(now)]]
        : [],
    );
  }

  /** The changes of files and arguments, if the code cannot tell which entries calls look up. */
  #wholeEdits(entries: Question["entries"]): Edits["entries"] {
    const files = this.#filesOf(entries).filter(([, before, now]) => before !== now);
    return [
      ...files.map(
        ([path]) =>
          ({ reason: `${displayPath(path, this.#sources.cwd)} changed`, of: "data" }) as const,
      ),
      ...argumentEdits(this.#argumentsOf(entries), undefined),
    ];
  }

  #describe(changed: ReturnType<typeof changedCode>): string[] {
    return changed.map(([path, names]) => {
      const file = displayPath(path, this.#sources.cwd);
      return `${names.length > 0 ? `${firstOf(names, ", ")} in ` : ""}${file} changed`;
    });
  }

  #textOf(path: string, sha256: string): Buffer | undefined {
    const { textFolder, mainSource } = this.#sources;
    const source = [join(textFolder, sha256), path].map(readSource);
    const bytes = [mainSource, ...source].find((one) => one?.sha256 === sha256)?.bytes;
    return bytes && Buffer.from(bytes);
  }
}

/** Stands for a version of a config file that is gone. No parser accepts it. */
const unreadable = Buffer.from([0]);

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
