// Reads what the HTML report shows of results beyond the cells of its table: previews of arrays, frames, and a
// description of every other field. It takes the most important calls first, and stops at the report's limits.
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { statOf } from "@acme/changes";
import {
  type ArrayPreview,
  pageJson,
  type ResultsPage,
  type ReturnedField,
} from "@acme/protocol/dashboard";
import {
  type CallState,
  type OpenTable,
  objectParts,
  outputParts,
  type ResultPart,
  type RunState,
  resultLimits,
  type StoredResult,
} from "@acme/runs";
import { reportLimits } from "./limits.js";
import { frameHeads, type PageFrames } from "./page-frames.js";
import { describePart, numericArray } from "./returned-fields.js";
import { SharedAxes } from "./shared-axes.js";

interface ReadOptions {
  readonly language: ResultsPage["reader"]["language"];
  /** Gets the frames. */
  readonly frames: PageFrames;
}

/**
 * @param positions - the positions of successful calls, most important first
 * @returns the previews and fields, and the numbers of the calls that were searched for frames
 */
export async function readCallResults(
  { state, table }: OpenTable,
  positions: readonly number[],
  { language, frames }: ReadOptions,
) {
  const { previewCalls, previewArrays, previewsBytes, resultBytes, resultsBytes } = reportLimits;
  const previews: ArrayPreview[] = [];
  const returned: Record<number, ReturnedField[]> = {};
  const searched = new Set<number>();
  const usedBytes = { read: 0, written: 0 };
  const axes = new SharedAxes();
  const hasCell = cellTest(table);
  /** Returns the heads of the call's frames, or undefined if there is no room for its previews. */
  const addPreviews = (call: number, parts: readonly ResultPart[]) => {
    const others = parts.filter((part) => !hasCell(part));
    const arrays = others.flatMap((part) => numericArray(part) ?? []).slice(0, previewArrays);
    const isDrawn = ({ name }: ResultPart) => arrays.some((array) => array.name === name);
    const fields = others.map((part) => describePart(part, language, isDrawn(part)));
    const [callPreviews, heads] = [axes.preview(call, arrays), frameHeads(others)];
    usedBytes.written += Buffer.byteLength(pageJson([callPreviews, fields]));
    for (const { bytes } of heads.values()) usedBytes.written += bytes;
    if (usedBytes.written > previewsBytes) return undefined;
    previews.push(...callPreviews);
    returned[call] = fields;
    return heads;
  };
  let count = 0;
  for await (const call of callsAt(state, positions)) {
    const wantsPreviews = count++ < previewCalls && usedBytes.written <= previewsBytes;
    if (usedBytes.read > resultsBytes || !(wantsPreviews || frames.wantsMore)) break;
    const bytes = storedBytes(call);
    if (bytes > resultBytes) continue;
    usedBytes.read += bytes;
    // The table already reports damaged files.
    const parts = await readParts(state, call, wantsPreviews).catch(() => undefined);
    if (parts === undefined) continue;
    frames.add(call.id, parts, wantsPreviews ? addPreviews(call.id, parts) : undefined);
    searched.add(call.id);
  }
  return { previews: axes.finish(previews), returned, searched };
}

async function* callsAt(state: RunState, positions: readonly number[]): AsyncGenerator<CallState> {
  for (let from = 0; from < positions.length; from += resultLimits.callsAtOnce) {
    yield* await state.callsAt(positions.slice(from, from + resultLimits.callsAtOnce));
    // Reading is synchronous, so yield to the event loop between batches.
    await nextTurn();
  }
}

const readParts = async (state: RunState, call: CallState, withOutputs: boolean) => [
  ...(withOutputs ? await outputParts(state, call) : []),
  ...objectParts(call.result as StoredResult),
];

/** Returns a test for whether the report's table shows the whole of a part. */
function cellTest({ resultSources }: OpenTable["table"]): (part: ResultPart) => boolean {
  const sources = resultSources.slice(0, reportLimits.columns);
  const keys = new Set(sources.map(({ path }) => JSON.stringify(path)));
  return ({ path, value }) => {
    const isWhole =
      typeof value === "string"
        ? value.length <= reportLimits.cellChars
        : value instanceof Date || (value !== undefined && typeof value !== "object");
    return isWhole && keys.has(JSON.stringify(path));
  };
}

function storedBytes({ result }: CallState): number {
  const { bytes = Number.POSITIVE_INFINITY, apart = [] } = result?.written ?? {};
  // A file inside a pack has no size of its own.
  const sizeOfFile = (file: string) => statOf(join(result?.folder ?? "", file))?.size ?? 0;
  return apart.reduce((sum, file) => sum + sizeOfFile(file), bytes);
}
