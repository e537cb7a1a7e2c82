// Chooses the imports of the program that workers repeat: the bare ones, and those of modules that set up what the
// function uses while they load.
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { importRecord, moduleCall } from "../functions/imports.js";
import { type AnyNode, findBinding } from "../inspect/syntax.js";
import { parseWithoutTypes } from "../inspect/untyped-syntax.js";
import { filePath, resolveSpecifier } from "../modules/specifiers.js";
import { neededModules } from "../modules/versions.js";
import type { ImportRecord } from "../values/document.js";
import { isOwnFile } from "./live-code.js";
import type { ProgramFrame } from "./program-statements.js";
import type { Reach } from "./reach.js";
import { isDiscarded, runsAtOnce, usesIn } from "./uses.js";

export interface ProgramImport extends Omit<ImportRecord, "local"> {
  /** Whether the program takes nothing from the module. */
  readonly isBare: boolean;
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
export function setsUpWhileLoading(url: string, reach: Reach, frames: readonly ProgramFrame[]) {
  if (!isOwnFile(url) || reach.files.has(url)) return false;
  const urls = neededModules({ urls: [url], packages: [] }).sources.map(([one]) => one);
  // Importing a module that is running would start the program again.
  if (frames.some((frame) => urls.includes(frame.url))) return false;
  return urls.some(
    (one) =>
      !reach.files.has(one) &&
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

function changedWhileLoading(url: string): Target[] {
  const path = filePath(url) ?? "";
  const text = /\.[cm]?[jt]s$/.test(path) ? orElse(() => readFileSync(path, "utf8"), "") : "";
  const program = parseWithoutTypes(text, { isTypeScript: /\.[cm]?ts$/.test(path) });
  if (program === undefined) return [];
  return usesIn(program).flatMap((use): Target[] => {
    if (use.kind === "read" || !runsAtOnce(use) || !isDiscarded(use)) return [];
    const binding = findBinding(use.ancestors, use.root);
    const { specifier } = (binding && importRecord(use.root, binding, url)) ?? {};
    const isGlobal =
      !binding && use.kind === "write" && !/^(?:module|exports|process)$/.test(use.root);
    return specifier || isGlobal ? [{ specifier, key: use.path.at(-1) ?? use.root }] : [];
  });
}
