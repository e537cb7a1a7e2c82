// The packages and programs whose accesses are not the call's.
import { oneOf } from "@acme/runtime/text";

/** These compile TypeScript, so whatever they read or start is on acme's behalf. */
export const compilers = ["tsx", "esbuild", "get-tsconfig"];

/**
 * Of all packages, only these use the command line for the program. Others look for a flag such as `--no-color`,
 * which changes no result.
 */
export const argumentParsers = oneOf(
  "commander yargs yargs-parser meow cac arg args argparse sade citty cleye clipanion command-line-args",
  "nopt nconf convict rc config docopt zx @oclif",
);

/**
 * uv opens files without the C library only to install packages. As a gap, `uv run` would hide the program that it
 * starts. `observer-library.test.ts` in `@acme/calls` has the near miss.
 */
export const observedPrograms = ["uv"];
