// Silent workers: when their machines are probed, and what follows if the probe fails.
import { expect, it } from "vitest";
import { play } from "../../../scenarios/run.js";
import { coreLimits } from "../../limits.js";
import { newOutbox } from "../../outbox.js";
import { step } from "../step.js";

const { probeAfterMs } = coreLimits;

function silentWorkers() {
  const text = ["worker w1", "worker w2", "client c1", "graph c1 inc-1 inc-2"];
  const { state, nowMs } = play(text.map((one) => `${one}\n----\n`).join("\n")).world;
  const at = (afterMs: number, ...events: Parameters<typeof step>[1]) => {
    const out = newOutbox();
    step(state, events, nowMs + afterMs, out);
    return out;
  };
  return { state, at };
}

it("probes each silent worker's machine once per interval", () => {
  const { at } = silentWorkers();
  expect(at(probeAfterMs - 1).probes).toEqual([]);
  expect(at(probeAfterMs + 1).probes).toHaveLength(2);
  expect(at(probeAfterMs + 500).probes).toEqual([]);
  expect(at(2 * probeAfterMs + 2).probes).toHaveLength(2);
});

it("probes many silent workers in batches, and misses none", () => {
  const { probesAtOnce, probePauseMs } = coreLimits;
  const text = Array.from({ length: probesAtOnce + 7 }, (_, i) => `worker w${i}\n----\n`);
  const { state, nowMs } = play(text.join("\n")).world;
  const probed = (afterMs: number) => {
    const out = newOutbox();
    step(state, [], nowMs + afterMs, out);
    return out.probes.map(({ address }) => address);
  };
  const parts = [0, probePauseMs - 1, probePauseMs].map((ms) => probed(60_000 + ms));
  expect(parts.map(({ length }) => length)).toEqual([probesAtOnce, 0, 7]);
  expect(new Set(parts.flat()).size).toBe(probesAtOnce + 7);
});

it("removes an unreachable worker, and reports why", () => {
  const { state, at } = silentWorkers();
  const [first] = at(probeAfterMs + 1).probes;
  if (first === undefined) throw new Error("nobody is silent");
  const { link, address } = first;
  const out = at(probeAfterMs + 2, { type: "worker-unreachable", link, reason: "no way" });
  expect(state.workers.has(address)).toBe(false);
  expect([state.workers.size, state.counters.workersLost]).toEqual([1, 1]);
  expect(out.log.map(({ text }) => text).join()).toContain("cannot be reached: no way");
});

it("keeps a worker that sent a message during its probe", () => {
  const { state, at } = silentWorkers();
  const [first] = at(probeAfterMs + 1).probes;
  if (first === undefined) throw new Error("nobody is silent");
  const { link, address } = first;
  const beat = {
    op: "heartbeat_worker",
    address,
    now: 0,
    metrics: new Map(),
    executing: new Map(),
  } as const;
  at(probeAfterMs + 2, { type: "request", requestId: 99, link, request: beat as never });
  at(probeAfterMs + 3, { type: "worker-unreachable", link, reason: "no way" });
  expect(state.workers.has(address)).toBe(true);
});

it("asks the nanny to replace a silent Python worker", () => {
  const text = ["worker w1 python nanny=tcp://n1:1", "worker w2 python"];
  const { state, nowMs } = play(text.map((one) => `${one}\n----\n`).join("\n")).world;
  const out = newOutbox();
  step(state, [], nowMs + 300_001, out);
  expect(state.workers.size).toBe(0);
  expect(out.calls.map(({ address, request }) => [address, request.op])).toEqual([
    ["tcp://n1:1", "kill"],
  ]);
});
