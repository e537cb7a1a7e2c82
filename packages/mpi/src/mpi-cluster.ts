// A cluster whose workers are "teams": groups of MPI processes that run calls together. The scheduler runs
// in this process. Each team has its own launcher, so that a crash affects only one team.

import { execFile } from "node:child_process";
import { EventEmitter } from "node:events";
import { promisify } from "node:util";
import { type Cluster, displayAs, warnInTask } from "@acme/cluster";
import { formatAddress, outwardAddress, type Security } from "@acme/comm";
import type { PassingCluster } from "@acme/credentials";
import { dashboardLink } from "@acme/credentials/dashboard-link";
import type { HostedScheduler } from "@acme/scheduler/host";
import {
  checkClusterOptions,
  checkTeams,
  type MPIClusterOptions,
  teamMemoryLimit,
} from "./cluster-options.js";
import { MpiStartError } from "./errors.js";
import { prepareLaunch } from "./launch-command.js";
import { mpiLimits } from "./limits.js";
import { LaunchedTeam, type TeamPlan } from "./team/launched-team.js";

/** The state of one MPI team. */
export interface TeamReport {
  /** Name of the team and of its worker. */
  readonly name: string;
  /** Lifecycle state of the team. */
  readonly state: "starting" | "ready" | "ended";
  /** Why the team ended. */
  readonly reason?: string | undefined;
}

/** Events emitted by an {@link MPICluster}. */
export interface MPIClusterEvents {
  /** Emitted when the state of a team changes. */
  team: [report: TeamReport];
}

/**
 * A cluster of MPI teams, for calls with the `ranks` option. A team has one slot per rank and also runs ordinary calls.
 * A team that loses a process is replaced, and its calls are retried.
 *
 * @example
 * ```ts
 * await using cluster = await MPICluster.start({ teams: 4, ranks: 8 });
 * await using client = await Client.connect(cluster);
 * const sum = (x: number) => getTaskContext().comm.allreduce(x);
 * await client.submit(sum, [5], { ranks: 8 }).result(); // 40
 * ```
 */
export class MPICluster extends EventEmitter<MPIClusterEvents> implements Cluster {
  readonly #plan: Omit<TeamPlan, "name">;
  readonly #directory: PassingCluster;
  readonly #scheduler: HostedScheduler;
  readonly #teams = new Set<LaunchedTeam>();
  /** All teams whose launchers are still running, including those that are shutting down. */
  readonly #runningTeams = new Set<LaunchedTeam>();
  #targetTeams = 0;
  #startedCount = 0;
  #failedStartCount = 0;
  #restartTimer: NodeJS.Timeout | undefined;
  #keepsAlive = true;
  #closing: Promise<void> | undefined;

  private constructor(
    plan: Omit<TeamPlan, "name">,
    directory: PassingCluster,
    scheduler: HostedScheduler,
  ) {
    super();
    this.#plan = plan;
    this.#directory = directory;
    this.#scheduler = scheduler;
    void scheduler.ended.then(() => this.close());
  }

  /**
   * Starts a scheduler and the teams, and resolves once the first team is ready.
   *
   * @throws MpiStartError with what the launcher or MPI said; ArgumentError
   */
  static async start(options: MPIClusterOptions = {}): Promise<MPICluster> {
    checkClusterOptions(options);
    warnInTask("a cluster of MPI processes");
    const { createPassingCluster, writeContactFile } = await import("@acme/credentials");
    const { hostScheduler } = await import("@acme/scheduler/host");
    const { machineMemoryBytes } = await import("@acme/worker/nanny");
    const {
      teams = 1,
      ranks = 2,
      launcher = "mpirun",
      launcherArgs = [],
      logLevel = "warn",
    } = options;
    const directory = createPassingCluster("mpi");
    const { security, token, folder, files } = directory;
    const host = options.host ?? (await reachableAddress());
    let cluster: MPICluster | undefined;
    try {
      const scheduler = await hostScheduler({
        listen: [formatAddress("tls", host, 0)],
        security,
        httpAddress: "127.0.0.1:0",
        httpToken: token,
        logLevel,
      });
      const plan = {
        cluster: folder,
        ranks,
        launcher,
        launcherArgs,
        logLevel,
        memoryLimitBytes: teamMemoryLimit(options, machineMemoryBytes()),
        localDirectory: options.localDirectory ?? null,
        library: options.library ?? null,
        host: null,
      };
      cluster = new MPICluster(plan, directory, scheduler);
      const { id, address, addresses, httpPort, httpHost } = scheduler;
      const contactInfo = { id, address, addresses, httpPort, httpHost, folder };
      writeContactFile(files.contact, contactInfo);
      await cluster.#startFirstTeams(teams);
      return cluster;
    } catch (error) {
      await cluster?.close();
      directory.remove();
      throw error;
    }
  }

  /** The scheduler's address, such as `tls://10.0.0.1:8786`. */
  get schedulerAddress(): string {
    return this.#scheduler.address;
  }

  /** TLS credentials for clients and workers, including a private key; undefined without encryption. */
  get security(): Security {
    return this.#directory.security;
  }

