// Writes results that only the container has back into files of their own, before an update replaces
// the container. It reads what `container.ts` writes, and nothing else.

import { join } from "node:path";
import { Readable } from "node:stream";
import {
  copyDataset,
  type DatasetSummary,
  file,
  inspectFile,
  inspectGroups,
  type Member,
  missingElement,
  publishFile,
  streamedDataset,
} from "@acme/hdf5";
import { sizeOf } from "@acme/runtime/values";
import { mapLimits } from "../../limits.js";
import { outputsApart, type WrittenResult } from "../calls/result-files.js";
import type { ResultLayout } from "../calls/result-values.js";
import { taskIdAt } from "../rerun/match-calls.js";
import { readBytes } from "./container-results.js";
import type { Journal } from "./journal.js";
import type { KnownRun } from "./run-description.js";
import { forEachFile } from "./run-paths.js";

/**
 * @param results - by position in the container, in that order; all are HDF5
 * @returns by number of the call: what is on disk now, which the journal has been told
 */
export async function unpackContainer(
  known: KnownRun,
  results: ReadonlyMap<number, WrittenResult>,
  journal: Journal,
): Promise<Map<number, WrittenResult>> {
  const { run, rules, paths } = known;
  const groups = await inspectGroups(
    paths.container,
    [...results.keys()].map((at) => `comp_${at}`),
  );
  const whole = (await inspectFile(paths.container, ["result_0"]))?.datasets[0];
  const stacked = rules.layout && whole && new StackedReader(paths.container, whole, rules.layout);
  const written = new Map<number, WrittenResult>();
  for (const part of partsOf([...results.keys()], stacked?.callsAtOnce ?? results.size)) {
    const firsts = await stacked?.read(part, (at) => results.get(at)?.shapes?.[0]);
    await forEachFile(part, async (at) => {
      const [i, result] = [taskIdAt(known.calls, at), results.get(at) as WrittenResult];
      const members = new Map<string, Member>();
      if (firsts) members.set("result_0", firsts.get(at) as Member);
      for (const summary of groups?.get(`comp_${at}`) ?? []) {
        members.set(summary.name, (await copyDataset(paths.container, summary)) as Member);
      }
      const { codeHash: code = run.code.at(-1)?.sha256 ?? "", ...facts } = result;
      const host = journal.hosts.get(i) ?? "";
      const own = { task_id: BigInt(i), host, run_id: run.runId, code_hash: code };
      const tree = file({ members, attributes: { ...own, ...outputsApart(result.apart) } });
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

/** Cuts the results of calls out of the one array over all of them. */
class StackedReader {
  readonly callsAtOnce: number;
  readonly #path: string;
  readonly #whole: DatasetSummary;
  readonly #layout: ResultLayout;
  readonly #elementBytes: number;
  /** Of one result, padded. */
  readonly #slot: readonly number[];

  constructor(path: string, whole: DatasetSummary, layout: ResultLayout) {
    this.#path = path;
    this.#whole = whole;
    this.#layout = layout;
    this.#elementBytes = missingElement(whole.dtype ?? whole.textType ?? "").length;
    this.#slot = whole.shape.toSpliced(layout.stackAt, 1);
    this.callsAtOnce = mapLimits.stackBytes / (sizeOf(this.#slot) * this.#elementBytes);
  }

  /** @param shapeOf - what a call returned, which may be shorter than the others */
  async read(positions: readonly number[], shapeOf: (at: number) => readonly number[] | undefined) {
    const { shape, datatype, contiguous } = this.#whole;
    const { stackAt, slot } = this.#layout;
    const [first = 0, last = 0] = [positions[0], positions.at(-1)];
    // Each result is one piece of this size for every index of the dimensions in front of the calls.
    const pieceBytes = sizeOf(shape.slice(stackAt + 1)) * this.#elementBytes;
    const rows: Uint8Array[] = [];
    for (let row = 0; row < sizeOf(shape.slice(0, stackAt)); row++) {
      const start = (contiguous?.at ?? 0) + (row * (shape[stackAt] as number) + first) * pieceBytes;
      rows.push(await readBytes(this.#path, start, (last - first + 1) * pieceBytes));
    }
    const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
    const members = positions.map((at): [number, Member] => {
      const from = (at - first) * pieceBytes;
      const padded = Buffer.concat(rows.map((row) => row.subarray(from, from + pieceBytes)));
      const own = growsAt < 0 ? this.#slot : (shapeOf(at) ?? this.#slot);
      const bytes = growsAt < 0 ? padded : this.#cropped(padded, own, growsAt);
      return [
        at,
        streamedDataset({ shape: own, dtype: datatype, blocks: () => Readable.from([bytes]) }),
      ];
    });
    return new Map(members);
  }

  #cropped(padded: Buffer, shape: readonly number[], growsAt: number): Buffer {
    const [room = 0, used = 0] = [this.#slot, shape].map(
      (sizes) => sizeOf(sizes.slice(growsAt)) * this.#elementBytes,
    );
    const length = sizeOf(shape.slice(0, growsAt));
    return Buffer.concat(
      Array.from({ length }, (_, i) => padded.subarray(i * room, i * room + used)),
    );
  }
}
