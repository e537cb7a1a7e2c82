// A worker that dies is restarted, one that was asked to stop is not, and a nanny never waits for
// ever. The tests feed events in, read the outbox, and pass time as a number.
import { describe, expect, it } from "vitest";
import { nannyExitCodes } from "../../limits.js";
import {
  type NannyEvent,
  type NannyOptions,
  type NannyOutbox,
  type NannyState,
  newNannyOutbox,
  newNannyState,
  step,
} from "./nanny.js";

class Bench {
  readonly state: NannyState;
  nowMs = 1_000;

  constructor(options: Partial<NannyOptions> = {}) {
    this.state = newNannyState({ memoryLimitBytes: null, ...options });
  }

  step(...events: NannyEvent[]): NannyOutbox {
    const out = newNannyOutbox();
    step(this.state, events, this.nowMs, out);
    return out;
  }

  wait(ms: number): NannyOutbox {
    this.nowMs += ms;
    return this.step();
  }
}

const crash: NannyEvent = { type: "exited", code: null, signal: "SIGSEGV" };
const started: NannyEvent = { type: "started", pid: 7 };
const registered: NannyEvent = { type: "registered" };

function running(options: Partial<NannyOptions> = {}): Bench {
  const bench = new Bench(options);
  expect(bench.step().start).toEqual({ attempt: 1 });
  bench.step(started, registered);
  return bench;
}

describe("a nanny and its child", () => {
  it.each([
    [false, "warn"],
    [true, "info"],
  ])("kills one that leaves too slowly; the cluster ends: %s", (clusterEnds, level) => {
    const bench = running();
    bench.step({ type: "leave", graceMs: 500, clusterEnds });
    const log = [{ level, fields: { workerPid: 7 } }];
    expect(bench.wait(500)).toMatchObject({ signals: ["SIGKILL"], log });
  });

  it("restarts at once at first, then waits longer each time", () => {
    const bench = new Bench();
    bench.step();
    const delays: number[] = [];
    for (let i = 0; i < 6; i++) {
      bench.step(started);
      const out = bench.step(crash);
      delays.push(out.start === null ? (out.wakeAtMs ?? 0) - bench.nowMs : 0);
      if (out.start === null) bench.wait(delays.at(-1)!);
    }
    expect(delays).toEqual([0, 0, 0, 500, 1_000, 2_000]);
  });

  it("does not signal the replacement of a worker that exited while being stopped", () => {
    const bench = running();
    const kill: NannyEvent = { type: "request", requestId: 1, request: { op: "kill", timeout: 5 } };
    const out = bench.step(kill, { type: "exited", code: 0, signal: null });
    expect([out.start, out.signals]).toEqual([{ attempt: 1 }, []]);
  });

  it.each([75, 78])("does not start a worker again that gave up with %d", (code) => {
    const bench = running();
    const out = bench.step({ type: "exited", code, signal: null });
    expect(out.exit).toEqual({ code });
    expect(bench.wait(60_000).start).toBeNull();
  });

  it("restarts a worker that gave up while a request was stopping it", () => {
    const bench = running();
    bench.step({ type: "request", requestId: 1, request: { op: "restart" } });
    const out = bench.step({ type: "exited", code: 75, signal: null });
    expect(out.start).toEqual({ attempt: 1 });
  });

  it("resets the restart count once the child has registered", () => {
    const bench = new Bench();
    bench.step();
    for (let i = 0; i < 3; i++) bench.step(started, crash);
    expect(bench.step(started, crash).start).toBeNull();
    bench.wait(500);
    bench.step(started, registered);
    expect(bench.step(crash).start).toEqual({ attempt: 1 });
  });

  it("gives up on a child that never registers, and names what to check", () => {
    const bench = new Bench();
    let out = bench.step();
    for (let i = 0; i < 12; i++) {
      out = bench.step(started, crash);
      if (out.exit === null && out.start === null) bench.wait(30_000);
    }
    expect(out.exit).toEqual({ code: nannyExitCodes.crashLoop });
    expect(out.log.at(-1)?.message).toContain("giving up");
    expect(bench.wait(1_000_000)).toEqual(newNannyOutbox());
  });

  it("gives up sooner only as long as no child was registered", () => {
    const fresh = new Bench({ firstStarts: 2 });
    const served = running({ firstStarts: 2 });
    fresh.step();
    served.step(crash);
    const exits = [fresh, served].map((bench) => {
      bench.step(started, crash);
      return bench.step(started, crash).exit;
    });
    expect(exits).toEqual([{ code: nannyExitCodes.crashLoop }, null]);
  });

  it("exits with a child that was asked to leave", () => {
    const bench = running();
    const out = bench.step({ type: "exited", code: 0, signal: null });
    expect(out.exit).toEqual({ code: nannyExitCodes.asked });
    expect(out.start).toBeNull();
  });

  it("tries again when the process cannot be made", () => {
    const bench = new Bench();
    bench.step();
    const out = bench.step({ type: "start-failed", message: "EAGAIN" });
    expect(out.start).toEqual({ attempt: 2 });
    expect(out.log[0]?.message).toContain("EAGAIN");
  });
});

