// Detects whether acme was installed by npm or in the Python wheel, to find its commands and interpreter.
// Detection uses this file's path, so it works however the process was started.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type CommandName, commandFor, findWheelPrefix } from "./command-form.js";
import { orElse } from "./values/index.js";

const modulePath = fileURLToPath(import.meta.url);

// Read at load time, because `acme resume` changes directory. `cwd()` throws if the directory was deleted.
let startFolder = orElse(() => process.cwd(), undefined);

/** The folder in which the user started this process; undefined if its messages are read elsewhere. */
export const typedFolder = (): string | undefined => startFolder;

/**
 * Sets the folder that paths in messages are relative to. A process that writes only to a log passes
 * undefined, so that its messages suggest commands that work anywhere.
 */
export function setTypedFolder(folder: string | undefined): void {
  startFolder = folder;
}

/**
 * Returns an acme command as the user must type it, for use in messages.
 *
 * @param options - set `anywhere` if the command must also work outside this process's starting folder
 * @example
 * ```ts
 * commandText("acme"); // "acme" if that is on the PATH, "npx @acme/acme" in an npm project
 * commandText("acme-worker"); // "/envs/a/bin/acme-worker" if that folder is not on the PATH
 * ```
 */
export function commandText(name: CommandName, { anywhere = false } = {}): string {
  return commandFor(name, {
    ownPath: modulePath,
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
  const prefix = findWheelPrefix(modulePath);
  if (prefix === undefined) return undefined;
  const has = (name: string) => existsSync(join(prefix, name));
  if (has("pipx_metadata.json") || has("uv-receipt.toml")) return undefined;
  return has("pyvenv.cfg") || has("conda-meta") ? join(prefix, "bin", "python") : undefined;
}
