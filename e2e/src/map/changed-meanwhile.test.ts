// A program changes its objects, arrays and variables while calls are queued. Each call gets the
// values from the time of its submission.
import { join } from "node:path";
import { delayed, each, getTaskContext, ParallelMap, ref, shared } from "@acme/client";
import { expect, test } from "vitest";
import { mapSite, temporaryFolder } from "./fixtures/map-site.js";

const { here: quiet } = mapSite();

/** Asks three times, each after a change, before any call can have been made. */
async function thrice<T>(ask: (i: number) => Promise<T>): Promise<T[]> {
  const asked: Promise<T>[] = [];
  for (const i of [1, 2, 3]) asked.push(ask(i));
  return Promise.all(asked);
}

test("a map computes with its arguments as they were at compute()", async () => {
  const settings = { band: 0, deep: { gain: 0 } };
  const image = new Float64Array(20_000);
  const frames = [{ v: 0 }, { v: 0 }];
  let captured = 0;
  const memory = { ...quiet(), output: "memory" } as const;
  const got = await thrice((i) => {
    settings.band = i;
    settings.deep.gain = i;
    image.fill(i);
    frames[1]!.v = i;
    captured = i;
    const f = (frame: { v: number }, { band, deep }: typeof settings, pixels: Float64Array) =>
      [frame.v, band, deep.gain, pixels[19_999], captured].join("");
    return new ParallelMap(f, frames, settings, shared(image)).compute(memory);
  });
  expect(got).toEqual([
    ["01111", "11111"],
    ["02222", "22222"],
    ["03333", "33333"],
  ]);
});

test("arguments keep their submitted values in queued, retried and debug calls", async () => {
  const settings = { band: 0 };
  const items = Array.from({ length: 30 }, () => settings);
  const flaky = ({ band }: typeof settings) => {
    if (getTaskContext()?.attempt === 1) throw new Error("once more");
    return band;
  };
  const memory = { ...quiet(), output: "memory" } as const;
  const retries = { max: 1, backoffMs: 10 };
  const waiting = thrice(async (i) => {
    settings.band = i;
    const all = new ParallelMap(flaky, items).compute({ ...memory, retries, maxInFlight: 4 });
    return [...new Set(await all)];
  });
  const debugging = thrice((i) => {
    settings.band = i;
    const options = { band: each([settings]) };
    const f = ({ band }: { band: typeof settings }) => band.band;
    return new ParallelMap(f, options).compute({ ...memory, debug: true });
  });
  expect(await waiting).toEqual([[1], [2], [3]]);
  expect(await debugging).toEqual([[1], [2], [3]]);
});

test("an input that is read during the map has its value at the time of reading", async () => {
  const reused = function* () {
    const item = { i: 0 };
    for (item.i = 1; item.i <= 3; item.i++) yield item;
  };
  const map = new ParallelMap(({ i }: { i: number }) => i, each(reused));
  expect(await map.compute({ ...quiet(), output: "memory" })).toEqual([1, 2, 3]);
});

test("run records and failure reports show the arguments as submitted", async () => {
  const settings = { band: 1 };
  let offset = 10;
  const outputDir = join(temporaryFolder(), "records");
  const f = (x: number, { band }: typeof settings) => x + band + offset;
  const computing = new ParallelMap(f, [1, 2], settings).compute({ ...quiet(), outputDir });
  settings.band = 5;
  offset = 50;
  await computing;
  const again = await ParallelMap.open(outputDir);
  expect(again.calls).toEqual([
    [1, { band: 1 }],
    [2, { band: 1 }],
  ]);
  expect(await again.compute({ ...quiet(), output: "memory" })).toEqual([12, 13]);
  const broken = (_x: number, _settings: typeof settings) => {
    throw new Error("no");
  };
  const failing = new ParallelMap(broken, [1], settings).compute({ ...quiet(), output: "memory" });
  settings.band = 6;
  await expect(failing).rejects.toMatchObject({ failures: [{ args: [1, { band: 5 }] }] });
});

test("single calls and graphs keep their submitted arguments, also beside a pending future", async () => {
  const { client } = quiet();
  const settings = { band: 0 };
  const f = (x: unknown, { band }: typeof settings) => `${x}${band}`;
  const lazy = delayed(f);
  const futures = [1, 2, 3].flatMap((i) => {
    settings.band = i;
    const first = client.submit((x: number) => x, [7]);
    const graph = { [`a${i}`]: [f, "g", settings], [`b${i}`]: [f, ref(`a${i}`), settings] };
    return [
      client.submit(f, [first, settings] as never),
      client.compute(lazy(lazy("d", settings), settings)),
      client.compute(graph)[`b${i}`]!,
    ];
  });
  settings.band = 9;
  const got = await client.gather(futures);
  expect(got).toEqual(["71", "d11", "g11", "72", "d22", "g22", "73", "d33", "g33"]);
});
