// Some fields of results are left out of the container (a run's combined HDF5 file), and stay in the per-call
// files. This file tells readers where to find them: `leftOutGroup` as a table in the container, `leftOutText` as a
// message.

import { type CallList, firstOf, taskIdAt } from "@acme/changes";
import { dataset, type GroupNode, group } from "@acme/hdf5";
import { pluralize } from "@acme/runtime/text";
import { toFixedWidth } from "../files/stacked-arrays.js";
import { storageLimits } from "../limits.js";
import { storableName } from "./fields.js";

/** For each field that is left out, the name of its file by the call's position. */
export type LeftOut = ReadonlyMap<string, ReadonlyMap<number, string>>;

interface Place {
  readonly calls: CallList;
  /** The folder of the files, relative to the container. */
  readonly folder: string;
}

/** Builds a table with a row for each value. */
export function leftOutGroup(leftOut: LeftOut, { calls, folder }: Place): GroupNode {
  const rows = [...leftOut].flatMap(([field, files]) =>
    Array.from(files, ([at, file]) => ({ field, at, file })),
  );
  const texts = (data: string[]) =>
    dataset(toFixedWidth({ data, shape: [data.length], dtype: "str" }));
  return group({
    members: {
      field: texts(rows.map(({ field }) => storableName(field))),
      position: dataset(Int32Array.from(rows, ({ at }) => at)),
      call: dataset(Int32Array.from(rows, ({ at }) => taskIdAt(calls, at))),
      file: texts(rows.map(({ file }) => `${folder}/${file}`)),
    },
  });
}

/** Names the first fields, as in "model of calls 0, 1 (in f_payload/f_0.pickle, …)". */
export function leftOutText(leftOut: LeftOut, { calls, folder }: Place): string {
  const { fileNamesShown } = storageLimits;
  const texts = Array.from(leftOut, ([field, files]) => {
    const ids = Array.from(files.keys(), (at) => String(taskIdAt(calls, at)));
    const names = new Set(files.values());
    const [first] = names;
    // A reader in Python would take the number of a call that has moved for a position.
    const owners = [...files.keys()].every((at) => taskIdAt(calls, at) === at)
      ? `${ids.length === 1 ? "call" : "calls"} ${firstOf(ids, ", ", fileNamesShown)}`
      : pluralize(ids.length, "call");
    return `${storableName(field)} of ${owners} (in ${folder}/${first}${names.size > 1 ? ", …" : ""})`;
  });
  return firstOf(texts, "; ", fileNamesShown);
}
