// Where a cluster comes from when nobody names one: providers are asked in order, the local
// machine last. Packages for batch systems register theirs when they are imported.
import { LocalCluster } from "@acme/cluster";
import { checkOptions, expectKind, isAcmeError } from "@acme/protocol";
import { ArgumentError, NoClusterError } from "./errors.js";
import { clientLimits } from "./limits.js";
import { localSize, thisMachine } from "./local-size.js";
import { type KeptCluster, type ProvideOptions, provideNames } from "./provide-options.js";
import type { ClusterHandle } from "./target.js";

/** A plugin that starts one kind of cluster on demand; see {@link registerClusterProvider}. */
export interface ClusterProvider {
  /** Short unique name, such as `"slurm"`. */
  readonly name: string;
  /** Label shown to users, such as `"SLURM jobs"`; default: the name. */
  readonly title?: string | undefined;
  /** Whether this kind of cluster can be started here. Called before {@link start}, so it should be cheap. */
  isAvailable(options: ProvideOptions): boolean | Promise<boolean>;
  /**
   * Whether this system launched the program, as `spark-submit` does, judging by the environment alone. Such a provider
   * takes precedence, even in `Client.connect()` and `openBackend()`, which otherwise run locally.
   */
  startedProgram?(): boolean;
  /** Starts a cluster of about the requested size. The requesting client closes it. */
  start(options: ProvideOptions): Promise<ClusterHandle>;
  /** @internal Without it, runs cannot be detached. `module`: the URL of one that registers this provider. */
  readonly detaching?: { readonly module: string; jobsOf(run: KeptCluster): RunJobs } | undefined;
}

/** @internal One batch job of a detached run. */
export interface RunJob {
  readonly name: string;
  readonly isCoordinator: boolean;
  readonly isOver: boolean;
  readonly isWaiting: boolean;
  /** It waits for something that will not come. */
  readonly isHopeless: boolean;
  /** Its state, and why it waits or ended. */
  readonly text: string;
}

/** @internal The batch jobs of one detached run. */
export interface RunJobs {
  /** A job can wait for the end of another. */
  readonly hasSuccessors: boolean;
  /** Runs Node with these arguments and the name of the job, after the job `after`. @returns its name */
  submit(job: {
    readonly argv: readonly string[];
    readonly log: string;
    readonly wish: Pick<ProvideOptions, "partition" | "walltime" | "account" | "jobOptions">;
    readonly after: string | undefined;
  }): Promise<string>;
  /** Those that the queue knows. */
  list(): Promise<readonly RunJob[]>;
  /** Resolves when they have left the queue. */
  cancel(which: (job: RunJob) => boolean): Promise<void>;
}

/** A cluster started by a provider. */
export interface ProvidedCluster {
  /** Name of the provider; undefined for a local cluster. */
  readonly name?: string | undefined;
  /** The running cluster. */
  readonly cluster: ClusterHandle;
  /** Label shown to users, such as `"SLURM jobs"` or `"this machine"`. */
  readonly title: string;
}

export const thisMachineTitle = "this machine";

const registryKey = Symbol.for("acme.client.cluster-providers");

/** Shared by all copies of this package in the process. */
function registry(): ClusterProvider[] {
  const shared = globalThis as { [registryKey]?: ClusterProvider[] };
  shared[registryKey] ??= [];
  return shared[registryKey];
}

export const providerNamed = (name: string | undefined): ClusterProvider | undefined =>
  registry().find((provider) => provider.name === name);

/**
 * Registers a cluster provider. It takes precedence over earlier ones and replaces one of the same name.
 *
 * @example
 * ```ts
 * registerClusterProvider({
 *   name: "my-batch-system",
 *   isAvailable: () => existsSync("/usr/bin/my-submit"),
 *   start: ({ workers }) => MyCluster.start({ workers }),
 * });
 * ```
 */
export function registerClusterProvider(provider: ClusterProvider): void {
  const right = "{ name, isAvailable: () => true, start: (options) => cluster }";
  expectKind(["a cluster provider", provider], "object", right);
  expectKind(["the name of a cluster provider", provider.name], "text", right);
  expectKind(["isAvailable of a cluster provider", provider.isAvailable], "function", right);
  expectKind(["start of a cluster provider", provider.start], "function", right);
  const providers = registry();
  const others = providers.filter(({ name }) => name !== provider.name);
  if (others.length >= clientLimits.clusterProviders) {
    throw new ArgumentError(`more than ${clientLimits.clusterProviders} cluster providers`);
  }
  providers.splice(0, providers.length, provider, ...others);
}

/**
 * Starts a cluster of the first provider that has one, else on this machine.
 *
 * @throws NoClusterError if a provider fails to start its cluster, with its reason
 */
export async function provideCluster(options: ProvideOptions = {}): Promise<ProvidedCluster> {
  if (options.batchSystem !== undefined) return ofNamed(options);
  return (
    (await clusterOfStarter(options)) ??
    (await firstOf(registry(), options)) ?? {
      cluster: await startLocalCluster(options),
      title: thisMachineTitle,
    }
  );
}

/** Never this machine instead, which is probably a login node. */
async function ofNamed(options: ProvideOptions): Promise<ProvidedCluster> {
  const { batchSystem } = options;
  const named = registry().filter(({ name }) => name === batchSystem);
  const provided = await firstOf(named, options);
  if (provided !== undefined) return provided;
  const known = registry().flatMap(({ name }) => (name === "allocation" ? [] : name));
  throw new NoClusterError(
    named.length === 0
      ? `there is no batch system "${batchSystem}": give one of ${known.sort().join(", ")}`
      : `${batchSystem} does not answer on this machine: run the map on a node that may submit jobs`,
  );
}

/**
 * Starts a cluster of the system that started this program, as `spark-submit` does; undefined where a
 * shell did.
 *
 * @throws NoClusterError as {@link provideCluster}
 */
export async function clusterOfStarter(
  options: ProvideOptions = {},
): Promise<ProvidedCluster | undefined> {
  checkOptions(provideNames, options);
  const starters = registry().filter((provider) => provider.startedProgram?.());
  return firstOf(starters, options);
}

async function firstOf(
  providers: readonly ClusterProvider[],
  options: ProvideOptions,
): Promise<ProvidedCluster | undefined> {
  for (const provider of providers) {
    if (!(await provider.isAvailable(options))) continue;
    const { name, title = name } = provider;
    const wish = provider.detaching ? options : { ...options, ...options.withoutJobs };
    try {
      return { cluster: await provider.start(wish), title, name };
    } catch (cause) {
      options.signal?.throwIfAborted();
      const why = cause instanceof Error ? cause.message : String(cause);
      const forShell = isAcmeError(cause) ? cause.shellMessage : undefined;
      const purpose = wish.neededBy === undefined ? "" : ` for ${wish.neededBy}`;
      throw new NoClusterError(
        (spell) => `no cluster of ${title} was started${purpose}: ${spell(why, forShell ?? why)}`,
        { cause },
      );
    }
  }
  return undefined;
}

export async function startLocalCluster(wish: ProvideOptions = {}): Promise<ClusterHandle> {
  const options = wish.withoutJobs ?? wish;
  if (options.needs !== undefined) return LocalCluster.start(localSize(options, thisMachine()));
  return LocalCluster.start({ nWorkers: options.workers, memoryLimit: options.memPerWorker });
}
