// Finds or creates the cluster directory, which holds the credentials of a scheduler started from the
// command line. Writes the contact file (Dask's scheduler file) there, and cleans up on exit.
//
// The entry point is `claimCluster`. A "passing" cluster (`passes`) is a temporary one, which is removed on exit.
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
  /** Certificates from the command line, which replace the cluster's own. */
  readonly security?: Security | undefined;
  /** True to replace a running scheduler, which continues until the new contact file is written. */
  readonly takesOver?: boolean | undefined;
  /** True to use a temporary cluster, removed on exit, instead of the default cluster. */
  readonly isTemporary?: boolean | undefined;
  /** The batch job that this scheduler runs in. */
  readonly job?: JobLife | undefined;
  /** The process to whose lifetime a temporary cluster is tied. */
  readonly pid: number;
  /** The cluster of the crashed scheduler that this one replaces. */
  readonly former?: FormerCluster | undefined;
}

/**
 * Claims the named cluster, or else the default cluster. If the default cluster already has a scheduler,
 * creates a temporary cluster instead.
 *
 * @throws ClusterNameError if the named cluster already has a scheduler. Problems with the directory are
 *   also thrown.
 */
export async function claimCluster(flags: ClusterFlags): Promise<ClaimedCluster> {
  const { security, job, pid, former, takesOver = false } = flags;
  const certificates = security as Certificates | undefined;
  if (former?.passes)
    return new ClaimedCluster(openClusterDirectory(former.folder), temporaryClaim);
  const name = former?.folder ?? flags.name;
  if (name !== undefined) return claimPersistentCluster(name, { certificates, job, takesOver });
  const createTemporaryCluster = () =>
    new ClaimedCluster(createPassingCluster("scheduler", { certificates, pid }), temporaryClaim);
  if (flags.isTemporary) return createTemporaryCluster();
  try {
    return await claimPersistentCluster(defaultClusterName, { certificates, job }, pid);
  } catch (error) {
    if (!isAcmeError(error, "CLUSTER_NAME")) throw error;
    return createTemporaryCluster();
  }
}

/** Describes how a scheduler obtained its cluster. */
interface Claim {
  /** True if the directory is removed when the scheduler exits. */
  readonly passes: boolean;
  /** The scheduler being replaced, if it is still running. */
  readonly predecessor: Contact | null;
  /** True if an earlier scheduler used the cluster and has not shut down cleanly. */
  readonly isInherited: boolean;
  /**
   * Set if the scheduler has no `--name`. If another scheduler takes the default cluster first, a temporary
   * cluster is created for this process id instead.
   */
  readonly unnamedPid?: number | undefined;
}

const temporaryClaim: Claim = { passes: true, predecessor: null, isInherited: false };

async function claimPersistentCluster(name: string, options: ClaimOptions, unnamedPid?: number) {
  const hadPredecessor = hasContact(name);
  const directory = await claimClusterDirectory(name, options);
  const predecessor = directory.contact();
  return new ClaimedCluster(directory, {
    passes: false,
    predecessor,
    isInherited: hadPredecessor,
    unnamedPid,
  });
}

function hasContact(name: string): boolean {
  try {
    return openClusterDirectory(name).contact() !== null;
  } catch (error) {
    // The error is reported later, when the directory is claimed.
    if (isAcmeError(error)) return false;
    throw error;
  }
}

/** The cluster of one scheduler. Call `writeContact` once the scheduler listens, and `release` when it exits. */
export class ClaimedCluster {
  /** `writeContact` replaces both fields if another unnamed scheduler took the default cluster first. */
  directory: ClusterDirectory;
  claim: Claim;
  #writtenContact: ContactSource | undefined;

  constructor(directory: ClusterDirectory, claim: Claim) {
    this.directory = directory;
    this.claim = claim;
  }

  /** Writes the contact file. @throws ContactFileError */
  writeContact(source: ContactSource): void {
    const { files, folder, security: certificates, token } = this.directory;
    const { passes, predecessor, unnamedPid: pid } = this.claim;
    try {
      const exclusive = !passes && predecessor === null;
      writeContactFile(files.contact, { ...source, folder }, { exclusive });
      this.#writtenContact = source;
    } catch (error) {
      if (pid === undefined || !isNameTaken(error)) throw error;
      // Reuse the credentials, because the scheduler is already listening with them.
      this.directory = createPassingCluster("scheduler", { certificates, token, pid });
      this.claim = temporaryClaim;
      this.writeContact(source);
    }
  }

  /**
   * Removes the temporary cluster directory, or the contact file of a permanent cluster.
   *
   * @param locksAreHeld - if true, the contact file is kept, as after a crash, so that the next scheduler
   *   knows that it had a predecessor
   */
  release(locksAreHeld: boolean): void {
    if (this.claim.passes) removePassingCluster(this.directory);
    else if (this.#writtenContact !== undefined && !locksAreHeld) {
      removeContactFile(this.directory.files.contact, this.#writtenContact);
    }
  }
}

function isNameTaken(error: unknown): boolean {
  const cause = isAcmeError(error, "CONTACT_FILE") ? error.cause : undefined;
  return (cause as NodeJS.ErrnoException | undefined)?.code === "EEXIST";
}
