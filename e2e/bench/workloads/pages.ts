// What open pages of the dashboard cost a scheduler that has a steady load of short tasks: the share of
// a core that its thread uses, and its longest stall, without a page, with one and with a hundred.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { startMs } from "#e2e/harness/cluster.js";
import { ProbeReader } from "#e2e/harness/probe-reader.js";
import type { Workload } from "../workload.js";

/** Until all pages are open, and have what had happened before. */
const openingMs = 4_000;

const withWorkers = (workers: number, tasksPerSecond: number): Workload => ({
  name: `pages-${workers}`,
  measures: `open pages of the dashboard, at ${tasksPerSecond} tasks/s on ${workers} workers`,
  others: [],
  insecure: true,
  async run(repetition) {
    const probe = new ProbeReader(repetition.folder);
    const flags = ["--dashboard-address", "127.0.0.1:0", "--no-restart"];
    const scheduler = await repetition.startScheduler("acme", flags, probe.env);
    const [secrets = ""] = await scheduler.logged(/credentials in (.+)\)/, startMs);
    const [url] = await scheduler.logged(/page at: (\S+)\/status/, startMs);
    const token = readFileSync(join(secrets, "token"), "utf8").trim();
    if (workers > 2) await repetition.startFakeWorkers("acme", workers);
    else for (let i = 0; i < workers; i++) repetition.startWorker("acme");
    (await repetition.connect("steady-load", { tasksPerSecond, workers })).send("go");
    const sample: Record<string, number> = {};
    for (const pages of [0, 1, 100]) {
      const readers = await repetition.connect("page-readers", { url, token, pages });
      await sleep(openingMs);
      const begunMs = Date.now();
      const seconds = repetition.quick ? 1 : 10;
      const { figures } = await repetition.work(readers, `${seconds}`);
      const { cpuMs, longestStallCpuMs } = await probe.since(begunMs);
      sample[`${pages} pages: CPU (% of a core)`] = (100 * cpuMs) / (Date.now() - begunMs);
      sample[`${pages} pages: longest stall (ms)`] = longestStallCpuMs;
      sample[`${pages} pages: answers (1/s)`] = figures.answers! / seconds;
      sample[`${pages} pages: slowest answer (ms)`] = figures.slowestMs!;
      await readers.kill();
    }
    return sample;
  },
});

export const pages = [withWorkers(2, 1_000), withWorkers(1_000, 2_000)];
