// Enables TypeScript imports in this thread, using Node's own support if possible and tsx otherwise. If a
// sender uses tsx, it is used here from the start.
//
// modules.ts calls `registerTsxForSenders` and `ensureTypeScript` before an import. If the import still fails and
// `needsTypeScript` says so, it calls `registerTsx` and tries again.
import { tsxIn } from "@acme/runtime/text";
import { importFrom, importUrl, stripQuery } from "../modules/native-import.js";
import { FunctionShipError } from "../ship-error.js";

interface Registrar {
  register(): unknown;
}

let tsxRegistration: Promise<boolean> | undefined;
let isTsxActive = false;
let sendersUseTsx = false;

const nodeOptions = process.env.NODE_OPTIONS?.split(/\s+/) ?? [];
const wasStartedWithTsx = tsxIn([...process.execArgv, ...nodeOptions]) !== "absent";

/** Whether this thread loads modules with tsx, in which case the workers that run its calls must too. */
export const usesTsx = (): boolean => wasStartedWithTsx || isTsxActive;

/** Records that a call has arrived from a thread that uses tsx. */
export function recordTsxSender(): void {
  sendersUseTsx = true;
}

/** Whether a sender uses tsx, but this thread has yet to register it. */
export const needsTsxForSenders = (): boolean => sendersUseTsx && !isTsxActive;

/**
 * Registers tsx if senders use it. Trying without tsx first would not work, because Node caches failed
 * modules, such as a module that imports a type without `import type`.
 */
export async function registerTsxForSenders(userUrl: string): Promise<void> {
  if (!needsTsxForSenders()) return;
  if (wasStartedWithTsx && (await probeForTsx())) isTsxActive = true;
  else await registerTsx(userUrl);
}

/** Detects tsx by importing without an extension. Before Node 22, the tsx option has no effect in threads. */
const probeForTsx = (): Promise<boolean> =>
  importUrl(import.meta.url.replace(/\.js$/, "")).then(
    () => true,
    () => false,
  );

/** True for files that only a TypeScript loader can import. */
export function isTypeScript(url: string): boolean {
  return /\.[cm]?tsx?$/.test(stripQuery(url));
}

/** True when this process can already import TypeScript of some kind. */
export function hasTypeScript(): boolean {
  const features = process.features as { readonly typescript?: unknown };
  return isTsxActive || Boolean(features.typescript);
}

/** Registers tsx if TypeScript is not yet importable. If tsx is missing, the import will report that. */
export async function ensureTypeScript(userUrl: string): Promise<void> {
  if (!hasTypeScript()) await registerTsx(userUrl);
}

/**
 * Registers tsx for both module systems, because registering only one breaks the other. Resolves to false
 * if tsx is not installed.
 */
export function registerTsx(userUrl: string): Promise<boolean> {
  tsxRegistration ??= tryRegister(userUrl).then((isRegistered) => {
    isTsxActive = isRegistered;
    // Allow a retry, because tsx may be resolvable from another module.
    if (!isRegistered) tsxRegistration = undefined;
    return isRegistered;
  });
  return tsxRegistration;
}

async function tryRegister(userUrl: string): Promise<boolean> {
  for (const baseUrl of [userUrl, import.meta.url]) {
    try {
      const esm = (await importFrom(baseUrl, "tsx/esm/api")) as unknown as Registrar;
      const cjs = (await importFrom(baseUrl, "tsx/cjs/api")) as unknown as Registrar;
      esm.register();
      cjs.register();
      return true;
    } catch (error) {
      if ((error as { code?: unknown }).code !== "ERR_MODULE_NOT_FOUND") throw error;
    }
  }
  return false;
}

/** True for failures that a TypeScript loader would have avoided. */
export function needsTypeScript(error: unknown): boolean {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: unknown };
  if (code === "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX") return true;
  if (code === "ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING") return true;
  return code === "ERR_UNKNOWN_FILE_EXTENSION" && /"?\.[cm]?tsx?"?/.test(String(message));
}

/** The error that names the remedy when TypeScript cannot be loaded. */
export function noTypeScriptError(url: string, cause: unknown): FunctionShipError {
  const code = (cause as { code?: unknown } | undefined)?.code;
  const reason =
    code === "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX"
      ? "it uses syntax that cannot be stripped, such as enum or namespace"
      : `node ${process.versions.node} cannot import it by itself`;
  return new FunctionShipError("TYPESCRIPT_SUPPORT", {
    what: `the TypeScript module ${url} cannot be loaded: ${reason}`,
    hint: "install tsx where the worker runs (npm install tsx), or ship compiled JavaScript",
    cause,
  });
}
