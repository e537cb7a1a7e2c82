// A differential test against real NumPy, 1.x and the newest: whatever its dtype, byte order, layout and
// place in the returned value, an array has here the values that it has there, or stays an opaque pickle.
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Client,
  each,
  LocalCluster,
  ParallelMap,
  PythonObject,
  python,
  readSerialized,
} from "@acme/client";
import { asArray } from "@acme/hdf5";
import { Serialized } from "@acme/protocol";
import { readPython } from "@acme/python";
import { afterAll, describe, expect, it } from "vitest";
import { install } from "../harness/python-environments.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";
import { numpyCases } from "./numpy-cases.js";
import { SharedSite } from "./shared-site.js";

interface Contents {
  readonly dtype: string;
  readonly shape: readonly number[];
  /** In C order: texts, or little-endian bytes in base64. */
  readonly elements: string | readonly string[];
}

interface Case {
  readonly case: readonly string[];
  /** To the array in the returned value. */
  readonly path: readonly (string | number)[];
  /** Null: JavaScript has no form for it. */
  readonly expected: Contents | null;
  readonly isSubclass: boolean;
}

const seed = Number(process.env.ACME_TEST_SEED ?? 1);
const named = (name: string) => python.source<(...args: unknown[]) => unknown>(numpyCases, name);

function contentsOf(array: unknown): Contents | null {
  if (array instanceof PythonObject) return null;
  const { data, shape, dtype } = asArray(array);
  if (!ArrayBuffer.isView(data)) return { dtype, shape, elements: data };
  const elements = Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("base64");
  return { dtype, shape, elements };
}

const arrayIn = (value: unknown, { path }: Case): unknown =>
  path.reduce((part, step) => (part as Record<string | number, unknown>)[step], value);

async function start(context: SkippableContext, name: string, numpy: string) {
  let executable = "";
  try {
    executable = install(name, [numpy, "dask", "distributed", "h5py"]).python;
  } catch (error) {
    skipWithReason(context, `${numpy} cannot be installed here`, error);
  }
  const folder = mkdtempSync(join(tmpdir(), "acme-numpy-"));
  const cluster = await LocalCluster.start({ nWorkers: 1, python: { workers: 1, executable } });
  const client = await Client.connect(cluster);
  const call = (fn: string, ...args: unknown[]) => client.submit(named(fn), args).result();
  const json = async <T>(fn: string, ...args: unknown[]): Promise<T> =>
    JSON.parse((await call(fn, ...args)) as string);
  const cases = await json<Case[]>("sample", seed);
  const map = new ParallelMap(named("returned"), each(cases.map((one) => one.case)));
  const close = async () => {
    await client.close();
    await cluster.close();
    rmSync(folder, { recursive: true, force: true });
  };
  return { client, executable, folder, call, json, cases, map, [Symbol.asyncDispose]: close };
}

describe.each([
  ["numpy-1", "numpy<2"],
  ["numpy-newest", "numpy"],
])("%s", { timeout: 600_000 }, (name, numpy) => {
  const site = new SharedSite((context) => start(context, name, numpy));
  afterAll(() => site[Symbol.asyncDispose]());

  it("is read from pickles of every protocol", async (context) => {
    const { json } = await site.for(context);
    for (const one of await json<(Case & { protocol: number; frames: string[] })[]>("pickles")) {
      const frames = one.frames.map((frame) => Buffer.from(frame, "base64"));
      const value = readPython(new Serialized({ serializer: "pickle", writeable: [] }, frames));
      expect(contentsOf(arrayIn(value, one)), `${one.case} ${one.protocol}`).toEqual(one.expected);
    }
  });

  it("keeps its values through submit and back", async (context) => {
    const { cases, call, json } = await site.for(context);
    const check = async (one: Case) => {
      const array = arrayIn(await call("returned", one.case), one);
      // Dask's own serializer names the subclass, which then stays a handle.
      const isHandle = one.isSubclass && array instanceof PythonObject;
      if (!isHandle) expect(contentsOf(array), `${one.case}`).toEqual(one.expected);
      if (one.expected === null) return;
      expect(await json("received", array), `${one.case}`).toEqual(one.expected);
    };
    await Promise.all(cases.map(check));
  });

  it("keeps its values in the memory output of a map", async (context) => {
    const { client, cases, map } = await site.for(context);
    const values = await map.compute({ client, output: "memory", progress: false });
    for (const [i, one] of cases.entries()) {
      expect(contentsOf(arrayIn(values[i], one)), `${one.case}`).toEqual(one.expected);
    }
  });

  async function checkFiles(context: SkippableContext, cases: Case[], paths: readonly string[]) {
    const { call, json } = await site.for(context);
    const check = async (one: Case, i: number) => {
      const path = paths[i] as string;
      const [step = 0] = one.path;
      const what = `${one.case} in ${path}`;
      if (one.expected === null) expect(await call("is_pickled", path, one.case), what).toBe(true);
      else if (typeof step === "number") {
        expect(await json("in_file", path, `result_${step}`), what).toEqual(one.expected);
      } else {
        expect(contentsOf(arrayIn(await readSerialized(path), one)), what).toEqual(one.expected);
      }
    };
    await Promise.all(cases.map(check));
  }

  it("keeps its values in the files of a map", async (context) => {
    const { client, cases, map, folder } = await site.for(context);
    const paths = await map.compute({ client, outputDir: join(folder, "all"), progress: false });
    await checkFiles(context, cases, paths);
  });

  it("keeps its values if it is large and Python writes it directly", async (context) => {
    const { client, executable, folder, json } = await site.for(context);
    const cases = await json<Case[]>("large_sample", seed);
    const marks = join(folder, "written");
    const inputs = each(cases.map((one) => one.case));
    const map = new ParallelMap(named("returned_and_watched"), inputs, marks);
    const options = { client, python: executable, outputDir: join(folder, "large") };
    await checkFiles(context, cases, await map.compute({ ...options, progress: false }));
    for (const [i, one] of cases.entries()) {
      const [dtype = "", order, layout = ""] = one.case;
      const isLittle = order === "<" || /^.1$/.test(dtype);
      const isPlain = /^[iufc]/.test(dtype) && isLittle && !/F|rolled|strided/.test(layout);
      expect(existsSync(join(marks, `${i}`)), `${one.case}`).toBe(isPlain);
    }
  });

  it("returns a scalar without a JavaScript form as a handle", async (context) => {
    const { client } = await site.for(context);
    const scalars = new ParallelMap(named("scalar"), ["f4", "f2", "c16"]);
    const handle = { value: expect.any(PythonObject) };
    expect(await scalars.compute({ client, output: "memory", progress: false })).toEqual([
      { value: 1 },
      handle,
      handle,
    ]);
  });

  it("does not drop the masks of rows by stacking them", async (context) => {
    const { client, folder } = await site.for(context);
    const options = { client, outputDir: join(folder, "rows"), progress: false };
    const [path] = await new ParallelMap(named("masked_rows"), [0, 1]).compute(options);
    expect(path).toMatch(/\.pickle$/);
  });
});
