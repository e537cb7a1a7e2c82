// Other programs read our containers: each reader is tried with each kind of content. The test
// writes the resulting table in docs/reference/run-folder.md.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type ComputeMapOptions, grid, ParallelMap, readResults, tuple } from "@acme/client";
import * as h5wasm from "h5wasm/node";
import { afterAll, beforeAll, expect, test } from "vitest";

const repository = fileURLToPath(new URL("../../../", import.meta.url));
const script = (name: string) => `${repository}e2e/src/systems/readers/${name}`;
const page = `${repository}docs/reference/run-folder.md`;
const folder = mkdtempSync(join(tmpdir(), "acme-readers-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** What a call returns, where the container has it, and its elements as text. */
interface Content {
  /** Row of the table; several share one. */
  readonly row: string;
  readonly value: unknown;
  readonly options?: ComputeMapOptions;
  readonly path?: string;
  readonly expected: readonly string[];
}

const whole = "whole numbers of 8 to 64 bits";
const bytes = (kind: string, data: Uint8Array | Uint16Array | Float32Array | Float64Array) => ({
  data,
  shape: [kind.startsWith("complex") ? data.length / 2 : data.length],
  dtype: kind,
});

const contents: Readonly<Record<string, Content>> = {
  int8: { row: whole, value: Int8Array.of(-128, 127), expected: ["-128", "127"] },
  uint8: { row: whole, value: Uint8Array.of(0, 255), expected: ["0", "255"] },
  int16: { row: whole, value: Int16Array.of(-32768, 5), expected: ["-32768", "5"] },
  uint16: { row: whole, value: Uint16Array.of(65535, 5), expected: ["65535", "5"] },
  int32: { row: whole, value: Int32Array.of(1 - 2 ** 31, 5), expected: ["-2147483647", "5"] },
  uint32: { row: whole, value: Uint32Array.of(2 ** 32 - 1, 5), expected: ["4294967295", "5"] },
  int64: {
    row: whole,
    value: BigInt64Array.of(-9007199254740993n, 5n),
    expected: ["-9007199254740993", "5"],
  },
  uint64: {
    row: whole,
    value: BigUint64Array.of(9007199254740993n, 5n),
    expected: ["9007199254740993", "5"],
  },
  float16: {
    row: "`float16`",
    value: bytes("float16", Uint16Array.of(0x3e00, 0xc000)),
    expected: ["1.5", "-2"],
  },
  float32: {
    row: "`float32`, `float64`",
    value: Float32Array.of(1.5, -2),
    expected: ["1.5", "-2"],
  },
  float64: {
    row: "`float32`, `float64`",
    value: [1.5, Number.POSITIVE_INFINITY],
    expected: ["1.5", "inf"],
  },
  complex: {
    row: "complex numbers",
    value: bytes("complex128", Float64Array.of(1.5, 2, 3, -4)),
    expected: ["1.5+2j", "3-4j"],
  },
  text: { row: "text", value: ["left", "right"], expected: ["left", "right"] },
  accents: { row: "text with letters beyond ASCII", value: ["größe"], expected: ["größe"] },
  flags: { row: "booleans", value: [true, false], expected: ["True", "False"] },
  several: {
    row: "several outputs",
    value: tuple(Float64Array.of(1, 2), Int16Array.of(3, 4)),
    path: "comp_1/result_1",
    expected: ["3", "4"],
  },
  stacked: {
    row: "one array over all calls",
    value: Float64Array.of(1, 2),
    options: { resultShape: [null, 2] },
    path: "result_0",
    expected: ["1", "2", "1", "2"],
  },
  inputs: { row: "`inputs`", value: 0, path: "inputs/subject", expected: ["0", "1"] },
  fields: {
    row: "fields of objects",
    value: { loss: 0.5, curve: Int16Array.of(3, 4) },
    path: "results/curve",
    expected: ["3", "4", "3", "4"],
  },
  linked: {
    row: "links to files of large results",
    value: Int16Array.of(3, 4),
    options: { container: "linked" },
    path: "comp_1/result_0",
    expected: ["3", "4"],
  },
  viewed: {
    row: "a view on files of large results",
    value: Int16Array.of(3, 4),
    options: { resultShape: [null, 2], container: "linked" },
    path: "result_0",
    expected: ["3", "4", "3", "4"],
  },
};

const places = () =>
  Object.entries(contents).map(([name, { path = "comp_1/result_0" }]) => {
    return `${join(folder, name)}.h5:${path}`;
  });

type Answer = { readonly values: readonly string[] } | { readonly error: string };

const answers = (command: string, args: readonly string[]): Answer[] =>
  execFileSync(command, [...args, ...places()], {
    stdio: ["ignore", "pipe", "ignore"],
    env: { ...process.env, LC_ALL: "C.UTF-8" },
  })
    .toString("utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Answer);

const python = (library: string) => () => answers("/usr/bin/python3", [script("read.py"), library]);

const parted = (place: string): readonly string[] => place.split(/:(?=[^:]*$)/);

/** What h5dump prints between the braces of the data. */
function dumped(place: string): Answer {
  const [file = "", path = ""] = parted(place);
  const { stdout, status, stderr } = spawnSync("h5dump", ["-y", "-w", "0", "-d", path, file]);
  if (status !== 0) return { error: stderr.toString("utf8") };
  const data = /DATA \{([\s\S]*?)\n {3}\}/.exec(stdout.toString("utf8"))?.[1] ?? "";
  const pair = /\{\s*([^,{}]+),\s*([^,{}]+?)\s*\}/g;
  const texts = data.replaceAll(pair, (_, re, im) => complex(re.trim(), im.trim())).split(",");
  return { values: texts.map((text) => text.trim().replace(/^"(.*)"$/, "$1")) };
}

const complex = (re: unknown, im: unknown): string =>
  `${re}${String(im).startsWith("-") ? "" : "+"}${im}j`;

async function inWasm(): Promise<Answer[]> {
  await h5wasm.ready;
  return places().map((place) => {
    const [path = "", name = ""] = parted(place);
    const file = new h5wasm.File(path, "r");
    try {
      const { value } = file.get(name) as h5wasm.Dataset;
      const elements = Array.from(value as ArrayLike<unknown>);
      return {
        values: elements.map((one) => {
          return Array.isArray(one)
            ? complex(one[0], one[1])
            : String(one).replace("Infinity", "inf");
        }),
      };
    } catch (error) {
      return { error: String(error) };
    } finally {
      file.close();
    }
  });
}

/** What each column of the table is called, and how it reads. */
const readers: Readonly<Record<string, () => Answer[] | Promise<Answer[]>>> = {
  h5py: python("h5py"),
  h5dump: () => places().map(dumped),
  h5wasm: inWasm,
  PyTables: python("tables"),
  "xarray, h5netcdf": python("h5netcdf"),
  "xarray, netCDF4": python("netcdf4"),
  Octave: () => answers("octave", ["--no-gui", "--quiet", script("read.m")]),
  "R, hdf5r": () => answers("Rscript", [script("read.r")]),
};

const isFlag = (value: string): boolean => value === "True" || value === "False";

/** Other forms of the right elements, by what the table calls them. */
const forms: Readonly<Record<string, (value: string) => string | undefined>> = {
  right: (value) => value,
  "as 1 and 0": (value) => (isFlag(value) ? String(Number(value === "True")) : undefined),
  "as TRUE, FALSE": (value) => (isFlag(value) ? value.toUpperCase() : undefined),
  "as pairs": (value) => {
    const [, re, im] = /^(.+)([+-].+)j$/.exec(value) ?? [];
    return `(${Number(re).toFixed(1)}, ${Number(im).toFixed(1)})`;
  },
};

function outcome(answer: Answer | undefined, { expected }: Content): string {
  if (answer === undefined || "error" in answer) return "cannot";
  const [form] =
    Object.entries(forms).find(([, of]) => {
      return expected.map(of).join("\n") === answer.values.join("\n");
    }) ?? [];
  return form ?? "cannot";
}

const asFloat32 = 'return a `Float32Array`, or give `resultDtype: "float32"`';
const consolidated = "`acme results FOLDER --consolidate` puts the results into the container";

/** What to do where a reader cannot, by row. */
const remedies: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "`float16`": { h5wasm: asFloat32, "xarray, netCDF4": asFloat32 },
  "complex numbers": { Octave: "it shows zeros: return real and imaginary parts as two outputs" },
  booleans: { Octave: "return 1 and 0; of `completed` it has nothing" },
  "text with letters beyond ASCII": {
    h5dump: "it prints their codes",
    Octave: 'what comes before it is there; name the variable: `load("-hdf5", "f.h5", "result_0")`',
  },
  "links to files of large results": { "xarray, h5netcdf": consolidated },
};

/** By MATLAB's documentation, which leaves all that is no number to the functions of its low level. */
const matlab = (row: string): string =>
  /text|complex|booleans/.test(row) ? "`H5D.read`" : "`h5read`";

type Row = readonly [title: string, outcomes: ReadonlyMap<string, string>];

/** The contents that all readers get right, a table of the others, and what to do below it. */
function tableOf(rows: readonly Row[]): string {
  const notes: string[] = [];
  const cell = (row: string, reader: string, found: string) => {
    if (found !== "cannot") return found;
    const remedy = `${reader}: ${remedies[row]?.[reader]}`;
    if (!notes.includes(remedy)) notes.push(remedy);
    return `cannot (${notes.indexOf(remedy) + 1})`;
  };
  const isRight = ([row, outcomes]: Row) =>
    [...outcomes.values()].every((found) => found === "right") && matlab(row) === "`h5read`";
  const right = rows.filter(isRight).map(([row]) => row);
  const lines = rows
    .filter((row) => !isRight(row))
    .map(([row, outcomes]) => {
      const cells = [...outcomes].map(([reader, found]) => cell(row, reader, found));
      return [row, ...cells, matlab(row)];
    });
  const head = ["", ...Object.keys(readers), "MATLAB"];
  const widths = head.map((_, at) => {
    return Math.max(3, ...[head, ...lines].map((cells) => (cells[at] as string).length));
  });
  const rule = widths.map((width) => "-".repeat(width));
  const all = [head, rule, ...lines].map((cells) => {
    return `| ${cells.map((cell, at) => cell.padEnd(widths[at] as number)).join(" | ")} |`;
  });
  const summary = `All these programs read ${right.join("; ")}. They differ in the following:`;
  return `${summary}\n\n${all.join("\n")}\n\n${notes.map((note, at) => `${at + 1}. ${note}`).join("\n")}\n`;
}

beforeAll(async () => {
  for (const [name, { value, options = {} }] of Object.entries(contents)) {
    const call = (subject: number) => (subject < 0 ? undefined : value);
    const fn = Object.defineProperty(call, "name", { value: name });
    const how = { outputDir: folder, debug: true, progress: false, logfile: false } as const;
    await new ParallelMap(fn, [0, 1]).compute({ ...options, ...how });
  }
});

/** Eight programs read twenty files each, which takes a minute where nothing else runs. */
const timeout = 900_000;

test("every reader gets the right elements, or the table gives a workaround", {
  timeout,
}, async () => {
  const rows = new Map<string, Map<string, string>>();
  const unreported: string[] = [];
  for (const [reader, read] of Object.entries(readers)) {
    const found = await read();
    for (const [at, content] of Object.values(contents).entries()) {
      const { row } = content;
      const cells = rows.get(row) ?? new Map<string, string>();
      rows.set(row, cells);
      const now = outcome(found[at], content);
      // Of several types in a row the worst counts.
      if (now !== "right" || !cells.has(reader)) cells.set(reader, now);
      if (now === "cannot" && remedies[row]?.[reader] === undefined) {
        unreported.push(`${reader}, ${row}: ${JSON.stringify(found[at])}`);
      }
    }
  }
  expect(unreported).toEqual([]);
  const [start, end] = ["<!-- readers: begin -->\n\n", "\n<!-- readers: end -->"];
  const text = readFileSync(page, "utf8");
  const [before = "", rest = ""] = text.split(start);
  expect(rest).toContain(end);
  const after = rest.slice(rest.indexOf(end));
  writeFileSync(page, before + start + tableOf([...rows]) + after);
});

test("pandas, R and xarray each load a sweep with failures in one line", { timeout }, async () => {
  const outputDir = join(folder, "sweep");
  const train = ({ lr, depth }: { lr: number; depth: number }) => {
    if (lr * depth > 3) throw new RangeError(`diverged, "at once"\nat depth ${depth}`);
    const extras = {
      best: depth === 2 ? -Infinity : null,
      "val/ok": true,
      peaks: new Array(depth).fill(1),
    };
    return { loss: -lr * depth, curve: [lr, depth], ...extras };
  };
  const map = new ParallelMap(train, grid({ lr: [0.5, 1], depth: [2, 4] }));
  await map.compute({ outputDir, onError: "continue", progress: false, nWorkers: 1, local: true });
  const results = await readResults(outputDir);
  for (const format of ["csv", "tsv", "jsonl"] as const) {
    await writeFile(join(outputDir, `t.${format}`), results.text(format));
  }
  const printed = (command: string, ...args: string[]) =>
    execFileSync(command, args, { cwd: outputDir, encoding: "utf8" }).trim().split("\n");
  const inPython = `
import h5py, pandas as pd, xarray as xr
for t in pd.read_csv("t.csv"), pd.read_csv("t.tsv", sep="\\t"), pd.read_json("t.jsonl", lines=True):
    print(t.loss.sum(), t.best.min(), list(t.status).index("failed"), len(t))
for engine in "h5netcdf", "netcdf4":
    d = xr.merge(xr.open_dataset("train.h5", group=g, engine=engine) for g in ("inputs", "results"))
    print(float(d.loss.sum()), d.curve.dims, float(d.curve.isel(call=d.loss.argmin("call"))[1]))
print(h5py.File("train.h5")["results/loss"][:].tolist())`;
  expect(printed("/usr/bin/python3", "-c", inPython)).toEqual([
    ...new Array(3).fill("-5.0 -inf 3 4"),
    ...new Array(2).fill("-5.0 ('call', 'curve_dim_1') 4.0"),
    "[-1.0, -2.0, -2.0, nan]",
  ]);
  const inR = `for (t in list(read.csv("t.csv"), read.delim("t.tsv")))
    cat(sum(t$loss, na.rm = TRUE), t$best[1], which(t$status == "failed"), nrow(t), "\\n")`;
  const lines = printed("Rscript", "-e", inR).map((line) => line.trim());
  expect(lines).toEqual(new Array(2).fill("-5 -Inf 4 4"));
});
