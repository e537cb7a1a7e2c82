// Reads what single calls of a run have printed, from their log files or from packs.
// Changes nothing.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { systemCodeOf } from "../errors.js";
import { isPackOf } from "../packs/pack-format.js";
import { PackedLogs } from "../packs/packed-logs.js";
import type { KnownRun } from "../records/run-file.js";
import { namesIn } from "../records/run-paths.js";

/** The logs of a packed run, and the packs that they are in. */
export async function packedLogsOf({ run, paths }: KnownRun) {
  const place = { folder: paths.logs, name: paths.name, runId: run.runId };
  const packs = (await namesIn(paths.logs)).filter((file) => isPackOf(paths.name, file));
  return { place, packs, logs: await PackedLogs.read(place, packs) };
}

/** Gives the log of a call by its number; empty if it has printed nothing. Packs are scanned once, when needed. */
export function logReader(known: KnownRun): (id: number) => Promise<string> {
  const { logs: folder, name } = known.paths;
  let packed: ReturnType<typeof packedLogsOf> | undefined;
  return async (id) => {
    if (known.rules.kind === "packed") {
      packed ??= packedLogsOf(known);
      return (await packed).logs.textOf(id);
    }
    return readFile(join(folder, `${name}_${id}.log`), "utf8").catch((error: unknown) => {
      if (systemCodeOf(error) === "ENOENT") return "";
      throw error;
    });
  };
}
