// Starts the `acme` command from one cached script with the bundles of all packages (see scripts/join-modules.mjs).
// That is several times quicker than finding, reading and compiling each of them.
//
// A package must exist once per process. So before any other code is loaded that may import one of ours, `serialize`
// calls `share`, after which Node's loaders hand out the modules of this script.
import Module, { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { JoinedModules } from "@acme/serialize";
import { compileCached } from "./code-cache.js";

type Exports = Record<string, unknown>;

type Body = (
  module: { exports: Exports },
  require: (specifier: string) => unknown,
  importMeta: { readonly url: string; resolve(specifier: string): string },
) => void;

interface JoinedModule {
  /** The keys of the modules that it imports, by their specifiers. */
  readonly imports: Readonly<Record<string, string>>;
  /** Its exports, separated by commas. */
  readonly names: string;
  readonly run: Body;
}

interface JoinedScript {
  /** Each follows the package from which it is resolved. */
  readonly packages: Record<string, { readonly version: string; readonly dependent?: string }>;
  /** By `<package>/<file>`. */
  readonly modules: Record<string, JoinedModule>;
  readonly libraries: Record<string, Body>;
}

const ownPath = fileURLToPath(import.meta.url);
const script: JoinedScript = compileCached(join(dirname(ownPath), "joined.js")).runInThisContext();
const manifests = new Map<string, string>();
const loaded = new Map<string, { exports: Exports }>();

/** Finds the packages. Returns false if one was installed in another version than the script has. */
function findPackages(): boolean {
  return Object.entries(script.packages).every(([name, { version, dependent = "" }]) => {
    const require = createRequire(manifests.get(dependent) ?? ownPath);
    const manifest = require.resolve(`@acme/${name}/package.json`);
    manifests.set(name, manifest);
    return require(manifest).version === version;
  });
}

const pathOf = (key: string): string =>
  join(manifests.get(dirname(key)) as string, "../dist/bundle", basename(key));

const urlOf = (key: string): string => pathToFileURL(pathOf(key)).href;

/** Evaluates a module once. @param key - of the module from whose file it imports */
function evaluate(id: string, body: Body, key: string): Exports {
  const known = loaded.get(id);
  if (known !== undefined) return known.exports;
  const module = { exports: {} };
  const resolve = (specifier: string) =>
    pathToFileURL(createRequire(pathOf(key)).resolve(specifier)).href;
  body(module, (specifier) => importInto(key, specifier), { url: urlOf(key), resolve });
  loaded.set(id, module);
  return module.exports;
}

const load = (key: string): Exports =>
  evaluate(key, (script.modules[key] as JoinedModule).run, key);

function importInto(key: string, specifier: string): unknown {
  if (specifier.startsWith("node:")) return process.getBuiltinModule(specifier);
  const imported = script.modules[key]?.imports[specifier];
  if (imported !== undefined) return load(imported);
  const [name = ""] = specifier.split("/");
  const library = script.libraries[name];
  if (library === undefined) return createRequire(pathOf(key))(specifier);
  return { __esModule: true, ...(evaluate(name, library, key)[specifier] as Exports) };
}

function find(url: string): Exports | undefined {
  const key = Object.keys(script.modules).find(
    (one) => url.endsWith(`/${basename(one)}`) && url === urlOf(one),
  );
  return key === undefined ? undefined : load(key);
}

let isShared = false;

function share(): void {
  if (isShared) return;
  isShared = true;
  const { cache } = createRequire(ownPath);
  for (const key of Object.keys(script.modules)) {
    const module = Object.assign(new Module(pathOf(key)), { filename: pathOf(key), loaded: true });
    cache[pathOf(key)] = Object.defineProperty(module, "exports", { get: () => load(key) });
  }
  const data = new Map(Object.entries(script.modules).map(([key, one]) => [urlOf(key), one.names]));
  Module.register(new URL("./joined-hooks.js", import.meta.url), { data });
}

if (findPackages()) {
  const joined: JoinedModules = { find, share };
  Object.defineProperty(globalThis, Symbol.for("acme.joinedModules"), { value: joined });
  await load("acme/cli.program.js").finished;
} else await import(new URL("./cli.js", import.meta.url).href);
