// MPI ranks refuse to start if they are too few, use no CPU while idle, and exit together.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { beforeEach, describe, expect, it } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { type MpiKind, MpiSite } from "./fixtures/launchers.js";

beforeEach(needsProc);

const program = (name: string) => fileURLToPath(new URL(`fixtures/${name}`, import.meta.url));

/** Seconds of processor time that a process has had, which the kernel counts in hundredths. */
function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

const isAlive = (pid: number): boolean => {
  try {
    return !/^State:\tZ/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return false;
  }
};

interface Places {
  readonly program: number;
  readonly places: readonly {
    readonly pid: number;
    readonly parent: number;
    readonly threads: readonly string[];
  }[];
}

/** What the waiting program says first. */
async function whoComputes(running: { stdout: NodeJS.ReadableStream | null }): Promise<Places> {
  const [line] = await once(running.stdout as NodeJS.ReadableStream, "data");
  return JSON.parse(String(line));
}

describe.each<MpiKind>(["openmpi", "mpich"])("under %s", (kind) => {
  it("fails with a single rank, and states how many to start", async (context) => {
    using site = new MpiSite(kind, context);
    const { exitCode, stderr } = await site.run(kind, 1, [program("death.mjs")], { reject: false });
    expect(stderr).toMatch(/1 process was started: .* start 2, as in mpirun -np 2/);
    expect(exitCode).toBe(1);
  });

  it("stops all ranks if a model kills one, and names the rank and the call", async (context) => {
    using site = new MpiSite(kind, context);
    const { exitCode, stderr } = await site.run(kind, 3, [program("death.mjs")], { reject: false });
    expect(stderr).toMatch(/rank [12] died \(SIGKILL\) and had begun call 17 of simulate/);
    expect(stderr).toMatch(/rank [12] is gone, .* of simulate: this ends all ranks/);
    expect(stderr).not.toContain("CancelledError");
    expect(exitCode).not.toBe(0);
  });

  it("idle ranks use almost no CPU, and exit when the program ends", async (context) => {
    using site = new MpiSite(kind, context);
    const running = site.run(kind, 3, [program("waiting.mjs")], { stdin: "pipe" });
    const { places } = await whoComputes(running);
    for (const { threads } of places) expect(threads).toEqual(["3", "3"]);
    const pids = [...new Set(places.flatMap(({ pid, parent }) => [pid, parent]))];
    expect(pids).toHaveLength(4);
    await sleep(1_500);
    const before = pids.map(cpuSeconds);
    await sleep(3_000);
    const used = pids.map((pid, at) => cpuSeconds(pid) - (before[at] as number));
    // A rank that polls takes all three seconds. Heartbeats and usage measurements take up to 0.1.
    expect(Math.max(...used)).toBeLessThan(0.15);
    running.stdin.write("go on\n");
    const { exitCode } = await running;
    expect(exitCode).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
  });

  it("several ranks run each call together, with any number of teams", async (context) => {
    using site = new MpiSite(kind, context);
    const found = [];
    for (const ranks of [3, 7]) {
      const { stdout } = await site.run(kind, ranks, [program("teams.mjs")]);
      const { size, ...rest } = JSON.parse(stdout);
      expect(size).toBe((ranks - 1) / 2);
      found.push(rest);
    }
    expect(found[0].found.map(([sum]: number[]) => sum)).toEqual([21, 41, 61, 81, 101]);
    expect(found[0].after).toEqual([2]);
    expect(found[1]).toEqual(found[0]);
  });

  it("an error on all team members fails the call; on one member it stops all ranks", async (context) => {
    using site = new MpiSite(kind, context);
    const { stdout } = await site.run(kind, 3, [program("teams.mjs"), "throws"]);
    const { found, after } = JSON.parse(stdout);
    expect([found, after]).toEqual([[true, "nobody can", 3], [2]]);
    const args = [program("teams.mjs"), "throws alone"];
    const { exitCode, stderr } = await site.run(kind, 3, args, { reject: false });
    expect(stderr).toContain("member 1 has failed, and member 0 does not end");
    expect(stderr).toContain("RangeError: member 1 cannot");
    expect(exitCode).not.toBe(0);
  });

  it("fails if ranks do not divide into teams, or if a member dies", async (context) => {
    using site = new MpiSite(kind, context);
    const few = await site.run(kind, 4, [program("teams.mjs")], { reject: false });
    expect(few.stderr).toMatch(/4 processes were started: .* start 3 or 5, as in/);
    const dead = await site.run(kind, 5, [program("teams.mjs"), "dies"], { reject: false });
    expect([few.exitCode, dead.exitCode]).not.toContain(0);
    expect(dead.timedOut).toBe(false);
  });

  it("leaves no process behind when the launcher is killed", async (context) => {
    using site = new MpiSite(kind, context);
    const options = { stdin: "pipe", reject: false } as const;
    const running = site.run(kind, 3, [program("waiting.mjs")], options);
    const { program: first, places } = await whoComputes(running);
    running.kill("SIGKILL");
    const pids = [first, ...places.flatMap(({ pid, parent }) => [pid, parent])];
    await expect.poll(() => pids.filter(isAlive)).toEqual([]);
    await running;
  });
});
