// Finds and reads configuration files by Dask's rules: locations are searched in a fixed order, missing ones are
// skipped, and the YAML and JSON files of a folder are read in order of name. Each value keeps its file and line
// for error messages. `configLocations` lists the locations, and `readLocation` reads one. The rest of the file,
// from `parseConfigText` on, converts YAML to a settings tree.

import { readdirSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { extname, join } from "node:path";
import { orElse } from "@acme/runtime/values";
import type { Document, LineCounter, Node, Tags, YAMLMap } from "yaml";
import { ConfigError, type Origin } from "./errors.js";
import { configLimits } from "./limits.js";
import { canonicalName, describeKind, mergeInto, type Tree } from "./settings-tree.js";
import { readTextFile, type TextFile } from "./text-file.js";

const require = createRequire(import.meta.url);
let yamlModule: typeof import("yaml") | undefined;

/** Loads the YAML parser on demand. It is slow to load, and most machines have no configuration files. */
function yaml(): typeof import("yaml") {
  yamlModule ??= require("yaml") as typeof import("yaml");
  return yamlModule;
}

/** A file or a folder of files that may hold settings. */
interface ConfigLocation {
  path: string;
  /** Whether it is an error if the path is missing or unreadable. Otherwise it is skipped, as in Dask. */
  required: boolean;
}

/**
 * Returns the locations to search for settings, lowest precedence first: Dask's, and then acme's.
 *
 * @param env - `DASK_CONFIG`, `ACME_CONFIG`, `DASK_ROOT_CONFIG` and `ACME_ROOT_CONFIG` specify locations
 */
export function configLocations(
  env: Readonly<Record<string, string | undefined>>,
  homeDir: string,
): ConfigLocation[] {
  const locations = ["dask", "acme"].flatMap((system): ConfigLocation[] => {
    const prefix = system.toUpperCase();
    const configuredPath = env[`${prefix}_CONFIG`];
    return [
      { path: env[`${prefix}_ROOT_CONFIG`] || `/etc/${system}`, required: false },
      // HPC sites often put their configuration into the Python environment that they provide.
      ...[env.CONDA_PREFIX, env.VIRTUAL_ENV].flatMap((folder) =>
        folder ? [{ path: join(folder, "etc", system), required: false }] : [],
      ),
      { path: join(homeDir, ".config", system), required: false },
      // A missing ACME_CONFIG path is an error. A missing DASK_CONFIG path is not, because Dask may create
      // it later.
      ...(configuredPath ? [{ path: configuredPath, required: system === "acme" }] : []),
    ];
  });
  // If a path is listed twice, keep its last occurrence.
  return locations.filter(
    ({ path }, index) => !locations.some((other, at) => at > index && other.path === path),
  );
}

/** Reads all files of one location. Files whose names sort later take precedence. */
export function readLocation(location: ConfigLocation): Tree {
  const tree: Tree = new Map();
  for (const file of listFiles(location)) {
    const textFile = readText(file, location.required);
    if (textFile !== undefined)
      mergeInto(tree, parseConfigText(textFile.text, file, textFile.doubt));
  }
  return tree;
}

function listFiles({ path, required }: ConfigLocation): string[] {
  try {
    // Most locations do not exist, and exceptions are slow.
    const stats = statSync(path, { throwIfNoEntry: required });
    if (stats === undefined) return [];
    if (!stats.isDirectory()) return [path];
    return readdirSync(path)
      .filter((name) => [".yaml", ".yml", ".json"].includes(extname(name).toLowerCase()))
      .sort()
      .map((name) => join(path, name));
  } catch (cause) {
    if (!required) return [];
    throw unreadableError(path, cause);
  }
}

function readText(file: string, required: boolean): TextFile | undefined {
  try {
    return readTextFile(file);
  } catch (cause) {
    if (cause instanceof ConfigError) throw cause;
    if (!required) return undefined;
    throw unreadableError(file, cause);
  }
}

function unreadableError(file: string, cause: unknown): ConfigError {
  return new ConfigError("the configuration cannot be read; correct or unset ACME_CONFIG", {
    code: "CONFIG_UNREADABLE",
    file,
    cause,
  });
}

interface Source {
  readonly document: Document;
  readonly lines: LineCounter;
  readonly file: string;
  /** A warning if the encoding was guessed, in which case non-ASCII characters may be wrong. */
  readonly encodingWarning: string | undefined;
  /** The current nesting depth, used to detect an alias that refers to its own ancestor. */
  depth: number;
}

/**
 * Parses the settings in a YAML or JSON text, which may be empty.
 *
 * @param doubt - set if the encoding was guessed. Non-ASCII characters are then allowed only in comments.
 */
export function parseConfigText(text: string, file: string, doubt?: string): Tree {
  // Skip files that contain only comments, which Dask leaves in users' home folders. Loading the parser for
  // them would add 60 ms to every start.
  if (!/^[^\S\n]*[^\s#]/m.test(text)) return new Map();
  const lines = new (yaml().LineCounter)();
  const document = yaml().parseDocument(text.replaceAll(/\r\n?/g, "\n"), {
    // Dask reads YAML 1.1, where `on` and `yes` are true and `12:00` is 720. We disable its dates and
    // longer clock times, because `walltime: 10:00:00` must reach the batch system as a string.
    version: "1.1",
    customTags: (tags) => tags.flatMap(adjustTag),
    // Allow duplicate keys: as in Dask, the last one wins. The parser's check would also report `y` and
    // `on` as duplicates, since both mean true.
    uniqueKeys: false,
    lineCounter: lines,
    prettyErrors: false,
  });
  const [error] = document.errors;
  if (error !== undefined)
    throw syntaxError(error, { file, line: lines.linePos(error.pos[0]).line });
  const source = { document, lines, file, encodingWarning: doubt, depth: 0 };
  const { contents } = document;
  if (contents === null || (yaml().isScalar(contents) && contents.value === null)) return new Map();
  if (yaml().isMap(contents)) return readMap(contents, source);
  throw new ConfigError(
    `the top level of a configuration file must hold names and values, not ${describeKind(
      contents.toJS(document),
    )}`,
    { code: "CONFIG_NOT_A_MAP", ...nodeOrigin(contents, source) },
  );
}

/** Removes YAML 1.1's rules for dates and clock times, except the one that reads `12:00` as an integer. */
function adjustTag(tag: Tags[number]): Tags {
  if (typeof tag === "string") return tag === "timestamp" || tag.endsWith("Time") ? [] : [tag];
  if (tag.tag.endsWith(":timestamp")) return [];
  if (tag.format !== "TIME") return [tag];
  return tag.tag.endsWith(":int")
    ? [{ ...tag, test: /^[-+]?[1-9]\d*:[0-5]?\d$/ } as typeof tag]
    : [];
}

function syntaxError(cause: Error, origin: Origin): ConfigError {
  return new ConfigError(`this is not valid YAML or JSON: ${cause.message}`, {
    code: "CONFIG_SYNTAX",
    ...origin,
    cause,
  });
}

function nodeOrigin(node: Node, { lines, file }: Source): Origin {
  const offset = node.range?.[0];
  return offset === undefined ? { file } : { file, line: lines.linePos(offset).line };
}

function readMap(map: YAMLMap, source: Source): Tree {
  source.depth += 1;
  if (source.depth > configLimits.depth) {
    const message = `settings are nested more than ${configLimits.depth} levels deep`;
    throw syntaxError(new Error(message), nodeOrigin(map, source));
  }
  const tree: Tree = new Map();
  for (const { key, value } of map.items) {
    if (!yaml().isScalar(key)) continue;
    const node = yaml().isNode(value) ? resolveAlias(value, source) : undefined;
    if (key.source === "<<") {
      for (const base of readMergeBases(node, source)) mergeInto(tree, withoutExisting(base, tree));
      continue;
    }
    // The name as written: YAML 1.1 would turn a setting named `y` into `true`.
    const name = canonicalName(tree, key.source ?? String(key.value));
    if (yaml().isMap(node)) tree.set(name, readMap(node, source));
    else {
      const value = readLeaf(node, source);
      const origin = nodeOrigin(key, source);
      rejectGuessedEncoding([name, value], origin, source);
      tree.set(name, { value, origin });
    }
  }
  source.depth -= 1;
  return tree;
}

/** Rejects non-ASCII settings if the encoding was guessed. A garbled path or account would fail much later. */
function rejectGuessedEncoding(
  setting: unknown,
  origin: Origin,
  { encodingWarning }: Source,
): void {
  if (encodingWarning === undefined || !/[^\0-\x7f]/.test(JSON.stringify(setting))) return;
  const message = "this setting has characters that are not UTF-8: save the file as UTF-8";
  throw new ConfigError(message, { code: "TEXT_ENCODING", ...origin });
}

function resolveAlias(node: Node, source: Source): Node {
  if (!yaml().isAlias(node)) return node;
  const target = node.resolve(source.document);
  if (target !== undefined) return target;
  throw syntaxError(new Error(`nothing is anchored as &${node.source}`), nodeOrigin(node, source));
}

/** Reads the maps that YAML's merge key `<<` names. */
function readMergeBases(node: Node | undefined, source: Source): Tree[] {
  const nodes = yaml().isSeq(node)
    ? node.items.filter(yaml().isNode)
    : node === undefined
      ? []
      : [node];
  return nodes
    .map((item) => resolveAlias(item, source))
    .filter((item) => yaml().isMap(item))
    .map((item) => readMap(item, source));
}

function withoutExisting(base: Tree, tree: Tree): Tree {
  return new Map([...base].filter(([name]) => !tree.has(canonicalName(tree, name))));
}

function readLeaf(node: Node | undefined, source: Source): unknown {
  if (node === undefined) return null;
  try {
    return node.toJS(source.document);
  } catch (cause) {
    throw syntaxError(cause as Error, nodeOrigin(node, source));
  }
}

/**
 * Returns the user's home folder, or a nonexistent path if there is none.
 *
 * @example
 * ```ts
 * join(homeFolder(), ".acme");
 * ```
 */
export function homeFolder(): string {
  return orElse(() => homedir(), "/nonexistent");
}
