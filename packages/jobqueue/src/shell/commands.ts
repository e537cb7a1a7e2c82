// Runs the batch system's commands: never through a shell, few at once, not too often, each in
// bounded time, more slowly while the system is busy. What they print is not read here.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { slotName } from "../core/index.js";
import type { BatchDriver, Command, JobRef, JobStatus, Poll } from "../drivers/driver.js";
import { BatchOutputError, CommandError } from "../errors.js";
import { shellLimits } from "./limits.js";

/** What the output means must not depend on where a user lives, nor on how much there is. */
const environment = {
  LC_ALL: "C",
  SLURM_TIME_FORMAT: "%s",
  // LSF's times.
  LSB_DISPLAY_YEAR: "Y",
  // Indices of an array in full length, not shortened with dots.
  SLURM_BITSTR_LEN: "0",
};

/** Who carries out what a driver asks for. */
export interface CommandRunner {
  /** @returns what it printed @throws CommandError */
  run(command: Command): Promise<string>;
}

export class Commands implements CommandRunner {
  #running = 0;
  readonly #waiting: (() => void)[] = [];
  /** When the last command that may start would start if they came in even steps. */
  #stepAtMs = 0;
  #spacingMs: number = shellLimits.commandSpacingMs;
  /** Commands started so far. */
  started = 0;

  /**
   * @param timeoutMs - until it is taken as failed
   * @returns what it printed
   * @throws CommandError
   */
  async run(command: Command, timeoutMs: number = shellLimits.commandTimeoutMs): Promise<string> {
    await this.#turn();
    try {
      const output = await execute(command, timeoutMs);
      this.#spacingMs = shellLimits.commandSpacingMs;
      return output;
    } catch (error) {
      if (error instanceof CommandError && error.transient) {
        this.#spacingMs = Math.min(this.#spacingMs * 2, shellLimits.busySpacingMaxMs);
      }
      throw error;
    } finally {
      this.#running -= 1;
      this.#waiting.shift()?.();
    }
  }

  async #turn(): Promise<void> {
    while (this.#running >= shellLimits.commandsAtOnce) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    this.#running += 1;
    this.started += 1;
    const nowMs = performance.now();
    this.#stepAtMs = Math.max(this.#stepAtMs, nowMs) + this.#spacingMs;
    const pauseMs = this.#stepAtMs - this.#spacingMs * shellLimits.commandBurst - nowMs;
    if (pauseMs > 0) await sleep(pauseMs);
  }
}

