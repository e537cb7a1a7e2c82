// Chooses which of the program's imports workers must repeat; start at `importSteps`. There are two kinds. One is a
// bare import, such as `import "./setup.js"`. The other is a module that, while it loads, changes something that the
// mapped function uses.
import { readFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { importRecord, moduleCall } from "../functions/imports.js";
import { listScripts } from "../inspect/inspector-session.js";
import { type AnyNode, findBinding } from "../inspect/syntax.js";
import { parseWithoutTypes } from "../inspect/untyped-syntax.js";
import { filePath, resolveSpecifier, scriptUrl } from "../modules/specifiers.js";
import { neededModules } from "../modules/versions.js";
import type { ImportRecord } from "../values/document.js";
import type { SetUpStep } from "./apply-set-up.js";
import { isOwnFile, packageOf } from "./live-code.js";
import { type ProgramFrame, type Statement, topLevel } from "./program-statements.js";
import type { Reach } from "./reach.js";
import { importStep } from "./steps.js";
import { isDiscarded, runsAtOnce, usesIn } from "./uses.js";

interface ProgramImport extends Omit<ImportRecord, "local"> {
  /** Whether the program takes nothing from the module. */
  readonly isBare: boolean;
}

const unrelatedSteps = new WeakSet<object>();

/**
 * Whether a set-up only imports packages that the function does not use, such as `dotenv/config`. Results that
 * were computed without it still hold.
 *
 * @example
 * ```ts
 * isUnrelatedSetUp(findSetUp(fn, []) ?? []);
 * ```
 */
export const isUnrelatedSetUp = (steps: readonly object[]): boolean =>
  steps.length > 0 && steps.every((step) => unrelatedSteps.has(step));

/**
 * Returns a step for each script. The function's own modules keep their place among the imports, since they may
 * read a setting while they load.
 *
 * @param hasSteps - whether there is other set-up, which must come after the imports
 */
export function importSteps(
  statements: readonly Statement[],
  reach: Reach,
  frames: readonly ProgramFrame[],
  hasSteps: boolean,
): SetUpStep[] {
  const byFrame = frames.map((frame) => {
    const frameStatements = statements.filter((one) => one.frame === frame);
    const topNodes = frameStatements.some(({ isTopLevel }) => isTopLevel) ? frame.program.body : [];
    const hoisted = topNodes.filter(({ type }) => type === "ImportDeclaration");
    const nodes = new Set([...hoisted, ...frameStatements.map(({ node }) => node)]);
    const imports = [...nodes].flatMap((node) => importsIn(node, frame.url));
    const setUps = imports.filter(
      (one) => one.isBare || setsUpWhileLoading(one.specifier, reach, frames),
    );
    return { frame, imports, setUps };
  });
  const named = byFrame.flatMap(({ setUps }) => setUps.map(({ specifier }) => specifier));
  const unnamed = unnamedSetUps(named, reach, frames);
  byFrame.at(-1)?.imports.push(...unnamed);
  byFrame.at(-1)?.setUps.push(...unnamed);
  if (!hasSteps && byFrame.every(({ setUps }) => setUps.length === 0)) return [];
  return byFrame.flatMap(({ frame, imports, setUps }) => {
    const needed = imports.filter((one) => setUps.includes(one) || reach.hasModule(one.specifier));
    if (needed.length === 0) return [];
    const place = { frame, around: topLevel(frame).around, node: frame.program };
    const step = importStep(
      place,
      needed.map(({ isBare: _, ...one }) => one),
    );
    const isUnrelated = ({ specifier }: ProgramImport) =>
      packageOf(specifier) !== undefined && !reach.hasModule(specifier);
    if (setUps.every(isUnrelated)) unrelatedSteps.add(step);
    return step;
  });
}

/**
 * Returns the loaded modules that set something up and that no statement names for certain, such as a plugin with
 * a computed name. They come in the order of their loading.
 */
function unnamedSetUps(
  named: readonly string[],
  reach: Reach,
  frames: readonly ProgramFrame[],
): ProgramImport[] {
  const { cache } = createRequire(import.meta.url);
  const scripts = listScripts().sort((a, b) => Number(a.scriptId) - Number(b.scriptId));
  // V8 drops a CommonJS script that has left no function behind.
  const loaded = [...Object.keys(cache), ...scripts.map(({ url }) => url)].map(scriptUrl);
  const withImports = (urls: readonly string[]) =>
    neededModules({ urls: urls.filter(isOwnFile), packages: [] }).sources.map(([url]) => url);
  const repeated = new Set(withImports(named));
  return [...new Set(loaded)]
    .filter((url) => !repeated.has(url) && setsUpWhileLoading(url, reach, frames))
    .map((specifier) => {
      const kind = (filePath(specifier) ?? "") in cache ? "require" : "import";
      return { kind, specifier, path: [], interop: "none", isBare: true };
    });
}

/** Returns the modules that a statement loads. */
export function importsIn(node: AnyNode, url: string): ProgramImport[] {
  const isBare = node.type === "ExpressionStatement";
  const expressions = isBare
    ? [node.expression]
    : node.type === "VariableDeclaration"
      ? node.declarations.flatMap(({ init }) => init ?? [])
      : [];
  const found = expressions.flatMap((one) => {
    const call = moduleCall(one);
    return call ? { ...call, isBare } : [];
  });
  if (node.type === "ImportDeclaration" && node.attributes.length === 0) {
    const specifier = String(node.source.value);
    const isBare = node.specifiers.length === 0;
    found.push({ kind: "import", specifier, path: [], interop: "none", isBare });
  }
  return found
    .filter(({ specifier }) => !isBuiltin(specifier) && !specifier.startsWith("@acme/"))
    .map((one) => ({ ...one, specifier: resolveSpecifier(one.specifier, url) }));
}

/** Whether a module that the function does not import changes one that it does, or a global that it names. */
function setsUpWhileLoading(url: string, reach: Reach, frames: readonly ProgramFrame[]) {
  if (!isOwnFile(url) || reach.importedFiles.has(url)) return false;
  const urls = neededModules({ urls: [url], packages: [] }).sources.map(([one]) => one);
  // Importing a module that is running would start the program again.
  if (frames.some((frame) => urls.includes(frame.url))) return false;
  return urls.some(
    (one) =>
      !reach.importedFiles.has(one) &&
      getOrInsert(targetsByUrl, one, () => changedWhileLoading(one)).some(({ specifier, key }) =>
        specifier === undefined ? reach.words.has(key) : reach.hasModule(specifier),
      ),
  );
}

/** An imported module, or else a property of a global. */
interface Target {
  readonly specifier: string | undefined;
  readonly key: string;
}

const targetsByUrl = new Map<string, readonly Target[]>();

/** Lists what a module's top level may change, judging by its assignments and its calls with unused results. */
function changedWhileLoading(url: string): Target[] {
  const path = filePath(url) ?? "";
  const text = /\.[cm]?[jt]s$/.test(path) ? orElse(() => readFileSync(path, "utf8"), "") : "";
  const program = parseWithoutTypes(text, { isTypeScript: /\.[cm]?ts$/.test(path) });
  if (program === undefined) return [];
  return usesIn(program).flatMap((use): Target[] => {
    if (use.kind === "read" || !runsAtOnce(use) || !isDiscarded(use)) return [];
    // As in `require("./registry.js").hooks.push(hook)`.
    if (use.root === "require" && use.cut)
      return usesIn(use.node).flatMap(({ node }) => {
        const call = moduleCall(node);
        return call ? { specifier: resolveSpecifier(call.specifier, url), key: "" } : [];
      });
    const binding = findBinding(use.ancestors, use.root);
    const { specifier } = (binding && importRecord(use.root, binding, url)) ?? {};
    const isGlobal =
      !binding && use.kind === "write" && !/^(?:module|exports|process)$/.test(use.root);
    return specifier || isGlobal ? [{ specifier, key: use.path.at(-1) ?? use.root }] : [];
  });
}
