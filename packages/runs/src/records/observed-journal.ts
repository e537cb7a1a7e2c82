// `.acme/.observed/`: what workers have recorded of their calls. Each thread appends to a file of its own,
// so that nothing is lost with a coordinator; the owner of the run merges those files into one.

import { mkdir, open, rename } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { cleanUp, namesIn, readTextNow } from "@acme/runtime/files";
import { Observations } from "../core/observations.js";
import type { ObservedLine } from "../core/observed-lines.js";
import { rerunLimits } from "../limits.js";
import type { Move } from "./project-move.js";
import type { RunPaths } from "./run-paths.js";
import { isCount } from "./run-trust.js";

/** In the order of their names, the files hold the lines of each process in the order of its calls. */
const merged = "0-all.ndjson";
const mergingPrefix = "1-";

/**
 * @param moveFrom - translates the paths of calls that ran in another working directory
 * @throws errors of the file system
 */
export async function readObservations(
  { observed }: RunPaths,
  moveFrom: (cwd: string) => Move | undefined,
): Promise<Observations> {
  const observations = new Observations();
  let count = 0;
  for (const name of (await namesIn(observed)).sort()) {
    for (const text of textOf(join(observed, name)).split("\n")) {
      try {
        if (text !== "") observations.add(moved(parsed(text), moveFrom));
      } catch {
        // A line that a crash has torn belongs to a result that was not published.
      }
      if (++count % rerunLimits.linesPerTurn === 0) await nextTurn();
    }
  }
  return observations;
}

/** Empty if the file has just been merged. */
const textOf = (path: string): string => readTextNow(path) ?? "";

function parsed(text: string): ObservedLine {
  const line = JSON.parse(text) as ObservedLine;
  if (Number.isSafeInteger(line.i) && isCount(line.revision)) return line;
  throw new SyntaxError("the line names no call");
}

function moved(line: ObservedLine, moveFrom: (cwd: string) => Move | undefined): ObservedLine {
  if (!("cwd" in line)) return line;
  const move = moveFrom(line.cwd);
  if (move === undefined) return line;
  const pairs = <T>(all: readonly (readonly [string, T])[] = []) =>
    all.map(([path, version]) => [move(path), version] as const);
  const paths = (all: readonly string[] = []) => all.map(move);
  return {
    ...line,
    named: pairs(line.named),
    reads: pairs(line.reads),
    lasting: pairs(line.lasting),
    modules: pairs(line.modules),
    wrote: paths(line.wrote),
    appeared: paths(line.appeared),
    changed: paths(line.changed),
  };
}

/**
 * Merges the files of workers, so that their number does not grow with each start. Only for the owner.
 *
 * @param own - lines to add
 */
export async function mergeObservations(
  { observed }: RunPaths,
  own: readonly ObservedLine[],
): Promise<void> {
  const names = (await namesIn(observed)).filter((name) => name !== merged).sort();
  if (names.length + own.length === 0) return;
  await mkdir(observed, { recursive: true });
  const taken: string[] = [];
  const all = await open(join(observed, merged), "a");
  try {
    for (const name of names) {
      // A worker that is still running starts a new file, instead of appending to one that goes.
      const path = join(observed, `${mergingPrefix}${name}`);
      await rename(join(observed, name), path);
      await all.appendFile(`\n${textOf(path)}`);
      taken.push(path);
    }
    await all.appendFile(own.map((line) => `\n${JSON.stringify(line)}\n`).join(""));
    await all.sync();
  } finally {
    await all.close();
  }
  for (const path of taken) await cleanUp(path);
}
