// Finds the shortest command line that starts this installation of acme: by name, through npx, or by path.
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { shellQuote } from "./text/format.js";
import { orElse } from "./values/index.js";

const packageOf = { acme: "acme", "acme-scheduler": "scheduler", "acme-worker": "worker" } as const;

export type CommandName = keyof typeof packageOf;

/** The environment of the process that prints the command. */
export interface CommandContext {
  /** The path of any acme file that the process has loaded. */
  readonly ownPath: string;
  /** The script that Node was started with. */
  readonly program: string | undefined;
  readonly node: string;
  readonly searchPath: string;
  /** Where the command will be typed; undefined if that is not known. */
  readonly folder: string | undefined;
}

/** Returns the wheel's installation prefix, whose `bin` folder has the commands. Undefined outside a wheel. */
export const wheelPrefixOf = (ownPath: string): string | undefined =>
  /^(.*)\/lib(?:64)?\/python[^/]*\/(?:site|dist)-packages\/acme_js\//.exec(ownPath)?.[1];

export function commandFor(name: CommandName, context: CommandContext): string {
  const onPath = findOnPath(name, context.searchPath);
  const prefix = wheelPrefixOf(context.ownPath);
  const ofWheel = prefix && realPathOf(join(prefix, "bin", name));
  if (ofWheel) return onPath && realPathOf(onPath) === ofWheel ? name : shellQuote(ofWheel);

  const script = findScript(name, context);
  // If this installation's script cannot be located, accept the script of any installation.
  const isThisInstallation = (command: string) => {
    const started = scriptOf(command);
    return script === undefined ? basename(started ?? "") === `${name}.js` : started === script;
  };
  if (onPath !== undefined && isThisInstallation(onPath)) return name;
  const modules = context.folder && projectModules(context.folder);
  if (
    modules &&
    existsSync(join(modules, "@acme/acme")) &&
    isThisInstallation(join(modules, ".bin", name))
  ) {
    // Pasted in another folder, `npx acme` would download an unrelated package.
    return name === "acme" ? "npx @acme/acme" : `npx --no-install ${name}`;
  }
  if (script === undefined) return name;
  const node = findOnPath("node", context.searchPath);
  const isSameNode = node !== undefined && realPathOf(node) === realPathOf(context.node);
  return `${isSameNode ? "node" : shellQuote(context.node)} ${shellQuote(script)}`;
}

/** Searches the PATH without `node_modules/.bin`, which npx and package scripts add but the user's shell lacks. */
function findOnPath(name: string, searchPath: string): string | undefined {
  return searchPath
    .split(delimiter)
    .filter((folder) => folder !== "" && !/\/node_modules\/\.bin\/?$/.test(folder))
    .map((folder) => join(folder, name))
    .find((path) => orElse(() => statSync(path).isFile(), false));
}

/**
 * Looks for the script in sibling packages. It also tries from the main script, because pnpm puts a package
 * only beside its dependents.
 */
function findScript(name: CommandName, { ownPath, program }: CommandContext): string | undefined {
  const started = program && realPathOf(program);
  const anchors = [ownPath, ...(started && isOurScript(started) ? [started] : [])];
  return anchors
    .map((path) => /^(.*)\/[^/]+\/(?:dist|src|bin)\//.exec(path)?.[1])
    .map((packages) => packages && realPathOf(join(packages, packageOf[name], "bin", `${name}.js`)))
    .find(Boolean);
}

const isOurScript = (path: string): boolean => /\/bin\/acme(?:-\w+)?\.js$/.test(path);

/** Larger files are not read: a pnpm shim is short, but an unrelated program of the same name may be large. */
const shimBytes = 64 * 1024;

/** Returns the script behind a command, which is a symlink with npm and a shell shim with pnpm. */
function scriptOf(command: string): string | undefined {
  const file = realPathOf(command);
  if (file === undefined || isOurScript(file)) return file;
  const text = orElse(
    () => (statSync(file).size > shimBytes ? "" : readFileSync(file, "utf8")),
    "",
  );
  const relative = /"\$basedir\/([^"]+\.js)"/.exec(text)?.[1];
  return relative && realPathOf(join(dirname(command), relative));
}

/** Like npx, takes the nearest folder with `package.json` or `node_modules` for the project. */
function projectModules(folder: string): string | undefined {
  const modules = join(folder, "node_modules");
  if (existsSync(modules) || existsSync(join(folder, "package.json"))) return modules;
  return dirname(folder) === folder ? undefined : projectModules(dirname(folder));
}

const realPathOf = (path: string) => orElse(() => realpathSync(path), undefined);
