// The model of change detection: a result has a list of dependencies, each with a kind, a name and the state
// that its call saw. Arguments, `needs`, script text and the observers only add entries. `difference.ts`
// compares an entry with today's state, and `verdicts.ts` says what that means for a result.
//
// Example: a call that sums `raw/s01/*.txt` above a cutoff has these entries.
//
//   ["glob", "/study/raw/s01/*.txt", ["/study/raw/s01/a.txt"]]
//   ["file", "/study/raw/s01/a.txt", { bytes: 2, mtimeMs: … }]
//   ["variable", "CUTOFF", "6b86b273ff34fce1"]
import type { FileStamp, FileVersion } from "./file-versions.js";
import { parseRead, readName } from "./run-reads.js";

/**
 * - `file`: data that the call read, or that an argument names. `named` if such a file had changed since the
 *   plan when the call started.
 * - `code`: a script, program or library that it read, executed or loaded.
 * - `updated`: a file that it read and then changed or removed, as it left it.
 * - `output`: a file that it made, and that belongs to its result. `declared` if `makes` names it.
 * - `cache`: an entry of a cache from which it took a value.
 * - `nearby`: a file of a snapshot, which a call that is not fully observed may have used.
 * - `contents`: the names of all files that a folder or glob among the arguments or `needs` stands for.
 */
export type FileKind =
  "file" | "named" | "code" | "updated" | "output" | "declared" | "cache" | "nearby" | "contents";

/**
 * - `listing`: the entries of a folder, of which the call may have picked any. Subfolders end in a slash.
 * - `glob`: the paths that match a pattern.
 */
export type NamesKind = "listing" | "glob";

/**
 * - `path`: whether a tested path is `absent`, an `empty` file, a `file` or a `folder`.
 * - `size`, `age`: what the call asked of a file that it need not have read.
 * - `link`: the target of a link.
 * - `variable`: a hash of its value in the submitting program; empty if it is not set.
 * - `pointer`: the places that a variable of the submitting program leads to; see `pointers.ts`.
 * - `context`: a hash of its command line or time zone; see {@link contextNames}.
 * - `setting`: a hash of a seed, or of settings of figures or texts, in a Python program; empty by default.
 * - `module`: the hash of a module's text. `version`: the `code_hash` of the function and its scripts.
 * - `entries`: the hash of a stored text that has the entries of configs: `file PATH` for a file that a module parses,
 *   `argument NAME`, or {@link variablesName}. Only the entries that a call looks up count; see `edits.ts`.
 * - `software`: the version of an installed package or program, named by its path.
 * - `image`: the version of a container's image, named by its path or by its tag and engine; see also {@link ownImage}.
 * - `program`: the file that the submitting program's PATH gives for a name.
 * - `search`: the folders of a variable such as PYTHONPATH in the submitting program.
 * - `interpreter`: the Python or Node that runs the function.
 * - `config`: a hash of what `package.json` or `tsconfig.json` says about finding and compiling modules.
 * - `streams`: whether calls get random streams of their own; empty if they got copies of the named generator.
 * - `result`: a result or another part of another run; see `run-reads.ts`.
 */
export type ValueKind =
  | "path"
  | "size"
  | "age"
  | "link"
  | "variable"
  | "pointer"
  | "context"
  | "setting"
  | "module"
  | "version"
  | "entries"
  | "software"
  | "image"
  | "program"
  | "search"
  | "config"
  | "interpreter"
  | "streams"
  | "result";

/** Observers record these like variables, whose names cannot contain `=`. */
export const contextNames = { commandLine: "=command line", timeZone: "=time zone" } as const;

/** The name of the `entries` that a Python program's variables have. */
export const variablesName = "variables";

/** The name of the `image` in which the submitting program runs. Its state is a hash and the path, or empty if none. */
export const ownImage = "";

/** The state of an `image` about which Docker or Podman has not answered in time. */
export const unansweredImage = "unanswered";

/** The state of a variable that holds a credential, whatever its value. */
export const credentialState = "set";

/** In the state of a variable, this follows the name of the private key with which its hash was made. */
export const privateStateMark = "@";

export type FileDependency = readonly [kind: FileKind, path: string, state: FileVersion];
export type NamesDependency = readonly [kind: NamesKind, path: string, state: readonly string[]];
export type ValueDependency = readonly [kind: ValueKind, name: string, state: string];
export type Dependency = FileDependency | NamesDependency | ValueDependency;

export const isValueDependency = (one: Dependency): one is ValueDependency =>
  typeof one[2] === "string";

export const isNamesDependency = (one: Dependency): one is NamesDependency => Array.isArray(one[2]);

export const isFileDependency = (one: Dependency): one is FileDependency =>
  !isValueDependency(one) && !isNamesDependency(one);

