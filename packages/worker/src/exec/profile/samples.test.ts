// Samples of a long time take no more room than those of a short one, and none is lost by that.
import { expect, it } from "vitest";
import { Samples } from "./samples.js";

const frame = (functionName: string, url = "/home/ada/a.js") => ({
  functionName,
  url,
  lineNumber: 4,
  columnNumber: 1,
});
const nodes = [
  { id: 1, callFrame: frame("(root)", ""), children: [2, 4, 5] },
  {
    id: 2,
    callFrame: frame("#call", "/x/node_modules/@acme/worker/dist/bundle/a.js"),
    children: [3],
  },
  { id: 3, callFrame: frame("hot"), children: [6] },
  { id: 4, callFrame: frame("(garbage collector)", "") },
  { id: 5, callFrame: frame("(program)", "") },
  { id: 6, callFrame: frame("readFileSync", "node:fs"), children: [7] },
  { id: 7, callFrame: frame("tryReadSync", "node:fs") },
];
const all = { startMs: 0, stopMs: Number.POSITIVE_INFINITY, functionName: undefined };

it("merges old samples without losing counts", () => {
  const limits = { sampledMs: 100, sampledCounts: 300, sampledCalls: 100, sampledDepth: 100 };
  const samples = new Samples(limits);
  const seconds = 2_000;
  for (let second = 0; second < seconds; second++) {
    const times = { startTime: second * 1e6, timeDeltas: [0, 1e5, 1e5, 1e5, 1e5] };
    const profile = { nodes, samples: [3, 4, 5, 7, 2], ...times };
    samples.add(profile, { ended: [], running: "hot", clockMs: 1e9 });
  }
  const tree = samples.tree(all);
  // Idle time counts for nobody.
  expect(tree.count).toBe(4 * seconds);
  const [worker, hot] = [...tree.children.values()];
  expect([hot?.identifier, hot?.count]).toEqual(["hot;/home/ada/a.js;5", 3 * seconds]);
  expect([...hot!.children.values()].map((one) => [one.description.name, one.count])).toEqual([
    ["readFileSync", seconds],
    ["(garbage collector)", seconds],
  ]);
  expect([worker?.description.name, worker?.count]).toEqual(["(worker)", seconds]);
  const last = samples.tree({ ...all, startMs: 1e9 + (seconds - 10) * 1_000 });
  expect(last.count).toBe(40);
  expect(samples.tree({ ...all, functionName: "other" }).count).toBe(0);
});
