// Parses the command line of `acme sbatch`, on which acme's options and sbatch's are mixed. `splitArguments`
// separates and validates them, and reads the script that follows them.
import type { DetachOptions } from "@acme/map";
import { commandText } from "@acme/runtime";
import { MapUsageError } from "../errors.js";
import { type Directives, isKnownDirective, parseOption } from "./directives.js";
import { rejectUnsupportedDirectives } from "./resources.js";
import { createOptionParser } from "./sbatch-options.js";
import { readSubmission } from "./submission.js";

/** The flags that the command reads itself. The others reach the map through the option table. */
export interface SbatchFlags
  extends Pick<DetachOptions, "outputDir" | "local" | "maxWalltime" | "needs" | "makes"> {
  readonly wait?: boolean;
  readonly only?: boolean;
  readonly dryRun?: boolean;
  readonly jobPerCall?: boolean;
  readonly update?: boolean;
  readonly acceptNewCode?: boolean;
  readonly acceptChanges?: boolean;
  readonly redo?: readonly number[] | "doubtful";
  readonly then?: string;
}

/**
 * Separates our options from sbatch's, up to the name of the script.
 *
 * @param bytes - the script as it was when the command was typed, if that was earlier
 */
export function splitArguments(argv: readonly string[], bytes?: Buffer) {
  const parser = createOptionParser().name("acme sbatch");
  const words = [...argv];
  const acmeArgs: string[] = [];
  const cliDirectives: Directives = new Map();
  while (words[0]?.startsWith("-") && words[0] !== "--") {
    const [flag, value] = words[0].split("=");
    if (flag === "-h" || flag === "--help") parser.help();
    const option = parser.options.find(({ long }) => long === flag);
    if (option) acmeArgs.push(...words.splice(0, option.required && value === undefined ? 2 : 1));
    else parseOption(words, cliDirectives);
  }
  const flags = parser.parse(acmeArgs, { from: "user" }).opts<SbatchFlags>();
  rejectUnsupportedDirectives(cliDirectives);
  // A misspelt `--dry-run` or `--local` must not submit anything.
  const [unknownOption] =
    [...cliDirectives].find(
      ([name, value]) => !isKnownDirective(name) && (value === "" || flags.local || flags.dryRun),
    ) ?? [];
  if (unknownOption !== undefined) {
    throw new MapUsageError(
      `--${unknownOption} is not an option of sbatch or acme sbatch: see --help, ` +
        "or put your site's own options into #SBATCH lines",
    );
  }
  const [path, ...args] = words[0] === "--" ? words.slice(1) : words;
  if (path === undefined)
    throw new MapUsageError(`name the script, as in ${commandText("acme")} sbatch job.sh`);
  const submission = readSubmission(path, args, cliDirectives, bytes);
  if (submission.directives.has("parsable")) checkParsable(flags, submission.directives);
  return { flags, submission };
}

function checkParsable({ local }: SbatchFlags, directives: Directives): void {
  if (local)
    throw new MapUsageError(
      "--parsable cannot be used with --local, which submits no job: use --wait",
    );
  if (/,|^all$/.test(directives.get("clusters") ?? "")) {
    throw new MapUsageError(
      "--parsable needs a single cluster, on which its job can wait for the others",
    );
  }
}
