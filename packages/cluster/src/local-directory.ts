// Registers a local cluster in the user's cluster directory, so that the user's other programs can connect
// by address. The cluster itself does not need the entry, so its start never waits for the disk.
import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import type { Certificates, PassingCluster } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import type { SchedulerServer } from "@acme/scheduler/host";
import { clusterLimits } from "./limits.js";

/** Generates certificates in memory. They are discarded with the cluster, so they are valid whatever the clock says. */
export async function makeLocalCertificates(): Promise<Security> {
  const { makeCertificates } = await import("@acme/credentials/certificates");
  return makeCertificates("local", { fromMs: 0, untilMs: Date.UTC(9999, 0) });
}

/** A cluster's directory entry, which is written after a short delay. */
export class DirectoryEntry {
  readonly #removeController = new AbortController();
  readonly #pendingWrite: Promise<PassingCluster | undefined>;

  /** @param getSecurity - must provide the CA certificate, the certificate and the key */
  constructor(scheduler: SchedulerServer, getSecurity: () => Promise<Security>) {
    this.#pendingWrite = this.#write(scheduler, getSecurity);
    // Avoid an unhandled rejection. `remove()` throws the error when the cluster closes.
    this.#pendingWrite.catch(() => {});
  }

  /** Removes the entry, or cancels it if it has not been written yet. */
  async remove(): Promise<void> {
    this.#removeController.abort();
    (await this.#pendingWrite)?.remove();
  }

  async #write(
    scheduler: SchedulerServer,
    getSecurity: () => Promise<Security>,
  ): Promise<PassingCluster | undefined> {
    const { signal } = this.#removeController;
    const timerOptions = { signal, ref: false };
    await sleep(clusterLimits.announceAfterMs, undefined, timerOptions).catch(() => {});
    if (signal.aborted) return undefined;
    const credentials = await import("@acme/credentials");
    const certificates = (await getSecurity()) as Certificates;
    return signal.aborted ? undefined : writeEntry(credentials, scheduler, certificates);
  }
}

/** Writes the entry. Returns undefined on failure, because a local cluster must work without a writable home. */
async function writeEntry(
  { createPassingCluster, writeContactFile }: typeof import("@acme/credentials"),
  { id, address, httpPort, httpToken: token }: SchedulerServer,
  certificates: Certificates,
): Promise<PassingCluster | undefined> {
  try {
    const directory = createPassingCluster("local", { certificates, token });
    const { files, folder } = directory;
    const source = { id, address, addresses: [address], httpPort, folder };
    writeContactFile(files.contact, source);
    return directory;
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    if (error.code === "CREDENTIALS_LOOSE") {
      const consequence = "acme status and acme top will not find this local cluster";
      process.emitWarning(`${consequence}. ${error.message}`, "AcmeWarning");
    }
    return undefined;
  }
}
