// Which files one call depends on and makes: those that are declared, and the paths among its
// arguments or in its command line. Whether they exist or have changed is for others to find out.
import { relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { isPlainObject } from "@acme/runtime/values";
import { commandSpec } from "../../command/command.js";
import { CommandInputError } from "../../command/command-errors.js";
import {
  type CallPlace,
  DeclaredFileError,
  type FilePattern,
  filesOf,
  fillPatterns,
  readDeclared,
} from "../../command/declared-files.js";
import type { CommandSpec } from "../../command/program-result.js";
import { type CallFacts, fillText, fillWords } from "../../command/template.js";
import { ArgumentError } from "../../errors.js";
import { rerunLimits } from "../../limits.js";
import { seed31Of, seedOf } from "../../seeds.js";
import type { MapPlan } from "../compute-options.js";
import { allArguments } from "../inputs.js";
import { pathsIn } from "./code-files.js";
import { firstOf } from "./plan-text.js";

export interface CallFiles {
  /** What may be or hold paths: its own arguments, or the words of its command line. */
  readonly values: readonly unknown[];
  /** Where relative ones begin. */
  readonly folder: string;
  readonly log: string | undefined;
  readonly needs: readonly FilePattern[];
  readonly makes: readonly FilePattern[];
}

/** The seed of a run, and its folder. */
interface RunFacts {
  readonly seed: number;
  readonly outputDir: string | null;
}

export const callFacts = ({ seed, outputDir }: RunFacts, taskId: number): CallFacts => ({
  taskId,
  seed: seedOf(seed, taskId),
  seed31: seed31Of(seed, taskId),
  attempt: 1,
  outputDir: outputDir ?? undefined,
});

/** @returns the files of a call, by its position and number; throws ArgumentError for a wrong place */
export function callFilesOf(
  { fn, inputs, options, cwd = process.cwd() }: MapPlan,
  run: RunFacts,
): (index: number, taskId: number) => CallFiles {
  const spec = commandSpec(fn);
  const declared = readDeclared(options);
  return (index, taskId) => {
    const row = inputs.row(index);
    if (spec === undefined && declared === undefined) {
      return { values: row, folder: cwd, log: undefined, needs: [], makes: [] };
    }
    const call = { inputs: allArguments(inputs, row), facts: callFacts(run, taskId), folder: cwd };
    const line = spec && commandLine(spec, call);
    const { values = spec ? [] : row, folder = cwd, log } = line ?? {};
    const patterns = (kind: "needs" | "makes") => {
      try {
        const own = line && spec?.files ? fillPatterns(spec.files[kind], { ...call, folder }) : [];
        return declared === undefined ? own : [...own, ...fillPatterns(declared[kind], call)];
      } catch (cause) {
        if (!(cause instanceof CommandInputError)) throw cause;
        throw new ArgumentError(`${kind}, call ${taskId}: ${cause.message}`, { cause });
      }
    };
    return { values, folder, log, needs: patterns("needs"), makes: patterns("makes") };
  };
}

/** Undefined if the call lacks an input: it will fail by itself, with its own message. */
function commandLine(spec: CommandSpec, { inputs, facts }: CallPlace) {
  const { program, args, env, cwd, stdin, log, defaultCwd } = spec;
  try {
    const folder = resolve(defaultCwd, fillText(cwd ?? [], inputs, facts));
    // The fixed words are part of the code, unless each call looks for them in a folder of its own.
    const isOwn = (template: typeof program) =>
      [...template, ...(cwd ?? [])].some((part) => typeof part !== "string");
    const templates = [...args, ...env.map(([, value]) => value), stdin ?? []].filter(isOwn);
    const values = templates.flatMap((template) => {
      const words = fillWords(template, inputs, facts);
      // A word that is one input is no script, whatever it contains.
      return template.length === 1 && typeof template[0] !== "string" ? words : pathsIn("", words);
    });
    if (isOwn(program)) values.push(...pathsIn(fillText(program, inputs, facts), []));
    return { folder, values, log: log ? resolve(folder, fillText(log, inputs, facts)) : undefined };
  } catch (error) {
    if (error instanceof CommandInputError) return undefined;
    throw error;
  }
}

/**
 * The files that the texts of a value name, also those in its lists and fields. After a long run of entries
 * without a file, a list is taken for data, such as a vocabulary, and left.
 *
 * @param isFile - gets absolute paths
 */
export function filesNamedBy(
  value: unknown,
  folder: string,
  isFile: (path: string) => boolean,
): string[] {
  const found: string[] = [];
  const search = (one: unknown, depth: number): void => {
    const text = one instanceof URL && one.protocol === "file:" ? fileURLToPath(one) : one;
    if (typeof text === "string") {
      const path = text.length <= rerunLimits.pathChars ? resolve(folder, text) : "";
      if (path !== "" && !/^\/(?:proc|sys)\//.test(path) && isFile(path)) found.push(path);
    } else if (depth < rerunLimits.argumentDepth && (Array.isArray(one) || isPlainObject(one))) {
      let misses = 0;
      for (const entry of Array.isArray(one) ? one : Object.values(one)) {
        const before = found.length;
        search(entry, depth + 1);
        misses = found.length > before ? 0 : misses + 1;
        if (misses === rerunLimits.entriesWithoutFile) return;
      }
    }
  };
  search(value, 0);
  return found;
}

/** Relative to the working directory, unless it lies elsewhere. */
export function shownPath(path: string, cwd: string): string {
  const near = relative(cwd, path) || ".";
  return near.startsWith("..") ? path : near;
}

/** Lists the files of each pattern once, and collects those that are missing. */
export class NeededFiles {
  readonly #lists = new Map<string, string[] | undefined>();
  readonly #missing = new Map<string, number>();

  of(pattern: FilePattern, taskId: number): readonly string[] {
    if (!this.#lists.has(pattern.path)) {
      const files = filesOf(pattern);
      this.#lists.set(pattern.path, files);
      if (files === undefined) this.#missing.set(pattern.path, taskId);
    }
    return this.#lists.get(pattern.path) ?? [];
  }

  /** @throws DeclaredFileError */
  refuseMissing(cwd: string): void {
    const [first] = this.#missing.keys();
    if (first === undefined) return;
    const texts = [...this.#missing].map(([path, id]) => `${shownPath(path, cwd)} (call ${id})`);
    const text = `calls need files that are missing: ${firstOf(texts, ", ")}. No call was started`;
    throw new DeclaredFileError("needs", first, `${text}: add the files, or correct the inputs`);
  }
}

/** For a map without a folder; one with a folder checks this when it looks at all its files. */
export function refuseMissingNeeds(plan: MapPlan): void {
  const { fn, inputs, options } = plan;
  if (inputs.isLazy || (commandSpec(fn)?.files ?? readDeclared(options)) === undefined) return;
  const filesAt = callFilesOf(plan, {
    seed: options.seed ?? 0,
    outputDir: options.outputDir ?? null,
  });
  const needed = new NeededFiles();
  for (let index = 0; index < inputs.count; index++) {
    for (const pattern of filesAt(index, index).needs) needed.of(pattern, index);
  }
  needed.refuseMissing(plan.cwd ?? process.cwd());
}
