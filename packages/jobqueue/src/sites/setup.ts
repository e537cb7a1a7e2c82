// From a site and a user's wishes to a client: partitions are looked up, one is chosen, workers are
// asked for and waited for. What decides is in the rooms beside this one.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import {
  askUser,
  Client,
  clientOfTask,
  currentClient,
  hasTerminal,
  LocalCluster,
  type Question,
  setCurrentClient,
} from "@acme/client";
import { dashboardLines } from "@acme/credentials/dashboard-link";
import { standardError } from "@acme/runtime";
import { SLURMCluster } from "../batch-clusters.js";
import type { JobReport } from "../core/index.js";
import { JobClusterError, WorkersNotStartedError, withoutBatchSystem } from "../errors.js";
import { Commands } from "../shell/commands.js";
import {
  choosePartition,
  limitsOf,
  listPartitions,
  type Partition,
  parseMemory,
  resolveRequest,
} from "./partitions.js";
import { memoryOptions, readSetup, type Setup, type SetupOptions } from "./setup-options.js";
import { optionsOfPlace, plainSite, type Site } from "./site.js";

/** @throws what {@link defineSite} says of the function that it makes */
export async function setUpSite(options: SetupOptions, site: Site): Promise<Client> {
  const setup = readSetup(options, site);
  const around = await clientOfTask(site.name);
  if (around !== undefined) return around;
  const line = new StatusLine(site.name, standardError);
  const existing = site.isForgiving ? await healthyClient() : undefined;
  if (existing !== undefined) {
    line.say(`using the client of ${existing.schedulerAddress} that is there; none was started`);
    return existing;
  }
  const cluster = await startWorkers({ setup, site, line });
  if (cluster === null) return withoutSlurm(setup, site, line);
  try {
    return await connected(cluster, line);
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

const loudness = ["info", "warn", "error", "silent"];

interface WorkersStart {
  readonly setup: Setup;
  readonly site: Site;
  readonly line: StatusLine;
  readonly signal?: AbortSignal | undefined;
  /** When time is up and nobody says otherwise, jobs are waited for as long as it takes. */
  readonly waitsOn?: boolean | undefined;
}

/**
 * Submits jobs and waits for the first workers.
 *
 * @returns null: there is no SLURM on this machine
 * @throws what {@link defineSite} says; the signal's reason
 */
export async function startWorkers(start: WorkersStart): Promise<SLURMCluster | null> {
  const { setup, line, signal } = start;
  const commands = new Commands();
  const isNamed = setup.partition !== undefined && setup.partition !== "auto";
  const partitions = await listPartitions(commands, isNamed);
  if (partitions === null) return null;
  signal?.throwIfAborted();
  const cluster = await startOn(partitions, commands, start);
  // Between the lines of the start, not in the middle of one.
  const { logLevel = "warn" } = setup.cluster;
  cluster.on("log", ({ level, text }) => {
    if (loudness.indexOf(level) >= loudness.indexOf(logLevel)) line.say(`${level}: ${text}`);
  });
  try {
    const goesOn = await awaitWorkers(cluster, line, {
      atLeast: setup.atLeast,
      timeoutMs: setup.timeoutMs,
      answerMs: setup.answerMs,
      ask: (setup.interactive ?? true) && hasTerminal() ? askUser : null,
      waitsOn: start.waitsOn,
      signal,
    });
    if (goesOn) return cluster;
    throw new WorkersNotStartedError(
      "Stopped before workers had started, as was answered or taken as answered: no job was kept",
    );
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** One without workers is of no use to anybody: it is closed. */
async function healthyClient(): Promise<Client | undefined> {
  const client = currentClient();
  if (client === undefined) return undefined;
  const workers = await client.schedulerInfo(0).then(
    ({ nWorkers }) => nWorkers,
    () => 0,
  );
  if (workers > 0) return client;
  await client.close();
  return undefined;
}

async function withoutSlurm(setup: Setup, site: Site, line: StatusLine): Promise<Client> {
  const isAsked = (setup.interactive ?? true) && hasTerminal();
  const text = "There is no SLURM here. Start workers on this machine instead, [y]es or [n]o?";
  const question = { text, answers: ["n", "y"], waitMs: setup.answerMs };
  if (!site.isForgiving || (isAsked && (await askUser(question)) === "n")) {
    const why = "There is no SLURM on this machine: sinfo is not installed";
    throw new JobClusterError(`${why}; ${withoutBatchSystem}`);
  }
  line.say("there is no SLURM on this machine: starting workers here instead");
  return connected(await LocalCluster.start({}), line);
}

async function startOn(
  partitions: readonly Partition[],
  commands: Commands,
  { setup, site, line }: WorkersStart,
): Promise<SLURMCluster> {
  const partition = choosePartition(partitions, {
    wanted: setup.partition ?? defaultOf(partitions),
    needMib: setup.estimateMib ?? parseMemory(setup.memPerWorker),
    excluded: site.excludedPartitions ?? plainSite.excludedPartitions,
    sizeInName: site.sizeInName ?? null,
    cushionMib: setup.cushionMib,
  });
  const request = resolveRequest(setup, await limitsOf(partition, commands));
  for (const warning of request.warnings) line.say(`warning: ${warning}`);
  const cores = Math.max(request.cores, setup.processes);
  const memory = request.memoryMib === null ? "" : `, ${request.memoryMib} MiB`;
  const each = `${numberOf(cores, "core")}${memory} each`;
  line.say(`asking for ${numberOf(setup.nWorkers, "worker")} in ${partition.name}: ${each}`);
  return SLURMCluster.start({
    ...(await optionsOfPlace(site, new Date())),
    ...setup.cluster,
    ...memoryOptions(request.memoryMib),
    cores,
    processes: setup.processes,
    queue: partition.name,
    nWorkers: setup.nWorkers,
    // It is said by this line instead.
    logLevel: "silent",
  });
}

const numberOf = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? "" : "s"}`;

const defaultOf = (partitions: readonly Partition[]): string =>
  partitions.find(({ isDefault }) => isDefault)?.name ?? "auto";

/** The client that the cluster ends with, and that maps take unless told otherwise. */
async function connected(cluster: SLURMCluster | LocalCluster, line: StatusLine): Promise<Client> {
  const client = await Client.connect(cluster, { closesCluster: true });
  setCurrentClient(client.unref());
  const { nWorkers: ready } = await client.schedulerInfo(0);
  const wanted = cluster.nWorkers;
  const of = ready < wanted ? `${ready} of ${wanted} workers` : numberOf(ready, "worker");
  const rest = ready < wanted ? "; the others join when they come" : "";
  line.say(`ready: ${of} at ${client.schedulerAddress}${rest}`);
  if (cluster instanceof SLURMCluster) sayDashboard(cluster, line);
  return client;
}

function sayDashboard({ dashboardLink: link, name }: SLURMCluster, line: StatusLine): void {
  if (link === null) return;
  const dashboard = { link, machine: hostname() };
  for (const text of dashboardLines(dashboard, name, standardError.isTTY)) line.say(text);
}

// Waits for the first workers of a cluster, shows what is happening meanwhile, and asks what to do
// when time is up. Must not know what the cluster is for.

/** What is needed of a cluster here. */
export interface StartingCluster {
  readonly nWorkers: number;
  readonly nRegistered: number;
  jobs(): JobReport[];
  waitForWorkers(count: number, options: { signal: AbortSignal }): Promise<void>;
}

interface AwaitOptions {
  /** Enough to begin with. */
  readonly atLeast: number;
  readonly timeoutMs: number;
  readonly answerMs: number;
  /** How to ask; null: there is nobody to ask. */
  readonly ask: ((question: Question) => Promise<string>) | null;
  /** With nobody to ask, or no answer, and no worker: to wait on instead of giving up. */
  readonly waitsOn?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

const tickMs = 1_000;

/**
 * @returns whether to go on; false: the user wants to stop
 * @throws WorkersNotStartedError; the signal's reason
 */
export async function awaitWorkers(
  cluster: StartingCluster,
  line: StatusLine,
  options: AwaitOptions,
): Promise<boolean> {
  const startMs = performance.now();
  let timeoutMs = options.timeoutMs;
  const stop = new AbortController();
  const signals = options.signal === undefined ? [] : [options.signal];
  const signal = AbortSignal.any([stop.signal, ...signals]);
  const enough = cluster.waitForWorkers(options.atLeast, { signal });
  // Looked at below; until then its failure is nobody's.
  enough.catch(() => {});
  try {
    for (;;) {
      const elapsedMs = performance.now() - startMs;
      line.show({ ...progressOf(cluster), elapsedMs, timeoutMs });
      const pause = sleep(Math.min(tickMs, Math.max(timeoutMs - elapsedMs, 0)), "tick" as const);
      if ((await Promise.race([enough, pause])) !== "tick") break;
      if (performance.now() - startMs < timeoutMs) continue;
      const decision = await whenLate(cluster, line, options);
      if (decision !== "keep") return decision === "continue";
      timeoutMs = performance.now() - startMs + options.timeoutMs;
    }
    line.show({ ...progressOf(cluster), elapsedMs: performance.now() - startMs, timeoutMs });
    return true;
  } finally {
    line.end();
    stop.abort();
  }
}

type Decision = "keep" | "continue" | "stop";

async function whenLate(
  cluster: StartingCluster,
  line: StatusLine,
  { timeoutMs, answerMs, ask, waitsOn = false }: AwaitOptions,
): Promise<Decision> {
  const { ready, wanted, others } = progressOf(cluster);
  if (ask === null && ready === 0 && waitsOn) return "keep";
  line.end();
  if (ask === null && ready === 0) {
    const why = others === "" ? "" : ` (${others})`;
    const message = `No worker started within ${Math.round(timeoutMs / 1000)} s${why}`;
    throw new WorkersNotStartedError(
      `${message}: wait longer with timeout, or choose another partition`,
    );
  }
  if (ask === null) {
    line.say(`only ${ready} of ${wanted} workers so far: going on, the others join when they come`);
    return "continue";
  }
  const keep = `[k]eep waiting for ${Math.round(timeoutMs / 1000)} s`;
  const text =
    ready === 0
      ? `No worker yet. ${keep} or [a]bort?`
      : `${ready} of ${wanted} workers. ${keep}, [a]bort, or [c]ontinue with ${ready}?`;
  const none = waitsOn ? ["k", "a"] : ["a", "k"];
  const answers = ready === 0 ? none : ["c", "k", "a"];
  const answer = await ask({ text, answers, waitMs: answerMs });
  return answer === "k" ? "keep" : answer === "c" ? "continue" : "stop";
}

function progressOf(cluster: StartingCluster) {
  const { nRegistered: ready, nWorkers: wanted } = cluster;
  return { ready, wanted, others: describeJobs(cluster.jobs()) };
}

/** `2 pending: Resources, 1 starting`; jobs whose workers are there are not worth a word. */
function describeJobs(jobs: readonly JobReport[]): string {
  const counts = new Map<string, number>();
  for (const { workers, phase, batchState, reason } of jobs) {
    if (workers > 0 || phase === "over") continue;
    // Of a job that runs without a worker as yet, ours says more.
    const word = batchState === "" || batchState === "RUNNING" ? phase : batchState;
    const state = word.toLowerCase();
    const text = reason === "" ? state : `${state}: ${reason}`;
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts].map(([text, count]) => `${count} ${text}`).join(", ");
}

// Shows how far the start of workers is: one line that changes on a terminal, a line at each change
// elsewhere. Must not know what is waited for, nor for how long.

/** Where it is shown; `standardError` fits. */
interface StatusStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(text: string): unknown;
}

interface StartStatus {
  readonly ready: number;
  readonly wanted: number;
  readonly elapsedMs: number;
  readonly timeoutMs: number;
  /** What the others are doing, such as `3 pending: Resources`; may be empty. */
  readonly others: string;
}

export class StatusLine {
  readonly #name: string;
  readonly #stream: StatusStream;
  #last = "";
  #isOpen = false;

  readonly #system: string;

  /**
   * @param name - stands before every line
   * @param system - whose workers they are
   */
  constructor(name: string, stream: StatusStream, system = "SLURM") {
    this.#name = name;
    this.#system = system;
    this.#stream = stream;
  }

  show(status: StartStatus): void {
    const text = `<${this.#name}> ${statusText(status, this.#system)}`;
    if (this.#stream.isTTY) {
      const width = Math.max((this.#stream.columns || 80) - 1, 20);
      const fitting = [text, ...shorterTexts(status, this.#system)].find(
        ({ length }) => length <= width,
      );
      const shown = fitting ?? `${shorterTexts(status, this.#system).at(-1)}`.slice(0, width);
      this.#stream.write(`\r${shown}\u001b[K`);
      this.#isOpen = true;
      return;
    }
    const news = `${status.ready} ${status.others}`;
    if (news === this.#last) return;
    this.#last = news;
    this.#stream.write(`${text}\n`);
  }

  /** A line that stays. */
  say(text: string): void {
    this.end();
    // Somebody else's bar may stand here, which is drawn again below.
    const start = this.#stream.isTTY ? "\r\u001b[K" : "";
    this.#stream.write(`${start}<${this.#name}> ${text}\n`);
  }

  /** What comes next begins a new line. */
  end(): void {
    if (this.#isOpen) this.#stream.write("\n");
    this.#isOpen = false;
  }
}

/** `SLURM workers ready: 2/4  [elapsed time 00:07 | timeout at 01:00] 2 pending: Resources` */
export function statusText(status: StartStatus, system = "SLURM"): string {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const times = `[elapsed time ${clock(elapsedMs)} | timeout at ${clock(timeoutMs)}]`;
  return `${system} workers ready: ${ready}/${wanted}  ${times} ${others}`.trimEnd();
}

/** For narrower terminals; what matters most comes first. */
function shorterTexts(status: StartStatus, system: string): string[] {
  const { ready, wanted, elapsedMs, timeoutMs, others } = status;
  const times = `${clock(elapsedMs)}/${clock(timeoutMs)}`;
  return [
    statusText(status, system),
    `workers ready: ${ready}/${wanted} [${times}] ${others}`.trimEnd(),
    `${ready}/${wanted} ready [${times}] ${others}`.trimEnd(),
  ];
}

function clock(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return (seconds < 3600 ? parts.slice(1) : parts)
    .map((part) => String(part).padStart(2, "0"))
    .join(":");
}
