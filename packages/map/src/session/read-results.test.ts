// The rows of a run and the values of its calls, wherever its results are; and its table read back.
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { encodeMessage } from "@acme/protocol";
import {
  columnNames,
  findRun,
  frameParts,
  readFields,
  readResults,
  recordLimits,
  tuple,
} from "@acme/runs";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { encodeValue } from "@acme/serialize";
import { readTable } from "@acme/tables";
import { describe, expect, test } from "vitest";
import { tidy } from "../control/upkeep.js";
import { runHere } from "../fixtures/run-here.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { shared } from "../inputs/markers.js";

const unmeasured = { cpu_seconds: null, peak_bytes: null };
const anyNumber = expect.any(Number);
const details = { position: anyNumber, seed: anyNumber, seed31: anyNumber, warnings: null };
const ended = { status: "done", error: null, seconds: 1.5, host: "node7", ...unmeasured };
const done = { ...ended, ...details };

async function textOf(folder: string, format?: "tsv" | "jsonl"): Promise<string> {
  let text = "";
  for await (const piece of (await readResults(folder)).text(format)) text += piece;
  return text;
}

test("fields that would share a name are named as in the container", async () => {
  const { folder } = await runHere([{ a: { b: 1, c: 2 }, "a.b": 5, "a.c": [6, 7] }]);
  const [row] = await (await readResults(folder)).rows();
  expect(row).toMatchObject({ "a.b": 5, "a.b_2": 1, "a.c_2": 2 });
  expect(row).not.toHaveProperty(["a.c"]);
});

test("a row has inputs, single results and how the call ended", async () => {
  const args = [[0.1, 0.2].map((lr) => ({ lr, layers: [8, 4] })), shared({ seed: 7 })];
  const values = [{ loss: -0.5, test: { f1: 1 }, curve: [1, 2] }, new RangeError("diverged")];
  const { folder } = await runHere(values, { args });
  const { seed = 0 } = (await findRun(folder)).run;
  const detailsOf = (id: number) => {
    return {
      position: id,
      acme_seed: seedOf(seed, id),
      seed31: seed31Of(seed, id),
      warnings: null,
    };
  };
  const cellsOf = (id: number) => Object.values(detailsOf(id)).join();
  const given = { layers: [8, 4], seed: 7 };
  expect(await (await readResults(folder)).rows()).toEqual([
    { call: 0, lr: 0.1, ...given, loss: -0.5, "test.f1": 1, ...ended, ...detailsOf(0) },
    {
      ...{ call: 1, lr: 0.2, ...given, loss: null, "test.f1": null },
      ...{ status: "failed", error: "RangeError: diverged", seconds: 0.25, host: "node7" },
      ...unmeasured,
      ...detailsOf(1),
    },
  ]);
  expect(await textOf(folder)).toBe(
    "call,lr,layers,seed,loss,test.f1,status,error,seconds,host,cpu_seconds,peak_bytes," +
      "position,acme_seed,seed31,warnings\n" +
      `0,0.1,"[8,4]",7,-0.5,1,done,,1.5,node7,,,${cellsOf(0)}\n` +
      `1,0.2,"[8,4]",7,,,failed,RangeError: diverged,0.25,node7,,,${cellsOf(1)}\n`,
  );
});

test("columns have a prefix only where they collide", () => {
  const inputs = [["p", "lr"], ["p", "k"], ["q", "k"], ["status"], ["subject"]];
  const results = ["loss", "subject", "host", "result_host", "a.b", "a.b_2", ""];
  expect(columnNames(inputs, results)).toEqual([
    ...["lr", "p.k", "q.k", "input_status", "input_subject"],
    ...["loss", "result_subject", "result_host_2", "result_host", "a.b", "a.b_2", "result_"],
  ]);
});

