// A report is one file whose script reads what it carries, whatever people have written into it.
import { createHash } from "node:crypto";
import { expect, it, onTestFinished, vi } from "vitest";
import { play } from "../../scenarios/run.js";
import { buildRecording, renderReport } from "./report.js";

const odd = "</script><script>alert(1)</script><!-- <b>$& $1 \u2028";

const after = (commands: readonly string[]) =>
  play(commands.map((one) => `${one}\n----\n`).join("\n")).world.state;

const pageAbout = (commands: readonly string[], startMs = 0) => pageOf(after(commands), startMs);

async function pageOf(state: ReturnType<typeof after>, startMs = 0) {
  const root = { name: odd, file: "", line: 0, value: 0, children: [] };
  const recording = await buildRecording(state, {
    title: odd,
    startMs,
    code: odd,
    loop: { busyMs: 1, longestStepMs: 1 },
    workers: [],
    profile: { samples: 0, workers: 0, workerCount: 1, root },
  });
  return { recording, page: await renderReport(recording) };
}

it("embeds the recording as data that cannot close its script element", async () => {
  const { recording, page } = await pageAbout([
    "worker w1\nclient c1",
    "graph c1 inc-1 inc-2",
    "err w1 inc-1",
  ]);
  const data = /<script type="application\/json" id="recording">(.*?)<\/script>/s.exec(page)?.[1];
  expect(JSON.parse(data ?? "")).toEqual(JSON.parse(JSON.stringify(recording)));
  expect(recording.failures.failures.map(({ key }) => key)).toEqual(["inc-1"]);
  expect(recording.tasks.map(({ key, state }) => [key, state])).toEqual([["inc-1", "erred"]]);
  expect(recording.status.ended).toEqual({ finished: 0, erred: 1 });
  expect(page).not.toContain("<script>alert");
  expect(page).toContain("<title>&lt;/script&gt;&lt;script&gt;alert(1)");
  expect(page.match(/<script/g)).toHaveLength(2);
  expect(page.match(/<\/script/g)).toHaveLength(2);
});

it("allows its own script and style, and nothing from elsewhere", async () => {
  const { page } = await pageAbout(["worker w1"]);
  const policy = /http-equiv="content-security-policy" content="([^"]*)"/.exec(page)?.[1];
  const hash = (part: string | undefined) =>
    createHash("sha256")
      .update(part ?? "")
      .digest("base64");
  const script = /<script type="module">(.*)<\/script>/s.exec(page)?.[1];
  const style = /<style>(.*?)<\/style>/s.exec(page)?.[1];
  expect(script?.length).toBeGreaterThan(10_000);
  expect(policy).toContain("default-src 'none'");
  expect(policy).toContain(`script-src 'sha256-${hash(script)}'`);
  expect(policy).toContain(`style-src 'sha256-${hash(style)}'`);
  expect(page).not.toMatch(/<script[^>]* src=|<link[^>]*stylesheet/);
});

it("omits failures from before the recording", async () => {
  const before = ["worker w1\nclient c1", "graph c1 inc-1", "err w1 inc-1"];
  const { recording } = await pageAbout(before, 1e15);
  expect([recording.failures, recording.tasks]).toMatchObject([{ count: 0, failures: [] }, []]);
});

it("yields to the event loop between failed tasks", async () => {
  const keys = Array.from({ length: 50 }, (_, i) => `inc-${i}`);
  const begin = ["worker w1 threads=50\nclient c1", `graph c1 ${keys.join(" ")}`];
  const state = after([...begin, keys.map((key) => `err w1 ${key}`).join("\n")]);
  // Each look at the clock finds the turn's time used up, as it is with a long story to search.
  let nowMs = performance.now();
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 1_000));
  let turns = 0;
  const count = () => {
    turns += 1;
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  onTestFinished(() => {
    clearImmediate(next);
    clock.mockRestore();
  });
  const { recording } = await pageOf(state);
  expect(recording.tasks).toHaveLength(50);
  expect(turns).toBeGreaterThan(20);
});
