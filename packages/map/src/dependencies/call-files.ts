// Lists the files that a call is known to read and write before it runs: those declared with `needs` and `makes`, and
// paths in its arguments or command line. `makeCallFileLister` lists them per call, and `NeededFiles` checks that the
// `needs` exist.

import {
  type BuiltinValues,
  CommandInputError,
  commandLine,
  DeclaredFileError,
  type FilePattern,
  filesOf,
  fillPatterns,
  readDeclared,
} from "@acme/calls";
import { displayPath, firstOf, numberedCalls } from "@acme/changes";
import { ArgumentError } from "@acme/protocol";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import { allArguments } from "../inputs/inputs.js";
import { referenceColumns } from "../inputs/labelled-inputs.js";
import type { MapDefinition } from "../options/compute-options.js";

/** What is known of the files of a call before it runs. */
export interface DeclaredPaths {
  /** Values that may be or contain paths: the per-call arguments, or the words of the command line. */
  readonly values: readonly unknown[];
  /** The base directory for relative paths. */
  readonly folder: string;
  readonly log: string | undefined;
  readonly needs: readonly FilePattern[];
  readonly makes: readonly FilePattern[];
}

/** The seed of a run, and its folder. */
interface RunSeed {
  readonly seed: number;
  readonly outputDir: string | null;
}

export const builtinValuesFor = ({ seed, outputDir }: RunSeed, taskId: number): BuiltinValues => ({
  taskId,
  seed: seedOf(seed, taskId),
  seed31: seed31Of(seed, taskId),
  attempt: 1,
  outputDir: outputDir ?? undefined,
});

/**
 * Returns a function that lists a call's files, given its position and number. That function throws
 * `ArgumentError` for an invalid placeholder.
 */
export function makeCallFileLister(
  { fn, inputs, options, cwd = process.cwd() }: MapDefinition,
  run: RunSeed,
): (index: number, taskId: number) => DeclaredPaths {
  const spec = commandSpec(fn);
  const declared = readDeclared(options);
  const references = referenceColumns(inputs);
  return (index, taskId) => {
    const row = inputs.row(index);
    // Looking for a file by each reference would cost a request per call on NFS.
    const pathCandidates = references.size === 0 ? row : row.filter((_, at) => !references.has(at));
    if (spec === undefined && declared === undefined) {
      return { values: pathCandidates, folder: cwd, log: undefined, needs: [], makes: [] };
    }
    const call = {
      inputs: allArguments(inputs, row),
      facts: builtinValuesFor(run, taskId),
      folder: cwd,
    };
    const line = spec && commandLine(spec, call);
    const { values = spec ? [] : pathCandidates, folder = cwd, log } = line ?? {};
    const fillDeclared = (kind: "needs" | "makes") => {
      try {
        const programPatterns =
          line && spec?.files ? fillPatterns(spec.files[kind], { ...call, folder }) : [];
        return declared === undefined
          ? programPatterns
          : [...programPatterns, ...fillPatterns(declared[kind], call)];
      } catch (cause) {
        if (!(cause instanceof CommandInputError)) throw cause;
        throw new ArgumentError(`${kind}, call ${taskId}: ${cause.message}`, { cause });
      }
    };
    return { values, folder, log, needs: fillDeclared("needs"), makes: fillDeclared("makes") };
  };
}

/** Lists the files of each pattern once, and collects those that are missing. */
export class NeededFiles {
  readonly #lists = new Map<string, string[] | undefined>();
  readonly #missing = new Map<string, number>();

  list(pattern: FilePattern, taskId: number): readonly string[] {
    if (!this.#lists.has(pattern.path)) {
      const files = filesOf(pattern);
      this.#lists.set(pattern.path, files);
      if (files === undefined) this.#missing.set(pattern.path, taskId);
    }
    return this.#lists.get(pattern.path) ?? [];
  }

  /** @throws DeclaredFileError */
  assertNoneMissing(cwd: string, formatCalls = numberedCalls): void {
    const [firstMissingPath] = this.#missing.keys();
    if (firstMissingPath === undefined) return;
    const texts = [...this.#missing].map(
      ([path, id]) => `${displayPath(path, cwd)} (${formatCalls([id])})`,
    );
    const text = `calls need files that are missing: ${firstOf(texts, ", ")}. No call was started`;
    throw new DeclaredFileError(
      "needs",
      firstMissingPath,
      `${text}: add the files, or correct the inputs`,
    );
  }
}

/** Checks that the `needs` files exist, for a map without a run folder. Other maps check this while planning. */
export function assertNeededFilesExist(definition: MapDefinition): void {
  const { fn, inputs, options } = definition;
  if (inputs.isLazy || (commandSpec(fn)?.files ?? readDeclared(options)) === undefined) return;
  const filesAt = makeCallFileLister(definition, {
    seed: options.seed ?? 0,
    outputDir: options.outputDir ?? null,
  });
  const neededFiles = new NeededFiles();
  for (let index = 0; index < inputs.count; index++) {
    for (const pattern of filesAt(index, index).needs) neededFiles.list(pattern, index);
  }
  neededFiles.assertNoneMissing(definition.cwd ?? process.cwd());
}
