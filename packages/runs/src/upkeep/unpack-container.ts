// Restores results from the container (a run's combined HDF5 file) before it is replaced. They go into
// separate files or into a pack, a file with many results. Only containers written by `container.ts` are
// supported.
import { join } from "node:path";
import {
  copyDataset,
  dataset,
  encodeFile,
  file,
  type GroupNode,
  type Member,
  type NDArray,
  publishFile,
  readDataset,
} from "@acme/hdf5";
import { totalBytes } from "@acme/runtime/values";
import type { ContainerResults } from "../container/held-results.js";
import { outputAttributes } from "../files/output-attributes.js";
import type { WrittenResult } from "../files/result-files.js";
import { type PackLocation, PackWriter } from "../packs/pack-writer.js";
import { checksumPieces, resultRecord } from "../packs/packed-results.js";
import { forEachFile } from "../records/run-paths.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";

/**
 * @param calls - calls whose newest result is in the container, in order of position
 * @returns the restored results, by call number
 */
export async function unpackContainer(
  state: RunState,
  calls: readonly CallState[],
): Promise<Map<number, WrittenResult>> {
  const { run, paths } = state.storedRun;
  const { groups: inspectGroups, stacked } = await (
    (await state.held()) as ContainerResults
  ).readers();
  const byPosition = new Map(calls.map((call) => [call.at as number, call]));
  const groups = await inspectGroups?.([...byPosition.keys()].map((at) => `comp_${at}`));
  const restored = new Map<number, WrittenResult>();
  const location = { folder: paths.payload, name: paths.name, runId: run.runId };
  const pack = run.output === "packed" ? new PackWriter(location) : undefined;
  for (const batch of batchPositions(
    [...byPosition.keys()],
    stacked?.callsAtOnce ?? calls.length,
  )) {
    const firstOutputs = stacked?.read(batch);
    const restore = async (at: number) => {
      const { id, newest } = byPosition.get(at) as CallState;
      const { written: result, codeHash, entry } = newest as StoredResult;
      const members = new Map<string, Member>();
      if (firstOutputs) members.set("result_0", dataset(firstOutputs.get(at) as NDArray));
      for (const summary of groups?.get(`comp_${at}`) ?? []) {
        // Pack records cannot be streamed, because the header contains the checksum of the data.
        const copy = pack
          ? dataset((await readDataset(paths.container, summary)) as NDArray)
          : await copyDataset(paths.container, summary);
        members.set(summary.name, copy as Member);
      }
      const host = entry?.host ?? "";
      const callAttributes = { task_id: BigInt(id), host, run_id: run.runId, code_hash: codeHash };
      const tree = file({
        members,
        attributes: { ...callAttributes, ...outputAttributes(result) },
      });
      if (pack) return void restored.set(id, appendResult(pack, id, newest as StoredResult, tree));
      const path = join(paths.payload, result.file);
      const { bytes, crc32 } = await publishFile(path, tree, { replace: true, syncsFolder: false });
      restored.set(id, { ...result, bytes, crc32 });
    };
    if (pack === undefined) await forEachFile(batch, restore);
    else for (const at of batch) await restore(at);
  }
  await pack?.publish([], { syncs: true });
  return restored;
}

function appendResult(
  pack: PackWriter,
  id: number,
  { written, revision }: StoredResult,
  tree: GroupNode,
): WrittenResult {
  const pieces = encodeFile(tree);
  const result = { ...written, bytes: totalBytes(pieces), crc32: checksumPieces(pieces) };
  const [packed] = pack.append([resultRecord({ id, revision }, result, [pieces])]);
  return { ...result, packed: packed as PackLocation };
}

/** Groups positions that are close enough to be read together. */
function batchPositions(positions: readonly number[], span: number): number[][] {
  const batches: number[][] = [];
  for (const at of positions) {
    const lastBatch = batches.at(-1);
    if (lastBatch !== undefined && at - (lastBatch[0] as number) < span) lastBatch.push(at);
    else batches.push([at]);
  }
  return batches;
}