describe.each([
  ["in files", {}, false],
  ["after tidy", {}, true],
  ["in one file", { output: "single" }, false],
  ["linked", { container: "linked" }, false],
] as const)("results %s", (_, options, tidies) => {
  async function resultsOf(values: readonly unknown[], more: object = {}) {
    const { folder } = await runHere(values, { ...options, ...more });
    if (tidies) await tidy(folder);
    const results = await readResults(folder);
    const read = await Promise.all(values.map((_, call) => results.value(call)));
    return { rows: await results.rows(), read };
  }

  test("single values are a column", async () => {
    const values = [1.5, "text", true, 2n ** 60n];
    const { rows, read } = await resultsOf(values);
    expect(rows).toEqual(values.map((result_0, x) => ({ call: x, x, result_0, ...done })));
    expect(read).toEqual(values);
  });

  test("arrays do not become columns, even with a single element", async () => {
    const matrix = { data: Int16Array.of(1, 2, 3, 4), shape: [2, 2], dtype: "int16" };
    const long = ["a", "b".repeat(100_000), ...new Array(10).fill("")];
    const values = [
      Float64Array.of(7),
      matrix,
      new Float32Array(9_000).fill(2),
      long,
      [true, false],
    ];
    const { rows, read } = await resultsOf(values);
    expect(rows[0]).toEqual({ call: 0, x: 0, ...done });
    expect(read).toEqual(values);
  });

  test("several outputs are a list, and a column each", async () => {
    const values = [1, 2].map((k) => tuple(Float64Array.of(k, k), { loss: k }, 10 * k));
    const { rows, read } = await resultsOf(values);
    expect(rows[1]).toEqual({ call: 1, x: 1, result_2: 20, "result_1.loss": 2, ...done });
    expect(read).toEqual(values);
  });

  test("stacked results come back without their padding", async () => {
    const values = [tuple(Float64Array.of(1), 5), tuple(Float64Array.of(2, 3), 6)];
    const { rows, read } = await resultsOf(values, { resultShape: [Infinity, null] });
    expect(rows.map((row) => row.result_1)).toEqual([5, 6]);
    expect(read).toEqual(values);
    const single = await resultsOf([4, 5], { resultShape: [null] });
    expect([single.rows.map((row) => row.result_0), single.read]).toEqual([
      [4, 5],
      [4, 5],
    ]);
  });
});

test("serialized results are columns too", async () => {
  const { folder } = await runHere([3, { loss: 1 }, undefined], { output: "serialized" });
  expect((await textOf(folder, "tsv")).replace(/(\t\w*){4}$/gm, "")).toBe(
    "call\tx\tresult_0\tloss\tstatus\terror\tseconds\thost\tcpu_seconds\tpeak_bytes\n" +
      "0\t0\t3\t\tdone\t\t1.5\tnode7\t\t\n" +
      "1\t1\t\t1\tdone\t\t1.5\tnode7\t\t\n2\t2\t\t\tdone\t\t1.5\tnode7\t\t\n",
  );
});

test("after an update each row has the result of its own inputs", async () => {
  const { folder: outputDir } = await runHere([10, 20], { args: [["a", "b"]] });
  const resume = { update: true, redo: [0] };
  await runHere([30, 0, new Error("no")], { args: [["c", "b", "a"]], outputDir, resume });
  const results = await readResults(outputDir);
  expect(await results.rows()).toMatchObject([
    { call: 2, x: "c", position: 0, result_0: 30 },
    { call: 1, x: "b", position: 1, result_0: 20 },
    { call: 0, x: "a", position: 2, result_0: null, status: "failed" },
  ]);
  expect(await results.value(2)).toBe(30);
  await expect(results.value(0)).rejects.toMatchObject({ code: "NO_RESULT", call: 0 });
  await expect(results.value(3)).rejects.toThrow("the run has no such call");
});

test("damaged files yield no values, and a result without a journal entry is read", async () => {
  const { folder } = await runHere([{ loss: 1.5 }, 2.5, 3.5, { loss: 4.5 }]);
  for (const [name, number] of [
    ["f_0.msgpack", 1.5],
    ["f_1.h5", 2.5],
  ] as const) {
    const path = join(folder, "f_payload", name);
    const bytes = readFileSync(path);
    const own = Buffer.from(Float64Array.of(number).buffer);
    bytes[bytes.indexOf(name.endsWith(".h5") ? own : own.reverse()) + 4] = 1;
    writeFileSync(path, bytes);
  }
  rmSync(join(folder, "f_payload", "f_2.h5"));
  const journal = join(folder, ".acme", "manifest.ndjson");
  writeFileSync(journal, readFileSync(journal, "utf8").replace(/^.*"i":3,.*\n/m, ""));
  appendFileSync(journal, '{"state":"failed","i":3,"err');
  const results = await readResults(folder);
  const damaged = { status: "missing", error: expect.stringContaining("has changed") };
  expect(await results.rows()).toMatchObject([
    { loss: null, ...damaged },
    // One file is damaged and one is gone, but the container has both.
    { result_0: 2.5, status: "done", error: null },
    { result_0: 3.5, status: "done", error: null },
    { loss: 4.5, status: "done", seconds: null },
  ]);
  await expect(results.value(0)).rejects.toThrow("no result");
  expect(await results.value(1)).toBe(2.5);
});

test("a tidied run is read without its journal", async () => {
  const values = [[1, 2], [3]].map((list) => tuple(Float64Array.from(list), { n: list.length }, 4));
  const { folder } = await runHere(values, { resultShape: [null, Infinity], cleanupPayload: true });
  rmSync(join(folder, ".acme", "manifest.ndjson"));
  const results = await readResults(folder);
  expect((await results.rows())[1]).toMatchObject({ "result_1.n": 1, result_2: 4, status: "done" });
  expect(await results.value(1)).toEqual(values[1]);
});