  /** URL of the dashboard. It includes the access token, so keep it out of shared logs. */
  get dashboardLink(): string | null {
    const { httpHost: host, httpPort: port } = this.#scheduler;
    return port === null ? null : dashboardLink({ host, port }, this.#directory.token);
  }

  /** Name of the cluster, as used by `acme status`. */
  get name(): string {
    return this.#directory.name;
  }

  /** Number of requested teams, including those still starting. */
  get nWorkers(): number {
    return this.#targetTeams;
  }

  /** Number of processes per team. */
  get ranks(): number {
    return this.#plan.ranks;
  }

  /** @internal The advice shown when a user tries to send the cluster to a task or return it from one. */
  get [Symbol.for("acme.advice")]() {
    return "await Client.connect() inside of the function connects to the cluster that runs it";
  }

  /**
   * Scales to the given number of teams, starting new ones or gracefully retiring the newest.
   *
   * @throws ArgumentError; MpiStartError if the cluster is closed, or there is no launcher
   */
  async scale(teams: number): Promise<void> {
    checkTeams(teams);
    if (this.#closing !== undefined)
      throw new MpiStartError("The cluster is closed: start another one");
    this.#targetTeams = teams;
    const retiringTeams = [...this.#teams].slice(teams);
    for (const team of retiringTeams) {
      this.#teams.delete(team);
      team.retire();
    }
    await this.#startMissingTeams();
    await Promise.all(retiringTeams.map(({ ended }) => ended));
  }

  /** Lets the process exit while the cluster is running, which shuts the cluster down. */
  unref(): void {
    this.#keepsAlive = false;
    this.#scheduler.unref();
    for (const team of this.#teams) team.unref();
  }

  /** Shuts down the teams and the scheduler. Safe to call twice. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Closes the cluster at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    clearTimeout(this.#restartTimer);
    const keepAliveTimer = setInterval(() => {}, mpiLimits.launcherEndMs);
    // Closing the scheduler stops its workers, and each worker's team ends with it.
    await this.#scheduler.close("the cluster of MPI processes was closed");
    const teams = [...this.#runningTeams];
    for (const team of teams) team.close();
    await Promise.all(teams.map(({ ended }) => ended));
    this.#directory.remove();
    clearInterval(keepAliveTimer);
  }

  async #startFirstTeams(teams: number): Promise<void> {
    await this.scale(teams);
    const started = [...this.#teams];
    if (started.length === 0) return;
    const startFailures = started.map(async ({ unusable }) => {
      throw new MpiStartError(
        `A team of ${this.ranks} MPI processes could not start: ${await unusable}`,
      );
    });
    for (const failure of startFailures) failure.catch(() => {});
    await Promise.race([...started.map(({ ready }) => ready), ...startFailures]);
  }

  /** @throws MpiStartError if there is no launcher */
  async #startMissingTeams(): Promise<void> {
    if (this.#teams.size >= this.#targetTeams) return;
    const launch = await prepareLaunch(this.#plan);
    // There must be no `await` below, so that concurrent calls see each other's teams.
    while (this.#teams.size < this.#targetTeams && this.#closing === undefined) {
      const name = `mpi-${this.#startedCount}`;
      this.#startedCount += 1;
      const team = LaunchedTeam.start({ ...this.#plan, name }, launch);
      this.#teams.add(team);
      this.#runningTeams.add(team);
      void team.ended.then(() => this.#runningTeams.delete(team));
      if (!this.#keepsAlive) team.unref();
      this.emit("team", { name, state: "starting" });
      void team.ready.then(() => {
        this.#failedStartCount = 0;
        this.emit("team", { name, state: "ready" });
      });
      void team.unusable.then((reason) => this.#replace(team, reason));
    }
  }

  #replace(team: LaunchedTeam, reason: string): void {
    this.emit("team", { name: team.name, state: "ended", reason });
    if (!this.#teams.delete(team) || this.#closing !== undefined) return;
    if (!team.isReady) this.#failedStartCount += 1;
    if (this.#failedStartCount >= mpiLimits.failedStarts) {
      const advice = "no other is started until scale() is called";
      process.emitWarning(
        `Teams of MPI processes do not start: ${reason}\n${advice}`,
        "AcmeWarning",
      );
      this.#failedStartCount = 0;
      return;
    }
    this.#restartTimer = setTimeout(
      () =>
        this.#startMissingTeams().catch((error: Error) =>
          process.emitWarning(error.message, "AcmeWarning"),
        ),
      mpiLimits.restartMs * 2 ** this.#failedStartCount,
    );
  }
}

displayAs(MPICluster, ({ schedulerAddress, nWorkers, ranks, dashboardLink: link }) => ({
  name: "MPICluster",
  summary: `${schedulerAddress}, ${nWorkers} teams of ${ranks}`,
  link,
}));

// Returns the address at which teams can reach this machine. In a batch job they may run on other nodes.
// Outside a job, loopback is enough.
async function reachableAddress(): Promise<string> {
  const { SLURM_JOB_ID, SLURM_JOB_NODELIST: nodes, PBS_JOBID, LSB_JOBID } = process.env;
  if ((SLURM_JOB_ID ?? PBS_JOBID ?? LSB_JOBID) === undefined) return "127.0.0.1";
  return outwardAddress(nodes === undefined ? [] : await lookUpNodeAddresses(nodes));
}

async function lookUpNodeAddresses(nodes: string): Promise<string[]> {
  const args = ["--noheader", "--Node", `--nodes=${nodes}`, "--format=%o"];
  const { stdout } = await promisify(execFile)("sinfo", args).catch(() => ({ stdout: "" }));
  return [...new Set(stdout.split("\n").map((line) => line.trim()))].filter((line) => line !== "");
}
