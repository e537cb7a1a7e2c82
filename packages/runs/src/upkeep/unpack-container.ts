// Writes results that only the container has back into files of their own, before it is replaced.
// It reads what `container.ts` writes, and nothing else.
import { join } from "node:path";
import { copyDataset, dataset, file, type Member, type NDArray, publishFile } from "@acme/hdf5";
import type { HeldResults } from "../container/held-results.js";
import { outputAttributes, type WrittenResult } from "../files/result-files.js";
import { forEachFile } from "../records/run-paths.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";

/**
 * @param calls - in the order of their positions; the newest result of each is in the container
 * @returns by the numbers of the calls: what is on disk now
 */
export async function unpackContainer(
  state: RunState,
  calls: readonly CallState[],
): Promise<Map<number, WrittenResult>> {
  const { run, paths } = state.known;
  const { groups: inspectGroups, stacked } = await ((await state.held()) as HeldResults).readers();
  const byPosition = new Map(calls.map((call) => [call.at as number, call]));
  const groups = await inspectGroups?.([...byPosition.keys()].map((at) => `comp_${at}`));
  const written = new Map<number, WrittenResult>();
  for (const part of partsOf([...byPosition.keys()], stacked?.callsAtOnce ?? calls.length)) {
    const firsts = stacked?.read(part);
    await forEachFile(part, async (at) => {
      const { id, newest } = byPosition.get(at) as CallState;
      const { written: result, codeHash, entry } = newest as StoredResult;
      const members = new Map<string, Member>();
      if (firsts) members.set("result_0", dataset(firsts.get(at) as NDArray));
      for (const summary of groups?.get(`comp_${at}`) ?? []) {
        members.set(summary.name, (await copyDataset(paths.container, summary)) as Member);
      }
      const host = entry?.host ?? "";
      const own = { task_id: BigInt(id), host, run_id: run.runId, code_hash: codeHash };
      const tree = file({ members, attributes: { ...own, ...outputAttributes(result) } });
      const path = join(paths.payload, result.file);
      const { bytes, crc32 } = await publishFile(path, tree, { replace: true, syncsFolder: false });
      written.set(id, { ...result, bytes, crc32 });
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
