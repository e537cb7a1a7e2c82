// `outlinePython` has the map's interpreter reduce modules to their parts, configs and flows, without running them.
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { pythonProcessLimits } from "@acme/calls";
import { getPythonInfo } from "@acme/futures";
import type { CodePart, ModuleConfig, ModuleFlows } from "@acme/protocol";
import { pythonArguments } from "@acme/python";
import { orElse } from "@acme/runtime/values";
import type { MapInFolder } from "../options/compute-options.js";

export interface PythonOutline {
  readonly parts: readonly CodePart[];
  readonly configs: readonly ModuleConfig[];
  readonly flows: ModuleFlows;
}

interface PythonOutlines {
  /** Stands for what the function takes from the modules. */
  readonly root: CodePart;
  /** Null for a module that cannot be compiled. */
  readonly outlines: readonly (PythonOutline | null)[];
}

/**
 * Returns undefined if Python cannot be asked.
 *
 * @param files - the versions of each config file that the modules may parse; by default, the file as it is now
 */
export function outlinePython(
  { fn, options: { python }, cwd }: MapInFolder,
  modules: readonly (readonly [path: string, text: Buffer])[],
  files: readonly (readonly [path: string, versions: readonly Buffer[]])[] | undefined,
): PythonOutlines | undefined {
  const target = getPythonInfo(fn)?.target;
  const source = target?.type === "source" ? target.source : undefined;
  const entry = target?.type === "module" ? `${target.module}.${target.name}` : source?.name;
  const names = source?.pickled ? source.pickled.names : entry?.split(".");
  if (names === undefined || typeof python !== "string") return undefined;
  if (modules.length === 0) return { root: { code: "" }, outlines: [] };
  const input = JSON.stringify({
    names,
    modules: modules.map(([path, text]) => [path, text.toString("base64")]),
    files: files
      ? Object.fromEntries(
          files.map(([path, versions]) => [path, versions.map((one) => one.toString("base64"))]),
        )
      : null,
  });
  return orElse(() => {
    const output = execFileSync(python, pythonArguments("outline"), {
      input,
      cwd: existsSync(cwd) ? cwd : undefined,
      stdio: ["pipe", "pipe", "ignore"],
      timeout: pythonProcessLimits.checkMs,
      maxBuffer: pythonProcessLimits.outlineBytes,
    });
    // A wrapper script may print lines of its own.
    return JSON.parse(/^\{"outlines".*/m.exec(String(output))?.[0] ?? "") as PythonOutlines;
  }, undefined);
}
