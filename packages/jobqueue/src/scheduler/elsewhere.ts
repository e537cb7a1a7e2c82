// Lets a cluster use a scheduler that was started separately. `resolveAccess` finds its address and credentials,
// and `connectExternalScheduler` starts monitoring it. The scheduler is left running when the cluster closes.

import { randomBytes } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { type Access, accessByAddress, accessByFile, accessByName } from "@acme/credentials";
import type { ClusterIdentity } from "../cluster-setup.js";
import { SchedulerAwayError } from "../errors.js";
import type { SchedulerHandle } from "./scheduler-option.js";
import { SchedulerWatch } from "./scheduler-watch.js";

/** `contact` is a cluster name, a cluster directory or a scheduler file. */
export type ExternalScheduler = { readonly address: string } | { readonly contact: string };

/** @throws NoCredentialsError, ContactFileError; the errors of `openClusterDirectory` */
export function resolveAccess(location: ExternalScheduler): Access {
  if ("address" in location) return accessByAddress(location.address);
  const { contact } = location;
  const isFile = existsSync(contact) && statSync(contact).isFile();
  return isFile ? accessByFile(contact) : accessByName(contact);
}

/** @throws SchedulerAwayError */
export async function connectExternalScheduler({
  address,
  security,
}: Access): Promise<SchedulerHandle> {
  const watch = new SchedulerWatch(address, security);
  if (!(await watch.answers())) {
    await watch.stop();
    throw new SchedulerAwayError(
      `No scheduler answers at ${address}: is it running, and can this machine reach it?`,
    );
  }
  watch.start();
  const release = () => watch.stop();
  const { ended } = watch;
  const lifecycle = { ended, unref: () => {}, close: release, release };
  return { place: "elsewhere", address, dashboardLink: null, ref: null, ...lifecycle };
}

// Returns the directory and job tag to use with an external scheduler. The tag is made unique, because
// several clusters may share that scheduler.
export function externalClusterIdentity({ directory, address }: Access): {
  directory: ClusterIdentity;
  tag: string;
} {
  const name = directory?.name ?? address.replace(/^.*:\/\//, "").replaceAll(/[^\w.-]/g, "-");
  const tag = `acme:${name}:${randomBytes(4).toString("hex")}`;
  return { directory: { name, folder: directory?.folder ?? null, remove: () => {} }, tag };
}
