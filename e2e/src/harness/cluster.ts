// A cluster made of commands as users start them: acme's or Dask's scheduler, workers of either kind
// or fake ones, and programs. Benchmarks, soaks and tests share it; what runs on it is not known here.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { repository } from "./circumstances.js";
import { type Command, ManagedProcess } from "./process.js";

export const startMs = 60_000;
/** Each needs two descriptors, and a process of them should need no more than their scheduler. */
const fakesPerProcess = 4_000;

export type Implementation = "acme" | "dask";

export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface ClusterSettings {
  /** Default: true. */
  readonly encrypted?: boolean;
  /** The built checkout whose commands run. Default: this one. */
  readonly checkout?: string;
  /** Gives the interpreter; called only when a process needs it, since it may install packages. */
  readonly python?: () => string;
}

export class ProcessCluster implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "acme-cluster-"));
  readonly tls: TlsFiles | undefined;
  readonly checkout: string;
  readonly workers: ManagedProcess[] = [];
  scheduler: ManagedProcess | undefined;
  address = "";
  protected readonly processes: ManagedProcess[] = [];
  readonly #python: () => string;

  constructor({ encrypted = true, checkout = repository, python }: ClusterSettings = {}) {
    this.tls = encrypted ? makeCertificate(this.folder) : undefined;
    this.checkout = checkout;
    this.#python = python ?? (() => "python3");
  }

  get python(): string {
    return this.#python();
  }

  /** Starts any command, which ends with the cluster. The user's own settings do not reach it. */
  start(command: Command): ManagedProcess {
    const env = { DASK_CONFIG: this.folder, ACME_HOME: this.folder, ...command.env };
    const started = new ManagedProcess({ ...command, env });
    this.processes.push(started);
    return started;
  }

  /** Starts Python, in which `Client()` finds this cluster without arguments. */
  startPython(command: Partial<Command> & Pick<Command, "args">): ManagedProcess {
    const env = {
      PYTHONWARNINGS: "ignore",
      // As Dask's nannies set them: a worker has only the threads that it is given.
      OMP_NUM_THREADS: "1",
      MKL_NUM_THREADS: "1",
      OPENBLAS_NUM_THREADS: "1",
      ...(this.address !== "" && { DASK_SCHEDULER_ADDRESS: this.address }),
      ...(this.address !== "" && this.tls && daskTlsSettings(this.tls)),
      ...command.env,
    };
    return this.start({ file: this.python, ...command, env });
  }

  /** Resolves when the scheduler listens, on a free port of the loopback interface. */
  async startScheduler(
    implementation: Implementation,
    flags: readonly string[] = ["--no-dashboard"],
    env: Command["env"] = {},
  ): Promise<ManagedProcess> {
    const insecure = implementation === "acme" && !this.tls ? ["--insecure"] : [];
    const args = ["--host", "127.0.0.1", "--port", "0", ...insecure, ...flags];
    this.scheduler = this.#startCommand(implementation, "scheduler", args, env);
    [this.address = ""] = await this.scheduler.logged(/Scheduler at:\s+([^\s,]+)/, startMs);
    return this.scheduler;
  }

  /** One more worker with one thread. The memory limit is so high that nothing is spilled. */
  startWorker(implementation: Implementation, { nanny = false } = {}): ManagedProcess {
    const place = ["--local-directory", join(this.folder, `worker-${this.workers.length}`)];
    const shape = ["--nthreads", "1", "--memory-limit", "6GiB", nanny ? "--nanny" : "--no-nanny"];
    const noDashboard = implementation === "dask" ? ["--no-dashboard"] : [];
    const args = [this.address, ...place, ...shape, ...noDashboard];
    const worker = this.#startCommand(implementation, "worker", args, {});
    this.workers.push(worker);
    return worker;
  }

  /** Workers that finish every task at once; resolves when all have registered. */
  async startFakeWorkers(implementation: Implementation, count: number): Promise<void> {
    const program = join(repository, "e2e/dist/harness/fake-workers.js");
    const shared = { address: this.address, tls: this.tls, plain: implementation === "dask" };
    for (let first = 0; first < count; first += fakesPerProcess) {
      const given = { ...shared, first, count: Math.min(fakesPerProcess, count - first) };
      const fakes = this.start({ file: process.execPath, args: [program, JSON.stringify(given)] });
      this.workers.push(fakes);
      await fakes.line("ready", startMs);
    }
  }

  /** Ends all processes, so that another scheduler can be started. */
  async stop(): Promise<void> {
    // Programs first, so that nobody complains about who left before.
    for (const each of this.processes.splice(0).reverse()) await each.kill();
    this.workers.length = 0;
    this.scheduler = undefined;
    this.address = "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Both implementations take the same flags. */
  #startCommand(
    implementation: Implementation,
    role: "scheduler" | "worker",
    flags: readonly string[],
    env: NonNullable<Command["env"]>,
  ): ManagedProcess {
    const { tls } = this;
    const files = tls && ["--tls-ca-file", tls.ca, "--tls-cert", tls.cert, "--tls-key", tls.key];
    const args = [...flags, "--protocol", tls ? "tls" : "tcp", ...(files ?? [])];
    if (implementation === "dask") {
      const file = join(dirname(this.python), "dask");
      return this.startPython({ file, args: [role, ...args], env });
    }
    const program = join(this.checkout, `packages/${role}/bin/acme-${role}.js`);
    return this.start({ file: process.execPath, args: [program, ...args], env });
  }
}

/** One self-signed EC P-256 certificate, its own authority, for every peer of both systems. */
function makeCertificate(folder: string): TlsFiles {
  const cert = join(folder, "cert.pem");
  const key = join(folder, "key.pem");
  const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
  const names = ["-subj", "/CN=acme-bench", "-addext", "subjectAltName=IP:127.0.0.1"];
  const files = ["-keyout", key, "-out", cert];
  execFileSync("openssl", ["req", "-x509", ...curve, "-days", "2", ...names, ...files], {
    stdio: "ignore",
  });
  return { ca: cert, cert, key };
}

function daskTlsSettings({ ca, cert, key }: TlsFiles): Record<string, string> {
  const settings: Record<string, string> = {
    DASK_DISTRIBUTED__COMM__TLS__CA_FILE: ca,
    DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION: "True",
  };
  for (const role of ["SCHEDULER", "WORKER", "CLIENT"]) {
    settings[`DASK_DISTRIBUTED__COMM__TLS__${role}__CERT`] = cert;
    settings[`DASK_DISTRIBUTED__COMM__TLS__${role}__KEY`] = key;
  }
  return settings;
}
