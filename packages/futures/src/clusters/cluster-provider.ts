// Chooses and starts a cluster when the user specifies none. Providers are tried in order, with the local machine
// as the fallback. Batch-system packages register their providers on import. Start at `provideCluster`, which is
// `chooseProvider` followed by `startWith` or `startLocalCluster`.
import { LocalCluster, type LocalClusterOptions } from "@acme/cluster";
import { checkOptions, expectKind, isAcmeError } from "@acme/protocol";
import { ArgumentError, NoClusterError } from "../errors.js";
import { clientLimits } from "../limits.js";
import type { KeptCluster, RunJobs } from "./kept-cluster.js";
import { localSize, thisMachine } from "./local-size.js";
import { type ProvideOptions, provideNames } from "./provide-options.js";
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
  /**
   * @internal Present if the provider supports detached runs. `module` is the URL of the module that
   * registers the provider.
   */
  readonly detaching?: { readonly module: string; jobsOf(run: KeptCluster): RunJobs } | undefined;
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
  const globals = globalThis as { [registryKey]?: ClusterProvider[] };
  globals[registryKey] ??= [];
  return globals[registryKey];
}

/** The modules through which another process can reach the jobs of any detached run. */
export const providerModules = (): string[] => [
  ...new Set(registry().flatMap(({ detaching }) => detaching?.module ?? [])),
];

export const findProvider = (name: string | undefined): ClusterProvider | undefined =>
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
  const example = "{ name, isAvailable: () => true, start: (options) => cluster }";
  expectKind(["a cluster provider", provider], "object", example);
  expectKind(["the name of a cluster provider", provider.name], "text", example);
  expectKind(["isAvailable of a cluster provider", provider.isAvailable], "function", example);
  expectKind(["start of a cluster provider", provider.start], "function", example);
  const providers = registry();
  const others = providers.filter(({ name }) => name !== provider.name);
  if (others.length >= clientLimits.clusterProviders) {
    throw new ArgumentError(`more than ${clientLimits.clusterProviders} cluster providers`);
  }
  providers.splice(0, providers.length, provider, ...others);
}

/**
 * Starts a cluster with the first available provider, or else on this machine.
 *
 * @throws NoClusterError if the provider fails to start its cluster
 */
export async function provideCluster(options: ProvideOptions = {}): Promise<ProvidedCluster> {
  const provider = await chooseProvider(options);
  if (provider !== undefined) return startWith(provider, options);
  return { cluster: await startLocalCluster(options), title: thisMachineTitle };
}

/**
 * @internal Chooses a provider, or returns undefined if the cluster should be local.
 *
 * @throws NoClusterError if the requested batch system is unavailable
 */
export async function chooseProvider(
  options: ProvideOptions,
): Promise<ClusterProvider | undefined> {
  const { batchSystem } = options;
  if (batchSystem === undefined) {
    checkOptions(provideNames, options);
    return (
      (await firstAvailable(launcherProviders(), options)) ?? firstAvailable(registry(), options)
    );
  }
  const matchingProviders = registry().filter(({ name }) => name === batchSystem);
  const provider = await firstAvailable(matchingProviders, options);
  if (provider !== undefined) return provider;
  // Do not fall back to this machine, which is probably a login node.
  const providerNames = registry().flatMap(({ name }) => (name === "allocation" ? [] : name));
  throw new NoClusterError(
    matchingProviders.length === 0
      ? `there is no batch system "${batchSystem}": give one of ${providerNames.sort().join(", ")}`
      : `${batchSystem} does not answer on this machine: run the map on a node that may submit jobs`,
  );
}

/**
 * Starts a cluster on the system that launched this program, such as Spark with `spark-submit`. Returns
 * undefined if the program was started from a shell.
 *
 * @throws NoClusterError if the cluster fails to start
 */
export async function clusterOfStarter(
  options: ProvideOptions = {},
): Promise<ProvidedCluster | undefined> {
  checkOptions(provideNames, options);
  const provider = await firstAvailable(launcherProviders(), options);
  return provider && startWith(provider, options);
}

const launcherProviders = (): ClusterProvider[] =>
  registry().filter((one) => one.startedProgram?.());

async function firstAvailable(
  providers: readonly ClusterProvider[],
  options: ProvideOptions,
): Promise<ClusterProvider | undefined> {
  for (const provider of providers) if (await provider.isAvailable(options)) return provider;
  return undefined;
}

export async function startWith(
  provider: ClusterProvider,
  options: ProvideOptions,
): Promise<ProvidedCluster> {
  const { name, title = name } = provider;
  const clusterRequest = provider.detaching
    ? options
    : { ...options, ...options.singleClusterRequest };
  try {
    return { cluster: await provider.start(clusterRequest), title, name };
  } catch (cause) {
    options.signal?.throwIfAborted();
    const reason = cause instanceof Error ? cause.message : String(cause);
    const { shellMessage = reason, pythonMessage = reason } = isAcmeError(cause) ? cause : {};
    const purpose = clusterRequest.neededBy === undefined ? "" : ` for ${clusterRequest.neededBy}`;
    throw new NoClusterError(
      (spell) =>
        `no cluster of ${title} was started${purpose}: ${spell(reason, shellMessage, pythonMessage)}`,
      { cause },
    );
  }
}

export async function startLocalCluster(
  clusterRequest: ProvideOptions = {},
): Promise<ClusterHandle> {
  return LocalCluster.start(localOptions(clusterRequest));
}

/** @throws NoClusterError if not even one call fits on this machine */
export function localOptions(clusterRequest: ProvideOptions): LocalClusterOptions {
  const options = clusterRequest.singleClusterRequest ?? clusterRequest;
  if (options.needs !== undefined) return localSize(options, thisMachine());
  return { nWorkers: options.workers, threadsPerWorker: 1, memoryLimit: options.memPerWorker };
}
