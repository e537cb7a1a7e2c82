// How this copy of acme was installed, by npm or as part of the Python wheel, and what follows from it.
// Only the path of this file tells, so every process knows it, whoever has started it.
import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { shellQuote } from "./text/format.js";
import { orElse } from "./values/index.js";

const ownPath = fileURLToPath(import.meta.url);

/** pip puts the wheel's commands into `bin` of the folder that this captures. */
const belowPrefix = /^(.*)\/lib(?:64)?\/python[^/]*\/(?:site|dist)-packages\/acme_js\//;

/**
 * One of our commands as the user has to type it, for messages that name the next step.
 *
 * @example
 * ```ts
 * commandText("acme"); // "npx @acme/acme" from npm, "acme" from the wheel
 * commandText("acme-worker"); // "/envs/a/bin/acme-worker" if that folder is not on the PATH
 * ```
 */
export function commandText(name: "acme" | "acme-scheduler" | "acme-worker"): string {
  if (!ownPath.includes("/acme_js/node_modules/")) {
    // Outside a project, `npx acme` would download an unrelated package.
    return name === "acme" ? "npx @acme/acme" : `npx ${name}`;
  }
  const prefix = belowPrefix.exec(ownPath)?.[1];
  const script = prefix === undefined ? undefined : realPathOf(join(prefix, "bin", name));
  if (script === undefined) return name;
  const folders = (process.env.PATH ?? "").split(delimiter);
  const found = folders.map((folder) => realPathOf(join(folder, name))).find(Boolean);
  return found === script ? name : shellQuote(script);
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
  const prefix = belowPrefix.exec(ownPath)?.[1];
  if (prefix === undefined) return undefined;
  const has = (name: string) => existsSync(join(prefix, name));
  if (has("pipx_metadata.json") || has("uv-receipt.toml")) return undefined;
  return has("pyvenv.cfg") || has("conda-meta") ? join(prefix, "bin", "python") : undefined;
}

const realPathOf = (path: string) => orElse(() => realpathSync(path), undefined);
