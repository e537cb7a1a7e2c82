// What `pnpm test:all` decides: which files an entry's result depends on, whether a recorded result
// still holds, and what runs next. No I/O.
//
// A result holds while the product and the entry's own test files are unchanged. It is recorded with a
// digest of those files, since its commit may be rebased, or be missing from a shallow clone.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { skipRefusal } from "../skip-with-reason.js";

export type Outcome = "passed" | "failed" | "cannot run";
export type State = Outcome | "outdated" | "never run";

/** The files of a commit: git's hash of each, by its path. */
export type Tree = ReadonlyMap<string, string>;

const product = /^(?:packages\/|python\/(?!tests\/)|scripts\/|pnpm-lock\.yaml$|pyproject\.toml$)/;
const tests = /\.test\.tsx?$|\/(?:fixtures|scenarios|bench)\/|^scripts\/test/;

/** Soaks rewrite these while they run. */
const records = /^e2e\/(?:results\/|conformance\/recorded\/|src\/map\/golden\/golden\.json$)/;

/** Whether a file can change a result at all. */
export const isCode = (path: string): boolean => !path.endsWith(".md") && !records.test(path);

const isProduct = (path: string): boolean => product.test(path) && !tests.test(path);

/** Tests name these to search them or to start from them, and do not depend on all that they hold. */
const broadFolders = /^(?:[^/]*|e2e\/(?:src|bench|systems)|python\/tests)$/;

/** The files that a source names by a path from its own folder or from the root, or by their folder. */
function namedFiles(tree: Tree, source: string, text: string): string[] {
  const code = text.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "");
  const paths = (code.match(/[\w.-]+(?:\/[\w.-]*)+/g) ?? [])
    .flatMap((name) => [posix.join(posix.dirname(source), name), name])
    .map((path) => path.replace(/\/$/, "").replace(/^e2e\/dist\/conformance/, "e2e/conformance"))
    .map((path) => path.replace("/dist/", "/src/"))
    // The test clusters are shell scripts that load the others of their folder.
    .map((path) => /^e2e\/(?:slurm|nfs|grid-engine)\b/.exec(path)?.[0] ?? path);
  return [...new Set(paths)].flatMap((path) => {
    const file = [path, path.replace(/\.js$/, ".ts")].find((one) => tree.has(one));
    if (file !== undefined) return [file];
    if (broadFolders.test(path)) return [];
    return [...tree.keys()].filter((one) => one.startsWith(`${path}/`));
  });
}

/** Returns a function that gives the digest of the product, some test files, and all that those name. */
export function digester(tree: Tree, read: (path: string) => string) {
  const code: Tree = new Map([...tree].filter(([path]) => isCode(path)));
  const productFiles = [...code.keys()].filter(isProduct);
  const named = new Map<string, string[]>();
  return (testFiles: readonly string[]): string => {
    const files = new Set(testFiles.filter((path) => code.has(path)));
    for (const path of files) {
      if (isProduct(path) || !path.endsWith(".ts")) continue;
      if (!named.has(path)) named.set(path, namedFiles(code, path, read(path)));
      for (const other of named.get(path) ?? []) files.add(other);
    }
    const lines = [...productFiles, ...files].map((path) => `${path} ${code.get(path)}\n`);
    return createHash("sha256").update(lines.sort().join("")).digest("hex").slice(0, 10);
  };
}

export function stateOf(
  recorded: { readonly outcome: Outcome; readonly digest: string } | undefined,
  digest: string,
): State {
  if (recorded === undefined) return "never run";
  return recorded.digest === digest ? recorded.outcome : "outdated";
}

/** What has not passed. Known failures come last, or they would use up each of several short runs. */
export function pending<T>(entries: readonly T[], state: (entry: T) => State): T[] {
  const inState = (...states: State[]) => entries.filter((one) => states.includes(state(one)));
  return [...inState("never run", "outdated"), ...inState("failed", "cannot run")];
}

/** An entry cannot run if its only failures are of tests that found something missing on the machine. */
export function judge(failures: readonly string[]): { outcome: Outcome; remarks: string[] } {
  if (failures.length === 0) return { outcome: "passed", remarks: [] };
  const reasons = failures.flatMap((failure) => failure.split(skipRefusal)[1] ?? []);
  return reasons.length === failures.length
    ? { outcome: "cannot run", remarks: [...new Set(reasons)] }
    : { outcome: "failed", remarks: [...failures] };
}
