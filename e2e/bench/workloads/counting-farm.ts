// A SLURM of this machine with room for many small jobs, and a list of every command that is sent
// to its controller. Knows none of the systems that are compared.
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { repository } from "#e2e/harness/circumstances.js";
import { atExit } from "#e2e/harness/process.js";

const program = join(repository, "e2e/slurm/farm");

/** Not that of tests: its nodes are larger. */
const knobs = {
  ACME_FARM_ID: process.env.ACME_FARM_ID ?? "250",
  ACME_FARM_CPUS: "64",
  ACME_FARM_MEMORY_MB: "64000",
  // All elements of an array start at once, on a machine that stands for many: a launch that takes
  // longer is put back by SLURM for two minutes.
  ACME_FARM_LAUNCH_S: "60",
  ACME_FARM_MODE: process.env.ACME_FARM_MODE ?? "",
};

const commands = ["sbatch", "squeue", "scancel", "scontrol", "sinfo", "sacct", "srun"];

interface CountingFarm extends Disposable {
  /** With commands that note that they were called, then do what they do. */
  readonly env: Readonly<Record<string, string>>;
  readonly shared: string;
  readonly hostAddress: string;
  /** The names of the commands sent between two times, in seconds since 1970. */
  sentBetween(from: number, to: number): string[];
  /** Core-seconds of all jobs so far, by SLURM's record in whole seconds; waits until none is left. */
  allocatedSeconds(): Promise<number>;
}

export function startFarm(): CountingFarm {
  const env = { ...process.env, ...knobs };
  const printed = execFileSync(program, ["up"], { env, encoding: "utf8" });
  const found = Object.fromEntries(
    [...printed.matchAll(/^export (\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]),
  ) as Record<string, string>;
  const shared = found.ACME_FARM_SHARED as string;
  const log = join(shared, "commands");
  const completions = join(shared, "../log/jobcomp.txt");
  const recordedBefore = readFileSync(completions, "utf8").length;
  const bin = join(shared, "bin");
  mkdirSync(bin, { recursive: true });
  for (const command of commands) writeShim(join(bin, command), command, log);
  const end = () => {
    execFileSync(program, ["down"], { env });
    rmSync(shared, { recursive: true, force: true });
  };
  atExit(end);
  writeFileSync(log, "");
  return {
    env: {
      ...found,
      PATH: `${bin}${delimiter}${process.env.PATH}`,
      ACME_HOME: join(shared, "home"),
    },
    shared,
    hostAddress: found.ACME_FARM_HOST as string,
    sentBetween(from, to) {
      const sent = readFileSync(log, "utf8").matchAll(/^(\S+) (\w+)$/gm);
      return [...sent].flatMap(([, at, name]) => (+at! >= from && +at! <= to ? [name!] : []));
    },
    async allocatedSeconds() {
      const there = { env: { ...env, ...found }, encoding: "utf8" } as const;
      while (execFileSync("squeue", ["--noheader"], there) !== "") await sleep(500);
      const jobs = readFileSync(completions, "utf8").slice(recordedBefore).split("\n");
      return jobs.reduce((sum, line) => sum + coreSeconds(line), 0);
    },
    [Symbol.dispose]() {
      process.off("exit", end);
      end();
    },
  };
}

/** A job that was cancelled while it waited has no nodes. */
function coreSeconds(record: string): number {
  const field = (name: string) => new RegExp(`\\b${name}=(\\S*)`).exec(record)?.[1] ?? "";
  if (!field("NodeList").startsWith("node")) return 0;
  const ms = Date.parse(field("EndTime")) - Date.parse(field("StartTime"));
  return (Number(field("ProcCnt")) * ms) / 1_000;
}

function writeShim(path: string, command: string, log: string): void {
  const real = execFileSync("sh", ["-c", `command -v ${command} || true`], { encoding: "utf8" });
  if (real.trim() === "") return;
  const text = `#!/bin/sh\necho "$(date +%s.%N) ${command}" >>"${log}"\nexec ${real.trim()} "$@"\n`;
  writeFileSync(path, text, { mode: 0o755 });
}
