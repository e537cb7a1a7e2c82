// One repetition of a workload on one system: fresh processes, the programs that use them, and what
// all of them used while a program worked. What the programs do is not known here.
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repository } from "#e2e/harness/circumstances.js";
import { type Implementation, ProcessCluster } from "#e2e/harness/cluster.js";
import { type CpuUse, measureCpu } from "#e2e/harness/cpu-meter.js";
import type { Command, ManagedProcess } from "#e2e/harness/process.js";
import type { EnvironmentName } from "#e2e/harness/python-environments.js";

export const workMs = 900_000;

/**
 * `before` is acme from another checkout; `dask-inf` is Dask with `worker-saturation: inf`; `node` is
 * no scheduler, but the same work in plain Node, and `floor` the same in plain Python; `attached` is acme
 * without the detaching that is measured.
 */
export type SystemName =
  | "acme"
  | "attached"
  | "before"
  | "dask-inf"
  | "floor"
  | "joblib"
  | "node"
  | "piscina"
  | "sbatch"
  | EnvironmentName;

export interface RepetitionSettings {
  readonly system: SystemName;
  readonly checkout: string;
  readonly encrypted: boolean;
  /** Smaller sizes, so that a run over all workloads takes minutes. */
  readonly quick: boolean;
  readonly environment: EnvironmentName | undefined;
  /** Installs an environment if need be, and gives its interpreter. */
  readonly pythonOf: (environment: EnvironmentName) => string;
}

/** What a program found out, and the processor time that its work cost. */
export interface Outcome {
  readonly figures: Readonly<Record<string, number>>;
  readonly clientSeconds: number;
  readonly schedulerSeconds: number;
  /** Of all workers together. */
  readonly workerSeconds: number;
}

const pythonPrograms = join(repository, "e2e/bench/python");

export class Repetition extends ProcessCluster {
  readonly system: SystemName;
  readonly quick: boolean;
  /** It runs this build or the one before. */
  readonly isOurs: boolean;
  /** The largest share of the machine that other programs used during a measurement. */
  foreignShare = 0;

  constructor(settings: RepetitionSettings) {
    const { system, environment, pythonOf } = settings;
    const own = system === "dask-inf" ? "dask" : (system as EnvironmentName);
    super({ ...settings, python: () => pythonOf(environment ?? own) });
    this.system = system;
    this.quick = settings.quick;
    this.isOurs = ["acme", "attached", "before"].includes(system);
    // The same programs for every build: a copy of them imports the packages of its checkout.
    const programs = join(this.folder, "programs");
    cpSync(new URL("programs", import.meta.url), programs, { recursive: true });
    writeFileSync(join(programs, "package.json"), '{ "type": "module" }');
    symlinkSync(join(this.checkout, "e2e/node_modules"), join(programs, "node_modules"));
  }

  /** Whose scheduler runs; undefined for systems whose programs start what they need themselves. */
  get implementation(): Implementation | undefined {
    if (this.isOurs) return "acme";
    return this.system === "dask" || this.system === "dask-inf" ? "dask" : undefined;
  }

  /** Functions are pickled by the names of their modules, which workers must find too. */
  override startPython(command: Partial<Command> & Pick<Command, "args">): ManagedProcess {
    const saturation = { DASK_DISTRIBUTED__SCHEDULER__WORKER_SATURATION: "inf" };
    const env = { PYTHONPATH: pythonPrograms, ...(this.system === "dask-inf" && saturation) };
    return super.startPython({ ...command, env: { ...env, ...command.env } });
  }

  /** A scheduler and workers, which may still be registering. */
  async startCluster(workers: number): Promise<void> {
    if (this.implementation === undefined) return;
    await this.startScheduler(this.implementation);
    for (let i = 0; i < workers; i++) this.startWorker(this.implementation);
  }

  /** The command of a file in `programs/` or `python/`, which gets its parameters as JSON. */
  command(file: string, parameters: object = {}): Command {
    const { address, tls, folder, system } = this;
    const shared = { address, tls, folder, system, scheme: tls ? "tls" : "tcp" };
    const given = JSON.stringify({ ...shared, workers: this.workers.length, ...parameters });
    return file.endsWith(".py")
      ? { file: this.python, args: [join(pythonPrograms, file), given] }
      : { file: process.execPath, args: [join(folder, "programs", file), given] };
  }

  /** The same for the program that does the work of this name on this system. */
  commandFor(program: string, parameters: object = {}): Command {
    const files: Partial<Record<SystemName, string>> = {
      node: "with-node.js",
      floor: "two-copies.py",
      joblib: "with-joblib.py",
      sbatch: `${program}.js`,
      ray: "with-ray.py",
      hyperqueue: "with-hyperqueue.py",
    };
    const file = this.isOurs ? `${program}.js` : (files[this.system] ?? `${program}.py`);
    return this.command(file, { program, ...parameters });
  }

  startProgram(command: Command): ManagedProcess {
    return command.args[0]?.endsWith(".py") ? this.startPython(command) : this.start(command);
  }

  /** Starts a program, and resolves when it is ready to work. */
  async connect(name: string, parameters: object = {}): Promise<ManagedProcess> {
    const program = this.startProgram(this.commandFor(name, parameters));
    await program.line("ready", workMs);
    return program;
  }

  /** Has a program that is ready do its work, and measures all processes meanwhile. */
  async work(program: ManagedProcess, order = "go"): Promise<Outcome> {
    const [line, cpu] = await this.measure(() => {
      program.send(order);
      return program.line("done", workMs);
    });
    const clientSeconds = cpu.secondsOf(program.group);
    return { figures: JSON.parse(line), clientSeconds, ...this.secondsOfCluster(cpu) };
  }

  /** Cluster, program, work: what most workloads are. */
  async runProgram(name: string, workers: number, parameters: object = {}): Promise<Outcome> {
    await this.startCluster(workers);
    return this.work(await this.connect(name, parameters));
  }

  /** Runs a program that starts what it needs, and names its own figures. */
  async figuresOf(command: Command): Promise<Record<string, number>> {
    const program = this.start(command);
    const [line] = await this.measure(() => program.line("done", workMs));
    await program.end();
    return JSON.parse(line);
  }

  /** Gives the result of some work and the processor time used meanwhile, and notes what others used. */
  async measure<T>(work: () => Promise<T>): Promise<[T, CpuUse]> {
    const end = measureCpu();
    const result = await work();
    const cpu = end();
    this.foreignShare = Math.max(this.foreignShare, cpu.foreignShare);
    return [result, cpu];
  }

  secondsOfCluster(cpu: CpuUse): Pick<Outcome, "schedulerSeconds" | "workerSeconds"> {
    return {
      schedulerSeconds: this.scheduler ? cpu.secondsOf(this.scheduler.group) : 0,
      workerSeconds: this.workers.reduce((sum, { group }) => sum + cpu.secondsOf(group), 0),
    };
  }

  /** Processor time per task of each part of a cluster; other systems are not divided like that. */
  cpuPerTask(outcome: Outcome, tasks: number): Record<string, number> {
    if (this.implementation === undefined) return {};
    return {
      "scheduler CPU (µs/task)": (outcome.schedulerSeconds * 1e6) / tasks,
      "worker CPU (µs/task)": (outcome.workerSeconds * 1e6) / tasks,
      "client CPU (µs/task)": (outcome.clientSeconds * 1e6) / tasks,
    };
  }

  override async stop(): Promise<void> {
    // Only a program itself can end what it has started in process groups of their own.
    if (this.implementation === undefined) for (const each of this.processes) await each.end();
    await super.stop();
  }
}
