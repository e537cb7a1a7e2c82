// Which cluster a scheduler of the command line belongs to: finds or makes its directory, announces
// the scheduler there, and leaves nothing wrong behind. Starts no scheduler.
import type { Security } from "@acme/comm";
import {
  type Certificates,
  type ClaimOptions,
  type ClusterDirectory,
  type Contact,
  type ContactSource,
  claimClusterDirectory,
  createPassingCluster,
  defaultClusterName,
  type JobLife,
  openClusterDirectory,
  removeContactFile,
  removePassingCluster,
  writeContactFile,
} from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import type { FormerCluster } from "./life.js";

export interface ClusterFlags {
  readonly name?: string | undefined;
  /** Certificates of the command line; the cluster has these instead of its own. */
  readonly security?: Security | undefined;
  /** A scheduler that runs there goes on until this one has announced itself. */
  readonly takesOver?: boolean | undefined;
  /** It leaves the default cluster to others, and gets one that is removed when it ends. */
  readonly isTemporary?: boolean | undefined;
  /** The batch job that this scheduler runs in. */
  readonly job?: JobLife | undefined;
  /** The process that it goes with, if nobody named it. */
  readonly pid: number;
  /** That of a scheduler in whose place this one comes. */
  readonly former?: FormerCluster | undefined;
}

/**
 * The named cluster, else the default one. When that has a scheduler already, an unnamed scheduler
 * gets a cluster that goes with it.
 *
 * @throws ClusterNameError if the cluster that was named has a scheduler, and what is wrong with
 *   its directory
 */
export async function clusterOf(flags: ClusterFlags): Promise<SchedulersCluster> {
  const { security, job, pid, former, takesOver = false } = flags;
  const certificates = security as Certificates | undefined;
  if (former?.passes) return new SchedulersCluster(openClusterDirectory(former.folder), passing);
  const name = former?.folder ?? flags.name;
  if (name !== undefined) return lasting(name, { certificates, job, takesOver });
  const ownCluster = () =>
    new SchedulersCluster(createPassingCluster("scheduler", { certificates, pid }), passing);
  if (flags.isTemporary) return ownCluster();
  try {
    return await lasting(defaultClusterName, { certificates, job }, pid);
  } catch (error) {
    if (!isAcmeError(error, "CLUSTER_NAME")) throw error;
    return ownCluster();
  }
}

/** How a scheduler came by its cluster. */
interface Claim {
  /** Whether the directory goes with the scheduler. */
  readonly passes: boolean;
  /** Whose place is taken, if it still runs. */
  readonly predecessor: Contact | null;
  /** Another scheduler had it, and has not ended in good order. */
  readonly isInherited: boolean;
  /** Process of an unnamed scheduler, which has the default cluster unless another one is faster. */
  readonly unnamedPid?: number | undefined;
}

const passing: Claim = { passes: true, predecessor: null, isInherited: false };

async function lasting(name: string, options: ClaimOptions, unnamedPid?: number) {
  const isInherited = hasContact(name);
  const directory = await claimClusterDirectory(name, options);
  const predecessor = directory.contact();
  return new SchedulersCluster(directory, { passes: false, predecessor, isInherited, unnamedPid });
}

function hasContact(name: string): boolean {
  try {
    return openClusterDirectory(name).contact() !== null;
  } catch (error) {
    // Whoever claims it says what is wrong with it.
    if (isAcmeError(error)) return false;
    throw error;
  }
}

/** The cluster of one scheduler. */
export class SchedulersCluster {
  /** Both are others after `announce`, if a scheduler that has no name either was faster. */
  directory: ClusterDirectory;
  claim: Claim;
  #announced: ContactSource | undefined;

  constructor(directory: ClusterDirectory, claim: Claim) {
    this.directory = directory;
    this.claim = claim;
  }

  /** Writes the contact file. @throws ContactFileError */
  announce(source: ContactSource): void {
    const { files, folder, security: certificates, token } = this.directory;
    const { passes, predecessor, unnamedPid: pid } = this.claim;
    try {
      const exclusive = !passes && predecessor === null;
      writeContactFile(files.contact, { ...source, folder }, { exclusive });
      this.#announced = source;
    } catch (error) {
      if (pid === undefined || !isTaken(error)) throw error;
      // It listens with these credentials by now.
      this.directory = createPassingCluster("scheduler", { certificates, token, pid });
      this.claim = passing;
      this.announce(source);
    }
  }

  /**
   * Takes back what must not outlive the scheduler.
   *
   * @param locksAreHeld - the contact file stays, as after a sudden death, so that the next scheduler
   *   knows of an earlier one
   */
  release(locksAreHeld: boolean): void {
    if (this.claim.passes) removePassingCluster(this.directory);
    else if (this.#announced !== undefined && !locksAreHeld) {
      removeContactFile(this.directory.files.contact, this.#announced);
    }
  }
}

function isTaken(error: unknown): boolean {
  const cause = isAcmeError(error, "CONTACT_FILE") ? error.cause : undefined;
  return (cause as NodeJS.ErrnoException | undefined)?.code === "EEXIST";
}
