// Collects the provenance of a run for its HTML report. `readRunOrigin` returns its commands, code hash, versions
// and seed, and `readRequestedLimits` the time and memory that it requested. Reports get shared, so only selected
// fields are included, and never source code or the values of variables.

import { relative } from "node:path";
import { firstOf } from "@acme/changes";
import { parseBytes, parseDurationMs } from "@acme/config";
import type { RequestedLimit, ResultsPage } from "@acme/protocol/dashboard";
import {
  FileRecord,
  publicCommand,
  readObservations,
  type SessionStart,
  type StoredRun,
  sessionsIn,
} from "@acme/runs";
import { shellQuote, shortenEnd } from "@acme/runtime/text";
import { definedOnly, orElse } from "@acme/runtime/values";
import { isParsedFile } from "../dependencies/configs.js";
import { taskResources } from "../options/cluster-options.js";
import { ignoredOptionNames } from "../options/cluster-origins.js";
import { earlierOptions } from "../options/earlier-options.js";
import { storedRequests } from "../stored/stored-requests.js";
import { reportLimits } from "./limits.js";

/** Returns what made the run, and whether JavaScript is among its source files. */
export async function readRunOrigin(storedRun: StoredRun) {
  const { run, paths } = storedRun;
  const sessions = (await sessionsIn(paths.provenance)) as Partial<SessionStart>[];
  const { folder = "", git, user, host } = sessions.at(-1) ?? {};
  const cwd = run.place?.cwd ?? folder;
  const [record, { observations }] = await Promise.all([
    FileRecord.read(storedRun, cwd),
    readObservations(paths, () => undefined, 0),
  ]);
  const sources = (record.watched?.sources ?? []).map(([path]) => path);
  const files = [run.pythonFile ?? [], ...sources.filter((path) => !isParsedFile(path))];
  const software = [...observations.common.values()].flat().filter(([kind]) => kind === "software");
  const versions = [
    ...sessions.flatMap((one) => [`acme ${one.versions?.acme}`, `Node ${one.versions?.node}`]),
    ...observations.versions,
    // Programs and environment modules have only a hash.
    ...software.map(([, , state]) => `${state}`).filter((state) => /^[^#]/.test(state)),
  ];
  const commands = sessions.map(({ command = [] }) => commandLine(command.map(String)));
  const shownFiles = distinct(files.flat().map((path) => relative(cwd, path)));
  const details: [string, string | undefined][] = [
    ["Command", distinct(commands).slice(-reportLimits.starts).join("\n")],
    ["Working directory", folder],
    ["Started", run.created.replace("T", " ").replace(/\.\d+Z$/, " UTC")],
    ["By", user && `${user} on ${host}`],
    ["Function", run.function],
    ["Source files", firstOf(shownFiles, ", ", reportLimits.sourceFiles)],
    ["Code hash", run.code.at(-1)?.sha256],
    ["Git commit", git && `${git.commit}${git.modified ? ", with uncommitted changes" : ""}`],
    ["Versions", distinct(versions).join(", ")],
    ["Seed", String(run.seed ?? 0)],
  ];
  return {
    origin: details.flatMap(([name, text]) => (text ? [[name, text] as const] : [])),
    hasJavaScript: shownFiles.some((path) => /\.[cm]?[jt]sx?$/.test(path)),
  };
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];

/** The command as it was typed, without the values of environment variables. */
export function commandLine([node = "", script = "", ...args]: readonly string[]): string {
  const isAcmeCommand = /(?:^|\/)acme(?:\.js)?$/.test(script);
  if (isAcmeCommand && args[0] === "serve") return "acme_js, from Python";
  // A stored command line may still have the private values.
  const words = publicCommand(args).map((word) => shortenEnd(word, reportLimits.errorChars));
  const program = isAcmeCommand ? ["acme"] : [node.replace(/.*\//, ""), script];
  return [...program, ...words].filter(Boolean).map(shellQuote).join(" ");
}

/**
 * Returns the time and memory that the latest session requested, unless it ignored them.
 *
 * @param rows - the positions of the calls in the report
 */
export async function readRequestedLimits(
  storedRun: StoredRun,
  rows: readonly number[],
): Promise<ResultsPage["requests"]> {
  const options = await earlierOptions(storedRun.paths);
  const requests = orElse(() => storedRequests(storedRun), undefined);
  const valuesForRows = (values: readonly number[] | undefined, unit = 1) =>
    values && rows.map((row) => (values[row] ?? 0) / unit);
  const { cluster } = ((await sessionsIn(storedRun.paths.provenance)).at(-1) ?? {}) as {
    cluster?: string;
  };
  const ignored = ignoredOptionNames(cluster, options.allocation === true);
  const { timeLimitMs } = options;
  const walltime = ignored.includes("walltime") ? undefined : options.walltime;
  const memPerWorker = ignored.includes("memPerWorker") ? undefined : options.memPerWorker;
  const firstRequested = (
    ...candidates: [string, RequestedLimit["amount"] | undefined][]
  ): RequestedLimit | undefined =>
    candidates.flatMap(([what, amount]) => (amount ? { what, amount } : []))[0];
  return definedOnly({
    seconds: firstRequested(
      [
        "time limit",
        valuesForRows(requests?.timeLimitMs?.values, 1_000) ?? (timeLimitMs ?? 0) / 1_000,
      ],
      ["walltime of a job", walltimeSeconds(walltime)],
    ),
    bytes: firstRequested(
      [
        "requested",
        valuesForRows(requests?.memPerCall?.values) ?? taskResources(options).memoryBytes,
      ],
      ["memory of a worker", orElse(() => (memPerWorker ? parseBytes(memPerWorker) : 0), 0)],
    ),
  }) as ResultsPage["requests"];
}

/**
 * Parses a walltime. Returns undefined for forms such as `90` and `12:00`, whose meaning depends on the
 * batch system.
 */
function walltimeSeconds(walltime: string | number | undefined): number | undefined {
  if (typeof walltime !== "string") return walltime;
  if (/^\s*\d+(?::\d+)?\s*$/.test(walltime)) return undefined;
  return orElse(() => parseDurationMs(walltime) / 1_000, undefined);
}
