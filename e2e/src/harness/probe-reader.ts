// Puts the probe (probe.ts) into a scheduler, and reads what it writes.
// Starts no process.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProbeLine } from "./probe.js";

/** The probe writes a line at least this often. */
const lineMs = 120;

export class ProbeReader {
  readonly #path: string;
  /** For the scheduler's process. */
  readonly env: Readonly<Record<string, string>>;

  constructor(folder: string) {
    this.#path = join(folder, "probe");
    const probe = new URL("../../dist/harness/probe.js", import.meta.url).href;
    this.env = { NODE_OPTIONS: `--import ${probe}`, ACME_PROBE: this.#path };
  }

  /** What the scheduler's thread has done since a time of `Date.now()`. */
  async since(sinceMs: number): Promise<{ cpuMs: number; longestStallCpuMs: number }> {
    const lines = await this.#linesSince(sinceMs);
    return {
      cpuMs: lines.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
      longestStallCpuMs: Math.max(...lines.map(({ stallCpuMs }) => stallCpuMs)),
    };
  }

  /** Collects garbage; resolves to the heap in use after it. */
  async heldHeapBytes(): Promise<number> {
    const request = `${this.#path}.collect`;
    writeFileSync(request, "");
    while (existsSync(request)) await sleep(lineMs);
    return (await this.#linesSince(Date.now())).at(-1)!.heapBytes;
  }

  async #linesSince(sinceMs: number): Promise<ProbeLine[]> {
    for (;;) {
      await sleep(lineMs);
      const all = readFileSync(this.#path, "utf8").split("\n").slice(0, -1);
      const lines = all.map((line): ProbeLine => JSON.parse(line));
      if (lines.at(-1)!.atMs >= sinceMs) return lines.filter(({ atMs }) => atMs >= sinceMs);
    }
  }
}
