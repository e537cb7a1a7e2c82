// A virtual environment may be rebuilt or copied to another folder. That is no change if it has the same Python, and
// the same version of each package that calls have loaded. `MovedPython` asks today's interpreter where it finds those
// packages, so that they are compared there and not where they were.

import { execFileSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { pythonArguments } from "@acme/python";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { foldersAbove } from "../compare/stage-links.js";
import { interpreterLimits } from "../limits.js";
import type { Dependency, RevisionRecord, ValueDependency } from "../model/dependency.js";
import type { Observations } from "../model/observations.js";
import { displayPath } from "./display-path.js";
import {
  findProgram,
  isPythonPackage,
  pythonFilesHash,
  softwareVersion,
  tooManyFiles,
} from "./software.js";
import { readSource } from "./source.js";

const systemFolder = "/usr/bin/";

const buildOf = (binary: string): string =>
  softwareVersion(binary).replace(/^#\d+ (.{6}).*/, "(build $1)");

const realPath = (path: string): string => orElse(() => realpathSync(path), path);

/** Virtual environments link to the same binary, so the folder tells them apart, and the binary the versions. */
export function describePython(executable: string, cwd: string): string {
  const binary = realPath(executable);
  // The distribution's updates of its own Python do not count.
  const build = binary.startsWith(systemFolder) ? "" : ` ${buildOf(binary)}`;
  return `${basename(binary)}${build} in ${displayPath(realPath(dirname(executable)), cwd)}`;
}

function parsePython(description: string) {
  const [, name, build, folder] = /^(\S+) (?:(\(build .{6}\)) )?in (.*)$/s.exec(description) ?? [];
  return { name, build, folder };
}

const isPythonProgram = (entry: Dependency): entry is ValueDependency =>
  entry[0] === "program" && /^python[\d.]*$/.test(entry[1]);

interface MoveSources {
  readonly cwd: string;
  /** Today's interpreter of a Python function, and the folders that its program has on the search path. */
  readonly executable: string | undefined;
  readonly folders: readonly string[];
  /** Set if the calls get another Python than the submitting program has. */
  readonly hasOtherPython: boolean;
  /** Set if the submitting program is not known. */
  readonly isView: boolean;
  readonly revisions: ReadonlyMap<number, RevisionRecord>;
  readonly observations: Observations;
  readonly searchPath: string | undefined;
  /** The modules that today's interpreter has already been asked about. */
  readonly scripts: readonly string[];
}

/** The same Python in another place. `entry` is the dependency that names its old one. */
interface Move {
  readonly entry: Dependency;
  readonly oldFolder: string;
  readonly executable: string;
  /** Undefined if the interpreter does not answer. */
  readonly places: Readonly<Record<string, string | null>> | undefined;
}

export class MovedPython {
  readonly #sources: MoveSources;
  readonly #moves = new Map<number, readonly Move[]>();
  readonly #answers = new Map<string, { readonly places: Move["places"] }>();
  readonly #hasSameModules = new Map<Move, boolean>();
  #foldersAbove: ReadonlySet<string> | undefined;

  constructor(sources: MoveSources) {
    this.#sources = sources;
  }

  /** Whether an interpreter differs only in its place. Its packages are dependencies of their own. */
  readonly isOnlyMoved = ([kind, name]: Dependency, revision: number): boolean => {
    const move = this.#movesOf(revision).find(
      ({ entry }) => entry[0] === kind && entry[1] === name,
    );
    if (move?.places === undefined) return false;
    return getOrInsert(this.#hasSameModules, move, () =>
      this.#linkedModules(revision).every((path) => isSameModule(path, move)),
    );
  };

  /** Whether a folder held a Python of the run. Its start tests those folders, which may go with the environment. */
  isAbovePython(folder: string): boolean {
    const { revisions, cwd } = this.#sources;
    this.#foldersAbove ??= foldersAbove(
      [...revisions.keys()]
        .flatMap((revision) => this.#entriesOf(revision))
        .flatMap((entry) => {
          if (entry[0] === "interpreter") return resolve(cwd, parsePython(entry[2]).folder ?? "");
          return isPythonProgram(entry) ? dirname(`${entry[2]}`) : [];
        }),
    );
    return this.#foldersAbove.has(folder);
  }

  /** Today's state of software that a moved Python has loaded. Undefined for any other. */
  softwareState(path: string): string | undefined {
    for (const revision of this.#sources.revisions.keys()) {
      const moves = this.#movesOf(revision);
      const entry = moves.length > 0 && this.#entriesOf(revision).find((one) => one[1] === path);
      const move = moves.find((one) => isInside(path, one)) ?? moves[0];
      if (entry && move?.places) return this.#stateAfter(move, path, `${entry[2]}`);
    }
    return undefined;
  }

  #stateAfter(move: Move, path: string, recorded: string): string | undefined {
    if (dirname(path) === move.oldFolder)
      return softwareVersion(join(dirname(move.executable), basename(path)));
    // What is outside the environment may have come through the PYTHONPATH of the submitting program.
    if (!isPythonPackage(path) || (this.#sources.isView && !isInside(path, move))) return undefined;
    const inPlace = softwareVersion(path);
    if (!isInside(path, move) && inPlace !== "" && inPlace !== recorded) return inPlace;
    const found = move.places?.[basename(path)];
    const place = found && join(dirname(found), basename(path));
    if (!place || !isPythonPackage(place)) return "";
    const version = softwareVersion(place);
    if (version !== recorded || realPath(place) === realPath(path)) return version;
    // A package of one's own often keeps its version number when it is edited.
    const isEdited = inPlace === recorded && pythonFilesHash(path) !== pythonFilesHash(place);
    return isEdited || version === tooManyFiles ? `${version} with other files` : version;
  }

  #entriesOf(revision: number): Dependency[] {
    const { revisions, observations } = this.#sources;
    const { settings = [] } = revisions.get(revision) ?? {};
    return [...settings, ...(observations.common.get(revision) ?? [])];
  }

  #movesOf(revision: number): readonly Move[] {
    return getOrInsert(this.#moves, revision, () => {
      const entries = this.#entriesOf(revision);
      return entries.flatMap((entry) => {
        const move =
          entry[0] === "interpreter"
            ? this.#interpreterMove(entry[2])
            : this.#programMove(entry, entries);
        return move ? { ...move, entry, places: this.#ask(move.executable, revision) } : [];
      });
    });
  }

  #interpreterMove(before: string) {
    const { executable, cwd, hasOtherPython } = this.#sources;
    if (executable === undefined || describePython(executable, cwd) === before) return undefined;
    const { name, build, folder } = parsePython(before);
    if (folder === undefined || hasOtherPython) return undefined;
    const isSame = (build ?? buildOf(systemFolder + name)) === buildOf(executable);
    return isSame ? { oldFolder: resolve(cwd, folder), executable } : undefined;
  }

  /** For a command that runs the `python` of the PATH. */
  #programMove(entry: Dependency, entries: readonly Dependency[]) {
    if (!isPythonProgram(entry)) return undefined;
    const [, name, before] = entry;
    const executable = findProgram(name, this.#sources.searchPath ?? "");
    if (executable === undefined || executable === before) return undefined;
    const [, , version = softwareVersion(before)] = entries.find((one) => one[1] === before) ?? [];
    const isSame = version === softwareVersion(executable);
    return isSame ? { oldFolder: dirname(before), executable } : undefined;
  }

  /** The user's modules from outside the project, to which an editable install may have led. */
  #linkedModules(revision: number): string[] {
    const { observations, scripts, cwd } = this.#sources;
    return observations
      .modulesOf(revision)
      .map(([path]) => path)
      .filter((path) => !scripts.includes(path) && !path.startsWith(`${cwd}/`));
  }

  #ask(executable: string, revision: number): Move["places"] {
    const { folders, cwd } = this.#sources;
    const packages = this.#entriesOf(revision).flatMap(([kind, path]) =>
      kind === "software" && isPythonPackage(path) ? path : [],
    );
    const names = [...packages, ...this.#linkedModules(revision).map(topOf)].map(importName).sort();
    const input = JSON.stringify({ names, path: folders });
    const options = { input, cwd, stdio: "pipe", timeout: interpreterLimits.answerMs } as const;
    const ask = () => {
      const output = String(execFileSync(executable, pythonArguments("places"), options));
      // A wrapper script may print lines of its own.
      return JSON.parse(/^\{"places".*/m.exec(output)?.[0] ?? "");
    };
    return getOrInsert(this.#answers, executable + input, () => orElse(ask, {})).places;
  }
}

const isInside = (path: string, { oldFolder }: Move): boolean =>
  path.startsWith(join(dirname(oldFolder), "/"));

/** The top-level package of a module's file, or that file. */
const topOf = (path: string): string =>
  existsSync(join(dirname(path), "__init__.py")) && dirname(path) !== path
    ? topOf(dirname(path))
    : path;

const importName = (path: string): string => basename(path).replace(/\..*/, "");

function isSameModule(path: string, { places }: Move): boolean {
  const found = places?.[importName(topOf(path))];
  const file = found && join(found, relative(topOf(path), path));
  return !!file && (file === path || readSource(file)?.sha256 === readSource(path)?.sha256);
}
