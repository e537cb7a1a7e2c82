// The table from which node-fs.ts hooks `fs`. For each operation, `fsOperations` has a function that takes its
// arguments, records the paths that it will read, and returns the changes that it will make. The synchronous,
// callback and promise forms of an operation share one entry. record-file.ts lists the letters of `kind`.
import { readlinkSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { tryLstat } from "@acme/runtime/files";
import { isPromise } from "@acme/serialize";
import { childPath, FileUses, isInstalled } from "./node-file-uses.js";
import { recordGlob } from "./node-glob.js";
import type { AnyFunction, HookContext } from "./node-intercept.js";
import type { NodeRecord } from "./node-record-list.js";
import type { Recording } from "./node-recording.js";
import { statsWatcher } from "./node-stats.js";

/** The changes that an operation will make, or a function that needs its result. */
export type Outcome = NodeRecord[] | ((result: unknown) => void) | undefined;

/** Runs before the operation. It throws if the arguments name no path, as with a file descriptor. */
export type Operation = (args: unknown[]) => Outcome;

const optionsIn = (value: unknown): Record<string, unknown> =>
  typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};

const flagsOr = (flags: unknown, fallback: string): string | number =>
  typeof flags === "number" || (typeof flags === "string" && flags !== "") ? flags : fallback;

function absolutePath(value: unknown, recording: Recording): string {
  let path: string;
  if (typeof value === "string") path = value;
  else if (value instanceof Uint8Array) {
    path = Buffer.from(value).toString();
    if (!Buffer.from(path).equals(value)) {
      recording.add({ kind: "G names", path: "node" });
      throw new RangeError("the path is not UTF-8");
    }
  } else path = fileURLToPath(value as URL);
  if (path === "" || path.includes("\0")) throw new RangeError("this is no path");
  return path.startsWith("/") ? path : childPath(process.cwd(), path);
}

export function fsOperations(context: HookContext) {
  const { recording } = context;
  const uses = new FileUses(recording);
  const pathOf = (value: unknown) => absolutePath(value, recording);
  const tools = { recording, uses, pathOf };
  const opens =
    (at: number, fallback: string): Operation =>
    (args) =>
      uses.open(pathOf(args[0]), flagsOr(optionsIn(args[at]).flag, fallback));
  const streams =
    (fallback: string): Operation =>
    ([path, options]) => {
      const { fd, flags } = optionsIn(options);
      return fd == null ? uses.open(pathOf(path), flagsOr(flags, fallback)) : undefined;
    };
  const files: Record<string, Operation> = {
    open: ([path, flags]) => uses.open(pathOf(path), flagsOr(flags, "r")),
    readFile: opens(1, "r"),
    writeFile: opens(2, "w"),
    appendFile: opens(2, "a"),
    ...lookups(tools, context),
    ...changes(tools),
  };
  return {
    files,
    streams: { ReadStream: streams("r"), WriteStream: streams("w") },
    read: (([path = ".env"]) => void uses.read(pathOf(path))) as Operation,
  };
}

interface Tools {
  readonly recording: Recording;
  readonly uses: FileUses;
  pathOf(value: unknown): string;
}

/** The operations that only test, list or resolve paths. */
function lookups({ recording, uses, pathOf }: Tools, context: HookContext) {
  const watchStats = statsWatcher(context);
  const test: Operation = ([path]) => void uses.test(pathOf(path));
  const stat: Operation = ([pathArg]) => {
    const path = pathOf(pathArg);
    const version = uses.test(path);
    return version && ((stats) => watchStats(stats, path, version));
  };
  const list: Operation = ([path, options]) =>
    void uses.list(pathOf(path), optionsIn(options).recursive ? new Set() : undefined);
  return {
    ...{ access: test, exists: test, stat, lstat: stat, readdir: list, opendir: list },
    realpath: ([path]) => void uses.resolve(pathOf(path)),
    readlink([pathArg]) {
      const path = pathOf(pathArg);
      if (isInstalled(path)) return;
      if (!tryLstat(path)?.isSymbolicLink()) uses.test(path);
      else recording.add({ kind: "K", path, second: readlinkSync(path) });
    },
    glob([patterns, options]) {
      const cwd = pathOf(optionsIn(options).cwd || ".");
      for (const pattern of [patterns].flat()) recordGlob(uses, pattern as string, cwd);
    },
  } satisfies Record<string, (args: unknown[]) => unknown> as Record<string, Operation>;
}

/** The operations that create, copy, move or remove paths. */
function changes(tools: Tools): Record<string, Operation> {
  const { recording, uses, pathOf } = tools;
  const copy: Operation = ([from, to]) => {
    uses.read(pathOf(from));
    return [{ kind: "W", path: pathOf(to) }];
  };
  const remove: Operation = ([path, options]) =>
    uses.removals(pathOf(path), Boolean(optionsIn(options).recursive));
  const temporary = (kind: string) => () => (result: unknown) =>
    recording.add({ kind, path: pathOf(optionsIn(result).path ?? result) });
  return {
    ...{ copyFile: copy, link: copy, rm: remove, rmdir: remove, unlink: remove },
    ...{ mkdtemp: temporary("F"), mkdtempDisposable: temporary("F"), mkstemp: temporary("W") },
    truncate: ([path]) => [{ kind: "W", path: pathOf(path) }],
    symlink: ([, path]) => [{ kind: "W", path: pathOf(path) }],
    mkdir: ([path]) => uses.newFolders(pathOf(path)),
    rename([from, to]) {
      const second = pathOf(from);
      return [
        { kind: "M", path: pathOf(to), second, movesFolder: tryLstat(second)?.isDirectory() },
      ];
    },
    cp: (args) => copyTree(tools, args),
  };
}

/** With a filter, only the filter knows which entries are copied, and it is asked before each of them. */
function copyTree({ recording, uses, pathOf }: Tools, args: unknown[]): NodeRecord[] {
  const [from, to] = [pathOf(args[0]), pathOf(args[1])];
  const options = optionsIn(args[2]);
  const { filter, recursive } = options;
  const records = uses.newFolders(to.replace(/\/[^/]+\/*$/, "") || "/");
  if (typeof filter !== "function")
    return records.concat(uses.copy(from, to, options, Boolean(recursive)));
  const recordingFilter: AnyFunction = (source, target) => {
    const onAnswer = (isCopied: unknown) => {
      const copy = () => uses.copy(pathOf(source), pathOf(target), options, false);
      if (isCopied) records.push(...(recording.quietly(copy) ?? []));
      return isCopied;
    };
    const answer = filter(source, target);
    return isPromise(answer) ? answer.then(onAnswer) : onAnswer(answer);
  };
  args[2] = { ...options, filter: recordingFilter };
  return records;
}
