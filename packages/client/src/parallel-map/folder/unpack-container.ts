// Writes results that only the container has back into files of their own, before an update replaces
// the container. It reads what `container.ts` writes, and nothing else.

import { join } from "node:path";
import {
  copyDataset,
  dataset,
  file,
  indexGroups,
  type Member,
  type NDArray,
  publishFile,
} from "@acme/hdf5";
import { outputAttributes, type WrittenResult } from "../calls/result-files.js";
import { taskIdAt } from "../rerun/match-calls.js";
import type { Journal } from "./journal.js";
import type { KnownRun } from "./run-description.js";
import { forEachFile } from "./run-paths.js";
import { StackedReader } from "./stacked-reader.js";

/**
 * @param results - by position in the container, in that order; all are HDF5
 * @returns by number of the call: what is on disk now, which the journal has been told
 */
export async function unpackContainer(
  known: KnownRun,
  results: ReadonlyMap<number, WrittenResult>,
  journal: Journal,
): Promise<Map<number, WrittenResult>> {
  const { run, paths } = known;
  const inspectGroups = await indexGroups(paths.container);
  const groups = await inspectGroups?.([...results.keys()].map((at) => `comp_${at}`));
  const stacked = await StackedReader.open(known);
  const written = new Map<number, WrittenResult>();
  for (const part of partsOf([...results.keys()], stacked?.callsAtOnce ?? results.size)) {
    const firsts = stacked?.read(part);
    await forEachFile(part, async (at) => {
      const [i, result] = [taskIdAt(known.calls, at), results.get(at) as WrittenResult];
      const members = new Map<string, Member>();
      if (firsts) members.set("result_0", dataset(firsts.get(at) as NDArray));
      for (const summary of groups?.get(`comp_${at}`) ?? []) {
        members.set(summary.name, (await copyDataset(paths.container, summary)) as Member);
      }
      const { codeHash: code = run.code.at(-1)?.sha256 ?? "", ...facts } = result;
      const [host = "", ms] = [journal.hosts.get(i), journal.usages.ms[i] || undefined];
      const own = { task_id: BigInt(i), host, run_id: run.runId, code_hash: code };
      const tree = file({ members, attributes: { ...own, ...outputAttributes(result) } });
      const path = join(paths.payload, result.file);
      const { bytes, crc32 } = await publishFile(path, tree, { replace: true, syncsFolder: false });
      written.set(i, { ...result, bytes, crc32 });
      journal.add({
        state: "done",
        t: Date.now(),
        i,
        ...facts,
        bytes,
        crc32,
        code,
        host,
        ms,
        adopted: true,
      });
    });
  }
  return written;
}

/** Positions that lie so close together that their elements can be read at once. */
function partsOf(positions: readonly number[], span: number): number[][] {
  const parts: number[][] = [];
  for (const at of positions) {
    const last = parts.at(-1);
    if (last !== undefined && at - (last[0] as number) < span) last.push(at);
    else parts.push([at]);
  }
  return parts;
}
