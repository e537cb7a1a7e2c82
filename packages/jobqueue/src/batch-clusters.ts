// The public cluster classes, one per batch system. Everything specific to a system is in its driver.
import type { JobQueueOptions } from "./cluster-options.js";
import { JobQueueCluster } from "./job-queue-cluster.js";
import type { ClusterContact } from "./scheduler/detached-file.js";
import { attachTo, startCluster } from "./start-cluster.js";

/**
 * A cluster whose workers run as SLURM jobs, like dask-jobqueue's `SLURMCluster`.
 *
 * @example
 * ```ts
 * const cluster = await SLURMCluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class SLURMCluster extends JobQueueCluster {
  /**
   * Starts the scheduler and submits jobs for `nWorkers` workers, if given.
   *
   * @throws JobOptionError, SubmitError, SchedulerStartError, InterfaceError, CredentialsError
   */
  static start(options: JobQueueOptions = {}): Promise<SLURMCluster> {
    return startCluster("slurm", options, (parts) => new SLURMCluster(parts));
  }

  /**
   * Takes over a cluster that another process left running with {@link JobQueueCluster.detach}.
   *
   * @param contact - the return value of `detach()`, or the cluster's name or directory
   * @throws DetachError if it is not detached; SchedulerJobError or SchedulerAwayError if its scheduler is gone
   */
  static attach(contact: ClusterContact | string): Promise<SLURMCluster> {
    return attachTo("slurm", contact, (parts) => new SLURMCluster(parts));
  }
}

/**
 * A cluster whose workers run as PBS jobs (OpenPBS, PBS Pro, Torque).
 *
 * @example
 * ```ts
 * const cluster = await PBSCluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class PBSCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<PBSCluster> {
    return startCluster("pbs", options, (parts) => new PBSCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<PBSCluster> {
    return attachTo("pbs", contact, (parts) => new PBSCluster(parts));
  }
}

/**
 * A cluster whose workers run as Grid Engine jobs.
 *
 * @example
 * ```ts
 * const cluster = await SGECluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class SGECluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<SGECluster> {
    return startCluster("sge", options, (parts) => new SGECluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<SGECluster> {
    return attachTo("sge", contact, (parts) => new SGECluster(parts));
  }
}

/**
 * A cluster whose workers run as IBM Spectrum LSF jobs.
 *
 * @example
 * ```ts
 * const cluster = await LSFCluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class LSFCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<LSFCluster> {
    return startCluster("lsf", options, (parts) => new LSFCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<LSFCluster> {
    return attachTo("lsf", contact, (parts) => new LSFCluster(parts));
  }
}

/**
 * A cluster whose workers run as Moab jobs.
 *
 * @example
 * ```ts
 * const cluster = await MoabCluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class MoabCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<MoabCluster> {
    return startCluster("moab", options, (parts) => new MoabCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<MoabCluster> {
    return attachTo("moab", contact, (parts) => new MoabCluster(parts));
  }
}

/**
 * A cluster whose workers run as HTCondor jobs.
 *
 * @example
 * ```ts
 * const cluster = await HTCondorCluster.start({ cores: 4, memory: "16 GB" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class HTCondorCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<HTCondorCluster> {
    return startCluster("htcondor", options, (parts) => new HTCondorCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<HTCondorCluster> {
    return attachTo("htcondor", contact, (parts) => new HTCondorCluster(parts));
  }
}

/**
 * A cluster whose workers run as OAR jobs.
 *
 * @example
 * ```ts
 * const cluster = await OARCluster.start({ cores: 4, memory: "16 GB", queue: "short" });
 * await cluster.scale(10);
 * const client = await Client.connect(cluster);
 * ```
 */
export class OARCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<OARCluster> {
    return startCluster("oar", options, (parts) => new OARCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<OARCluster> {
    return attachTo("oar", contact, (parts) => new OARCluster(parts));
  }
}

/**
 * A job-queue cluster whose jobs are local processes, for testing. For real work, use `LocalCluster`.
 *
 * @example
 * ```ts
 * const cluster = await LocalJobCluster.start({ cores: 1, memory: "1 GB" });
 * await cluster.scale(2);
 * ```
 */
export class LocalJobCluster extends JobQueueCluster {
  /** Starts the cluster; see {@link SLURMCluster.start}. */
  static start(options: JobQueueOptions = {}): Promise<LocalJobCluster> {
    return startCluster("local", options, (parts) => new LocalJobCluster(parts));
  }

  /** Takes over a detached cluster; see {@link SLURMCluster.attach}. */
  static attach(contact: ClusterContact | string): Promise<LocalJobCluster> {
    return attachTo("local", contact, (parts) => new LocalJobCluster(parts));
  }
}
