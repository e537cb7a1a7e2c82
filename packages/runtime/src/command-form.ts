// Finds the shortest command line that starts this installation of acme: by name, through npx, or by path.
//
// Messages suggest commands for the user to paste, and a bare `acme` may not be on the PATH. The entry point is
// `commandFor`; installation.ts calls it with the facts of this process.
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { shellQuote } from "./text/format.js";
import { orElse } from "./values/index.js";

const packageByCommand = {
  acme: "acme",
  "acme-scheduler": "scheduler",
  "acme-worker": "worker",
} as const;

export type CommandName = keyof typeof packageByCommand;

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
export const findWheelPrefix = (ownPath: string): string | undefined =>
  /^(.*)\/lib(?:64)?\/python[^/]*\/(?:site|dist)-packages\/acme_js\//.exec(ownPath)?.[1];

/** Returns the first form that works: the bare name, the wheel's path, `npx`, or `node` with the script's path. */
export function commandFor(name: CommandName, context: CommandContext): string {
  const pathCommand = findOnPath(name, context.searchPath);
  const prefix = findWheelPrefix(context.ownPath);
  const wheelCommand = prefix && tryRealPath(join(prefix, "bin", name));
  if (wheelCommand)
    return pathCommand && tryRealPath(pathCommand) === wheelCommand
      ? name
      : shellQuote(wheelCommand);

  const script = findScript(name, context);
  // If this installation's script cannot be located, accept the script of any installation.
  const isThisInstallation = (command: string) => {
    const commandScript = resolveScript(command);
    return script === undefined
      ? basename(commandScript ?? "") === `${name}.js`
      : commandScript === script;
  };
  if (pathCommand !== undefined && isThisInstallation(pathCommand)) return name;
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
  const isSameNode = node !== undefined && tryRealPath(node) === tryRealPath(context.node);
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
  const mainScript = program && tryRealPath(program);
  const anchors = [ownPath, ...(mainScript && isOurScript(mainScript) ? [mainScript] : [])];
  return anchors
    .map((path) => /^(.*)\/[^/]+\/(?:dist|src|bin)\//.exec(path)?.[1])
    .map(
      (packages) =>
        packages && tryRealPath(join(packages, packageByCommand[name], "bin", `${name}.js`)),
    )
    .find(Boolean);
}

const isOurScript = (path: string): boolean => /\/bin\/acme(?:-\w+)?\.js$/.test(path);

/** Larger files are not read: a pnpm shim is short, but an unrelated program of the same name may be large. */
const shimBytes = 64 * 1024;

/** Returns the script behind a command, which is a symlink with npm and a shell shim with pnpm. */
function resolveScript(command: string): string | undefined {
  const file = tryRealPath(command);
  if (file === undefined || isOurScript(file)) return file;
  const text = orElse(
    () => (statSync(file).size > shimBytes ? "" : readFileSync(file, "utf8")),
    "",
  );
  const relative = /"\$basedir\/([^"]+\.js)"/.exec(text)?.[1];
  return relative && tryRealPath(join(dirname(command), relative));
}

/** Like npx, takes the nearest folder with `package.json` or `node_modules` for the project. */
function projectModules(folder: string): string | undefined {
  const modules = join(folder, "node_modules");
  if (existsSync(modules) || existsSync(join(folder, "package.json"))) return modules;
  return dirname(folder) === folder ? undefined : projectModules(dirname(folder));
}

const tryRealPath = (path: string) => orElse(() => realpathSync(path), undefined);