test("files that are deleted while the table is read are read from the container", async () => {
  const { folder } = await runHere([1, 2]);
  const results = await readResults(folder);
  await tidy(folder);
  expect(await results.rows()).toMatchObject([{ result_0: 1 }, { result_0: 2 }]);
});

test("inputs are columns beside an argument that is too large to be stored", async () => {
  const args = [[0.1, 0.2], shared(new Uint8Array(recordLimits.inputsKeptBytes))];
  const { folder } = await runHere([1, 2], { args, output: "serialized" });
  const results = await readResults(folder);
  expect((await results.rows()).map((row) => row.x)).toEqual([0.1, 0.2]);
  rmSync(join(folder, ".acme", "input-columns.msgpack"));
  expect((await readResults(folder)).warnings).toEqual([expect.stringContaining("no inputs")]);
});

test("no code in a result runs when its fields are read", async () => {
  const folder = temporaryFolder();
  const [made, path] = [join(folder, "made"), join(folder, "f_0.msgpack")];
  const call = ["\0", 30, ["\0", 24, "node:fs", ["mkdirSync"]], made];
  writeFileSync(path, Buffer.concat(frameParts(encodeMessage([1, { loss: 1, call }, [], [], []]))));
  expect(readFields({ name: path, path, output: undefined }).fields[0]).toEqual({
    path: ["loss"],
    value: 1,
  });
  expect(existsSync(made)).toBe(false);
});

test.each([0, 3, 20])("a file of a value with %i large arrays is plain msgpack", async (count) => {
  const arrays = Array.from({ length: count }, (_, k) => new Uint8Array(2_000 + 5_000 * k).fill(k));
  const { frames } = await encodeValue({ arrays });
  const [expected] = encodeMessage([...frames]);
  expect(Buffer.concat(frameParts(frames)).equals(expected as Uint8Array)).toBe(true);
});

const texts = [
  ...["=SUM(A1)", "+cmd|x", "@a", "-a", " =1", "\t=1", "'=1", "''-x", "'quoted'", "it's"],
  ...["+", "-", "+/-", "'+"],
  ...["007", "12", "-0.5", "1.10", "NA", "n/a", "", "true", "Inf", " padded "],
  ...['say "hi", twice', "a;b\tc", "two\nlines", "two\r\nlines", "größe"],
];

test.each(["csv", "tsv"] as const)(
  "the %s table of a map is the input of the next",
  async (format) => {
    // The prefix keeps a seed of the first map from becoming that of the second.
    const added = { acme_position: anyNumber, acme_seed: anyNumber, acme_seed31: anyNumber };
    const empty = { ...added, acme_warnings: "", error: "", cpu_seconds: "", peak_bytes: "" };
    const numbers = [-0.5, 1e-300, Number.NaN, -Infinity, 0.1 + 0.2];
    const values = texts.map((text, k) => ({ "=text": text, n: numbers[k % 5], ok: k % 2 === 0 }));
    const { folder } = await runHere(values, { args: [texts.map((_, k) => String(k))] });
    const path = join(folder, `table.${format}`);
    await writeFile(path, (await readResults(folder)).text(format));
    const warnings: string[] = [];
    const rows = readTable(path, { onWarning: (text) => warnings.push(text) });
    expect(rows).toEqual(
      values.map((one, call) => ({ call, x: `${call}`, ...one, ...ended, ...empty })),
    );
    expect(warnings).toEqual([]);
    expect(readTable(path, { texts: true }).map((row) => row["=text"])).toEqual(texts);
  },
);

test("only formula-like strings are escaped, and other tables are not unescaped", async () => {
  const { folder } = await runHere(["=1+1", "-0.5", "007", "-x"].map((t) => ({ t, n: -0.5 })));
  const cells = (await textOf(folder))
    .split("\n")
    .map((line) => line.split(",").slice(2, 4).join());
  expect(cells).toEqual(["t,n", "'=1+1,-0.5", '"-0.5",-0.5', '"007",-0.5', "'-x,-0.5", ""]);
  const other = join(folder, "other.csv");
  writeFileSync(other, "name,status\n'=1+1,done\n");
  expect(readTable(other)).toEqual([{ name: "'=1+1", status: "done" }]);
});

test("JSON lines preserve strings and large numbers", async () => {
  const { folder } = await runHere([{ t: "=1", big: 2n ** 60n, inf: -Infinity, nan: Number.NaN }]);
  expect((await textOf(folder, "jsonl")).replace(/"seed":\d+,"seed31":\d+,/, "")).toBe(
    '{"call":0,"x":0,"t":"=1","big":1152921504606846976,"inf":-1e999,"nan":null,' +
      '"status":"done","error":null,"seconds":1.5,"host":"node7","cpu_seconds":null,"peak_bytes":null,' +
      '"position":0,"warnings":null}\n',
  );
});
