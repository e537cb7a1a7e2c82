// How this copy of acme was installed, by npm or as part of the Python wheel, and what follows from it.
// Only the path of this file tells, so every process knows it, whoever has started it.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type CommandName, commandFor, wheelPrefixOf } from "./command-form.js";
import { orElse } from "./values/index.js";

const ownPath = fileURLToPath(import.meta.url);

// Taken now, because `acme resume` changes to the directory of its run. A deleted directory has no path.
let startFolder = orElse(() => process.cwd(), undefined);

/** The folder in which the user started this process; undefined if its messages are read elsewhere. */
export const typedFolder = (): string | undefined => startFolder;

/** For a process that writes only to a log: its messages then give commands that work in any folder. */
export function forgetTypedFolder(): void {
  startFolder = undefined;
}

/**
 * One of our commands as the user has to type it, for messages that name the next step.
 *
 * @param options - `anywhere`: it must also work outside the folder in which this process was started
 * @example
 * ```ts
 * commandText("acme"); // "acme" if that is on the PATH, "npx @acme/acme" in an npm project
 * commandText("acme-worker"); // "/envs/a/bin/acme-worker" if that folder is not on the PATH
 * ```
 */
export function commandText(name: CommandName, { anywhere = false } = {}): string {
  return commandFor(name, {
    ownPath,
    program: process.argv[1],
    node: process.execPath,
    searchPath: process.env.PATH ?? "",
    folder: anywhere ? undefined : startFolder,
  });
}

/**
 * The interpreter of the virtual or conda environment into which the wheel was installed. Undefined for
 * other installations, and for those by pipx or `uv tool`, which hold none of the user's packages.
 *
 * @example
 * ```ts
 * const python = wheelInterpreter() ?? "python3";
 * ```
 */
export function wheelInterpreter(): string | undefined {
  const prefix = wheelPrefixOf(ownPath);
  if (prefix === undefined) return undefined;
  const has = (name: string) => existsSync(join(prefix, name));
  if (has("pipx_metadata.json") || has("uv-receipt.toml")) return undefined;
  return has("pyvenv.cfg") || has("conda-meta") ? join(prefix, "bin", "python") : undefined;
}