describe("a nanny and memory", () => {
  it("sends SIGKILL to a child over 95 % of its limit, then restarts it", () => {
    const bench = running({ memoryLimitBytes: 1_000 });
    expect(bench.step({ type: "memory", treeBytes: 950 }).signals).toEqual([]);
    const killed = bench.step({ type: "memory", treeBytes: 951 });
    expect(killed.signals).toEqual(["SIGKILL"]);
    expect(killed.log.map(({ message }) => message)).toEqual([
      "The worker is near its memory limit and is being restarted",
    ]);
    expect(bench.wait(9_999).signals).toEqual([]);
    expect(bench.wait(1).signals).toEqual(["SIGKILL"]);
    const out = bench.step({ type: "exited", code: null, signal: "SIGKILL" });
    expect(out.start).toEqual({ attempt: 1 });
  });

  it("kills the process of one task where that is enough, and the worker where it is not", () => {
    const bench = running({ memoryLimitBytes: 1_000 });
    const tooMuch = { type: "memory", treeBytes: 1_500, largest: { pid: 77, bytes: 900 } } as const;
    const first = bench.step(tooMuch);
    expect(first.killDescendants).toEqual([77]);
    expect(first.signals).toEqual([]);
    expect(bench.step(tooMuch).signals).toEqual(["SIGKILL"]);
  });

  it("kills the worker at once if its largest child is not what takes the memory", () => {
    const bench = running({ memoryLimitBytes: 1_000 });
    const out = bench.step({ type: "memory", treeBytes: 1_500, largest: { pid: 77, bytes: 100 } });
    expect(out.killDescendants).toEqual([]);
    expect(out.signals).toEqual(["SIGKILL"]);
  });

  it("restarts the child even if it exited with code 0", () => {
    const bench = running({ memoryLimitBytes: 1_000 });
    bench.step({ type: "memory", treeBytes: 2_000 });
    expect(bench.step({ type: "exited", code: 0, signal: null }).start).toEqual({ attempt: 1 });
  });
});

describe("requests to a nanny", () => {
  it("a child that is to leave is not killed while programs of its tasks clean up", () => {
    const bench = running();
    bench.step({ type: "leave", graceMs: 500 });
    bench.step({ type: "cleans-up", ms: 5_000 });
    bench.nowMs += 500;
    expect(bench.step()).toMatchObject({ signals: [], wakeAtMs: bench.nowMs + 4_500 });
    bench.nowMs += 4_500;
    expect(bench.step().signals).toEqual(["SIGKILL"]);
  });

  it("kill ends the child, and a fresh one follows; instantiate waits for it", () => {
    const bench = running();
    const kill = bench.step({ type: "request", requestId: 1, request: { op: "kill", timeout: 3 } });
    expect(kill.signals).toEqual(["SIGTERM"]);
    expect(kill.replies).toEqual([]);
    expect(kill.wakeAtMs).toBe(bench.nowMs + 3_000);
    const gone = bench.step({ type: "exited", code: 0, signal: null });
    expect(gone.replies).toEqual([{ requestId: 1, reply: { status: "OK" } }]);
    expect(gone.start).toEqual({ attempt: 1 });
    const start = bench.step({ type: "request", requestId: 2, request: { op: "instantiate" } });
    expect(start.start).toBeNull();
    expect(bench.step(started, registered).replies).toEqual([{ requestId: 2, reply: "running" }]);
  });

  it("kill just after a crash lets the pending restart continue", () => {
    const bench = running();
    const kill = { type: "request", requestId: 1, request: { op: "kill", timeout: 3 } } as const;
    const out = bench.step(crash, kill);
    expect(out.replies).toEqual([{ requestId: 1, reply: { status: "OK" } }]);
    expect(out.start).toEqual({ attempt: 1 });
  });

  it("restart ends and starts it, and answers when it is registered", () => {
    const bench = running();
    const out = bench.step({ type: "request", requestId: 1, request: { op: "restart" } });
    expect(out.signals).toEqual(["SIGTERM"]);
    expect(bench.wait(10_000).signals).toEqual(["SIGKILL"]);
    expect(bench.step({ type: "exited", code: null, signal: "SIGKILL" }).start).not.toBeNull();
    expect(bench.step(started, registered).replies).toEqual([{ requestId: 1, reply: "OK" }]);
  });

  it("refuses a restart that takes too long", () => {
    const bench = running();
    bench.step({ type: "request", requestId: 1, request: { op: "restart" } }, crash);
    const out = bench.wait(60_000);
    expect(out.replies).toMatchObject([{ requestId: 1, reply: { status: "error" } }]);
  });

  it("terminate ends the nanny too, at once if there is no child", () => {
    const bench = running();
    bench.step({ type: "request", requestId: 1, request: { op: "terminate" } });
    expect(bench.step(crash).exit).toEqual({ code: 0 });
    const idle = new Bench();
    expect(idle.step({ type: "leave", graceMs: 1_000 }).exit).toEqual({ code: 0 });
  });

  it("close_gracefully makes any exit deliberate", () => {
    const bench = running();
    const out = bench.step({ type: "request", requestId: 1, request: { op: "close_gracefully" } });
    expect(out.replies).toEqual([{ requestId: 1, reply: { status: "OK" } }]);
    expect(bench.step(crash).exit).toEqual({ code: 0 });
  });

  it("signals a child that was stopped before it had spawned", () => {
    const bench = new Bench();
    bench.step();
    bench.step({ type: "request", requestId: 1, request: { op: "kill" } });
    expect(bench.step(started).signals).toEqual(["SIGTERM"]);
  });
});