async function execute(command: Command, timeout: number): Promise<string> {
  if (command.file === undefined) return executeAs(command, timeout);
  const folder = await mkdtemp(join(tmpdir(), "acme-job-"));
  try {
    const path = join(folder, "script");
    await writeFile(path, command.file);
    return await executeAs({ ...command, argv: [...command.argv, path] }, timeout);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function executeAs(command: Command, timeout: number): Promise<string> {
  const { argv, stdin, forgives, unset = [] } = command;
  const [file = "", ...args] = argv;
  // Not before it is needed: it takes longer to load than all the rest of this package.
  const { execa } = await import("execa");
  const result = await execa(file, args, {
    ...(stdin === undefined ? { stdin: "ignore" as const } : { input: stdin }),
    env: { ...environment, ...hidden(unset) },
    timeout,
    maxBuffer: shellLimits.commandOutputBytes,
    stripFinalNewline: false,
    reject: false,
  });
  const { stderr, stdout, timedOut, exitCode = null, code } = result;
  // Some complain where others answer.
  const complaint = stderr.trim() === "" ? stdout : stderr;
  if (!result.failed || isForgiven(stderr, forgives) || isForgiven(complaint, forgives)) {
    return stdout;
  }
  const said = stderr.trim() || stdout.trim().slice(0, 1_000);
  // Without execa's own error as the cause: it says the same again in a page full of fields, below
  // which nobody finds what the batch system said.
  throw new CommandError({
    argv,
    exitCode,
    stderr,
    // Under nohup this process outlives its terminal, and the command that it has just started does not.
    transient: timedOut || result.signal === "SIGHUP" || isTransient(stderr),
    isMissing: code === "ENOENT",
    timedOut: timedOut || /timed out/i.test(said),
    why: reason({ timedOut, timeoutMs: timeout, exitCode, code, said }),
  });
}

function hidden(names: readonly string[]): Record<string, undefined> {
  const all = names.flatMap((name) => {
    if (!name.endsWith("*")) return name;
    return Object.keys(process.env).filter((each) => each.startsWith(name.slice(0, -1)));
  });
  return Object.fromEntries(all.map((name) => [name, undefined]));
}

function isForgiven(stderr: string, forgives: RegExp | undefined): boolean {
  const lines = stderr.split("\n").filter((line) => line.trim() !== "");
  if (forgives === undefined) return false;
  return lines.length === 0 ? forgives.test("") : lines.every((line) => forgives.test(line));
}

interface Ending {
  timedOut: boolean;
  timeoutMs: number;
  exitCode: number | null;
  code: string | undefined;
  said: string;
}

function reason({ timedOut, timeoutMs, exitCode, code, said }: Ending): string {
  if (timedOut) return `no answer within ${timeoutMs / 1000} s`;
  if (code === "ENOENT") return "there is no such command on this machine";
  const how = exitCode === null ? "it was ended" : `exit code ${exitCode}`;
  return said === "" ? how : `${how}: ${said}`;
}

// Which failures of a command may pass by themselves, as the controller was busy or away, and which ask
// for fewer jobs. Knows texts only.

const passing = [
  /socket timed out/i,
  /resource temporarily unavailable/i,
  /slurm_load_jobs error/i,
  /unable to contact slurm controller/i,
  /connection (refused|timed out|reset)/i,
  /transport endpoint is not connected/i,
  /zero bytes were transmitted/i,
  /error getting response from slurmctld/i,
  // PBS, Grid Engine.
  /cannot connect to (specified )?server/i,
  /unable to (contact|send message to) qmaster/i,
  // HTCondor.
  /can't find address (of|for) (local )?schedd/i,
  /failed to (connect to|fetch ads from)/i,
  // OAR.
  /(cannot|could not) connect to (executor|the socket)/i,
];

// Of these even another try will not help, though they begin like one of those above.
const lasting = [/invalid job id/i];

export const isTransient = (stderr: string): boolean =>
  passing.some((text) => text.test(stderr)) && !lasting.some((text) => text.test(stderr));

const tooMany = [
  // SLURM: a user's, an account's or a partition's jobs; elements of an array.
  /(max|grp)submitjobs?\w*limit/i,
  /job submit limit/i,
  /invalid job array specification/i,
  // PBS.
  /would exceed .*\b(limit|max)/i,
  /maximum number of jobs/i,
  /array job exceeds/i,
  // Moab, at sites without arrays.
  /job arrays? .*(disabled|not (enabled|allowed|supported))/i,
  // Grid Engine.
  /only \d+ jobs are allowed per (user|cluster)/i,
  /job with more than \d+ tasks/i,
];

/** True if the same request may do with fewer jobs, now or always. */
export const isTooMany = (stderr: string): boolean => tooMany.some((text) => text.test(stderr));

// Asks the batch system for the states of our jobs, in the way that it understands: when the first
// one is refused, or its answer makes no sense, by the second one from then on. Where the queue does not
// say that a job can never run, that is asked as well.

export class QueuePoll {
  readonly #driver: BatchDriver;
  readonly #commands: CommandRunner;
  #usesFallback = false;
  #whyNever: string | null = null;
  #asksWhyMs = 0;

  constructor(driver: BatchDriver, commands: CommandRunner) {
    this.#driver = driver;
    this.#commands = commands;
  }

  /** @throws CommandError, BatchOutputError */
  async ask(refs: readonly JobRef[]): Promise<JobStatus[]> {
    const statuses = placed(refs, await this.#askStates(refs));
    if (this.#driver.prospects === undefined) return statuses;
    const ours = new Set(refs.map(slotName));
    const waits = ({ ref, state }: JobStatus) => state === "pending" && ours.has(slotName(ref));
    const first = statuses.find(waits);
    const reason = first === undefined ? null : await this.#whyNeverRuns(first.ref);
    if (reason === null) return statuses;
    return statuses.map((one) => (waits(one) ? { ...one, reason, isHopeless: true } : one));
  }

  /** Null: the queue does not know the job. A queue that does not answer says nothing about it. */
  async askOne(ref: JobRef): Promise<JobStatus | "silent" | null> {
    const statuses = await this.ask([ref]).catch(() => null);
    if (statuses === null) return "silent";
    return statuses.find((status) => slotName(status.ref) === slotName(ref)) ?? null;
  }

  /** Jobs of one cluster are alike: what is true of one is true of all. */
  async #whyNeverRuns(ref: JobRef): Promise<string | null> {
    const { prospects } = this.#driver;
    const nowMs = performance.now();
    if (prospects === undefined || nowMs < this.#asksWhyMs) return this.#whyNever;
    this.#asksWhyMs = nowMs + shellLimits.prospectsMs;
    // Without an answer it goes on waiting.
    const answer = await this.#commands.run(prospects.question(ref)).catch(() => "");
    this.#whyNever = prospects.whyNever(answer);
    return this.#whyNever;
  }

  async #askStates(refs: readonly JobRef[]): Promise<JobStatus[]> {
    const { fallback } = this.#driver;
    if (fallback === undefined || !this.#usesFallback) {
      try {
        return await this.#askBy(this.#driver, refs);
      } catch (error) {
        if (!isRefusal(error) || fallback === undefined) throw error;
      }
    }
    const statuses = await this.#askBy(fallback, refs);
    this.#usesFallback = true;
    return statuses;
  }

  async #askBy(way: Poll, refs: readonly JobRef[]): Promise<JobStatus[]> {
    return way.parsePoll(await this.#commands.run(way.poll(refs)), Date.now());
  }
}

/** Where a job is, of several clusters, the answer does not say: where it was asked for. */
function placed(refs: readonly JobRef[], statuses: JobStatus[]): JobStatus[] {
  if (refs.every(({ cluster }) => cluster === undefined)) return statuses;
  const places = new Map(refs.map(({ jobId, cluster }) => [jobId, cluster]));
  const [first] = places.values();
  return statuses.map((status) => {
    const cluster = places.get(status.ref.jobId) ?? first;
    return { ...status, ref: { ...status.ref, cluster } };
  });
}

const isRefusal = (error: unknown): boolean =>
  error instanceof BatchOutputError || (error instanceof CommandError && !error.transient);
