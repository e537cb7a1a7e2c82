// The long table of a run: the rows of the frames that its calls returned in one field, each beside the call's
// number and inputs. Like `TableRows`, it reads the results twice, so that the rows need not be kept in memory.

import { firstOf } from "@acme/changes";
import { ArgumentError } from "@acme/protocol";
import { PythonObject } from "@acme/python";
import { pluralize } from "@acme/runtime/text";
import { NoResultError } from "../../errors.js";
import { resultLimits } from "../../limits.js";
import { callColumn, detailColumns } from "../call-columns.js";
import type { OpenTable } from "../open-table.js";
import { objectParts, type ResultPart } from "../result-parts.js";
import type { RunParts } from "../run-parts.js";
import { FrameColumns } from "./frame-columns.js";
import { isFrameType, type ResultFrame } from "./result-frames.js";

/** Whether a part is no frame here, but may be one with rows in Python. Its columns are not stored. */
export const isUnreadFrame = ({ frame, value, type }: ResultPart): boolean =>
  frame === undefined && isFrameType(type ?? (value instanceof PythonObject ? value.typeName : ""));

interface CallFrame {
  /** The call's number and inputs. */
  readonly cells: readonly unknown[];
  readonly position: number;
  readonly isDone: boolean;
  readonly frame: ResultFrame | undefined;
  /** The names of all its frames. */
  readonly names: readonly string[];
}

async function* readFrames({ state, table }: OpenTable, field: string): AsyncGenerator<CallFrame> {
  const positionAt = table.columns.length - detailColumns.length;
  for await (const batch of table.read()) {
    const calls = await state.callsAt(batch.map((cells) => cells[positionAt] as number));
    for (const [k, { id, result }] of calls.entries()) {
      let parts: ResultPart[];
      try {
        parts = result ? objectParts(result) : [];
      } catch (error) {
        throw new NoResultError(id, `${(error as Error).message}: run verify() for details`, error);
      }
      const part = parts.find(({ name }) => name === field);
      if (part && isUnreadFrame(part)) {
        throw new ArgumentError(
          `only Python can read the frame of call ${id}, which is very large, serialized or from an ` +
            `earlier release: use table(${JSON.stringify(field)}) of acme_js`,
        );
      }
      yield {
        cells: (batch[k] as unknown[]).slice(0, 1 + table.inputColumns.length),
        position: batch[k]?.[positionAt] as number,
        isDone: result !== undefined,
        frame: part?.frame,
        names: parts.flatMap(({ name, frame }) => (frame ? name : [])),
      };
    }
  }
}

/**
 * @param parts - notes what an observed call comes to depend on
 * @throws ArgumentError if no call has returned a frame in that field; NoResultError
 */
export async function openLongTable(openedTable: OpenTable, field: string, parts: RunParts) {
  for (let at = 0; at < openedTable.state.count; at++) await parts.note(`position ${at}`);
  const frameColumns = new FrameColumns();
  const counts = { rows: 0, frames: 0, done: 0 };
  const [fields, unreadable] = [new Set<string>(), new Set<string>()];
  for await (const { frame, isDone, names } of readFrames(openedTable, field)) {
    for (const name of names) fields.add(name);
    counts.done += Number(isDone);
    if (frame === undefined) continue;
    frameColumns.add(frame);
    counts.frames += 1;
    counts.rows += frame.rowCount;
    for (const { name, read } of [...frame.index, ...frame.columns])
      if (read === undefined) unreadable.add(name ?? "without a name");
  }
  const list = (names: Set<string>) => firstOf([...names], ", ", resultLimits.columnsShown);
  if (counts.frames === 0) {
    const choice = fields.size > 0 ? `choose from ${list(fields)}` : "the run has none";
    throw new ArgumentError(
      `no call has returned a data frame or a list of records as "${field}": ${choice}`,
    );
  }
  const { call, inputs, own, position, vectorsOf } = frameColumns.layOut(
    callColumn,
    openedTable.table.inputColumns,
  );
  const warnings = [
    ...openedTable.runWarnings,
    ...lackingText(openedTable.state.count, counts),
    ...(unreadable.size > 0
      ? [
          `only Python can read the objects in the column ${list(unreadable)}, whose cells are empty`,
        ]
      : []),
  ];
  async function* read(): AsyncGenerator<unknown[][]> {
    for await (const { cells, frame, position: at } of readFrames(openedTable, field)) {
      if (frame === undefined) continue;
      const vectors = new Map(vectorsOf(frame));
      const columns = own.map((_, place) => vectors.get(place)?.read?.(frame.rowCount));
      for (let from = 0; from < frame.rowCount; from += resultLimits.callsAtOnce) {
        const length = Math.min(resultLimits.callsAtOnce, frame.rowCount - from);
        yield Array.from({ length }, (_, k) => [
          ...cells,
          ...columns.map((column) => column?.[from + k] ?? null),
          at,
        ]);
      }
    }
  }
  const columns = [call, ...inputs, ...own, position];
  return { columns, inputColumns: inputs, resultColumns: own, count: counts.rows, warnings, read };
}

function lackingText(calls: number, { frames, done }: { frames: number; done: number }): string[] {
  const reasons = [
    ...(done < calls ? [`${calls - done} failed or did not finish`] : []),
    ...(frames < done ? [`${done - frames} returned no such frame`] : []),
  ];
  if (reasons.length === 0) return [];
  return [
    `the table lacks ${calls - frames} of ${pluralize(calls, "call")}: ${reasons.join(", ")}`,
  ];
}