/** Whether the call has read the content of this entry's file. */
export const isRead = ([kind]: Dependency): boolean =>
  kind === "file" || kind === "code" || kind === "updated" || kind === "image";

export const keyOf = ([kind, name]: Dependency): string => `${kind} ${name}`;

/** Translates the paths of an entry, for a project that has moved. */
export function moveDependency(entry: Dependency, move: (path: string) => string): Dependency {
  const [kind, name, state] = entry;
  if (kind === "glob") return [kind, move(name), state.map(move)];
  if (kind === "result") {
    const read = parseRead(name);
    return [kind, readName({ ...read, folder: move(read.folder) }), state];
  }
  return [kind, move(name), kind === "program" ? move(state) : state] as Dependency;
}

/** What was recorded of a call: `all` that it used, only the files that it `reads`, or `none` of it for certain. */
export type Coverage = "all" | "reads" | "none";

/** The state of everything now. Each answer stays the same during one plan. */
export interface Today {
  /** With its hash, if that is needed to tell it from an earlier version. `absentFile` if there is none. */
  file(path: string): FileVersion;
  /** Adds the hash to an earlier stamp, if it is known. */
  withHash(path: string, stamp: FileStamp): FileStamp;
  /** The sorted entries of a folder, either the visible or the hidden ones. Subfolders end in a slash. */
  names(folder: string, isHidden?: boolean): readonly string[];
  /**
   * Undefined if this machine cannot tell, which is no change.
   *
   * @param before - the state with which the answer is compared, which may spare reading an image
   */
  value(kind: ValueKind, name: string, before?: string): string | undefined;
}

/**
 * Files on which calls depend without having been seen to use them. Many calls may share one list, which is then stored
 * and compared once, so that a million calls need not record a million lists.
 */
export interface SharedList {
  /**
   * - `named`: an argument names the file.
   * - `folder`: an argument names the folder that contains it.
   * - `glob`: it matches a glob in a batch script.
   * - `needed`: it is declared with `needs`.
   * - `code`: it is not a script, but is named by a command's constant arguments or loaded with the function.
   * - `mentioned`: its name merely occurs in a script.
   * - `snapshot`: it was near calls that were not fully observed.
   * - `appeared`: one of those calls has made it, but it is not known which.
   */
  readonly source:
    | "named"
    | "folder"
    | "glob"
    | "needed"
    | "code"
    | "mentioned"
    | "snapshot"
    | "appeared";
  /** Set if every call has this list, although each may use only some of its files. */
  readonly isCommon?: true;
  readonly files: readonly string[];
  /** For a folder or glob, the key under which its file names are versioned. */
  readonly listing?: string | undefined;
  /** Its dependencies. By default they are its files and listing, as the run's `FileTable` has them for a revision. */
  readonly entries?: readonly Dependency[];
}

/** Whether a list is a glob or folder of all calls, which an earlier job may fill after a detached run's plan. */
export const isListedAtStart = ({ isCommon, listing }: SharedList): boolean =>
  isCommon === true && listing !== undefined;

/** The key of the listing of a folder that an argument names. */
export const folderListing = (folder: string): string => `${folder}/*`;

/** States that the user has declared to be as good as those that earlier results saw. */
export interface Acceptance {
  /** It applies to results up to this revision. */
  readonly revision: number;
  /** The numbers of the calls. Undefined for all. */
  readonly calls?: readonly number[] | undefined;
  readonly states: readonly Dependency[];
  /** Set for code that `acceptNewCode` has accepted, whose results a later update still replaces. */
  readonly untilUpdate?: true | undefined;
}

/** The names, sizes and times of the files that calls which are not fully observed may have used. */
export interface Snapshot {
  /** As they were when the calls began. Undefined if there were too many. */
  readonly files: readonly (readonly [path: string, stamp: FileStamp])[] | undefined;
  /** Set until the files that appeared meanwhile have been recorded as outputs. */
  readonly isOpen?: true | undefined;
  /** The files that changed while calls ran, in this revision or in an earlier one. */
  readonly changed?: readonly string[] | undefined;
}

/** What the submitting program knows of all calls of one revision. */
export interface RevisionRecord {
  readonly revision: number;
  /** The variables that scripts name, and the interpreter. */
  readonly settings: readonly ValueDependency[];
  /** Its PATH, unless the calls set their own, and when it was planned. */
  readonly searched?: { readonly path: string; readonly atMs: number } | undefined;
  /** Why none of these calls is fully observed, if so. */
  readonly gap?: string | undefined;
  readonly snapshot?: Snapshot | undefined;
  /** The version of the rules by which it was recorded; see `migrations/exemptions.ts`. */
  readonly rules?: number | undefined;
}
