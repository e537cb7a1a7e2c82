// Stores per-call resource requests and time limits with their run. They cannot be recomputed later, since
// option callbacks and unused table columns are not stored.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { CallNamer } from "@acme/changes";
import { publishBytes } from "@acme/hdf5";
import { NoRunError, type Ownership, type StoredRun } from "@acme/runs";
import { existsNow, removeFileSync } from "@acme/runtime/files";
import type { Frontend } from "@acme/runtime/text";
import { orElse } from "@acme/runtime/values";
import type { CallRequests } from "../inputs/call-requests.js";
import { earlierOptions } from "../options/earlier-options.js";
import type { CallUsages } from "../report/call-usages.js";
import { requestAdvice } from "../report/request-advice.js";

interface StoredRequests {
  /** The checksum of the inputs that these requests belong to. */
  readonly inputs: string;
  readonly requests: CallRequests;
}

const requestsPath = ({ paths }: StoredRun): string => join(paths.records, "requests.json");

/** Replaces the requests of the previous session, or removes them if `requests` is undefined. */
export async function storeRequests(
  owner: Ownership,
  storedRun: StoredRun,
  requests?: CallRequests,
): Promise<void> {
  owner.refuseUnlessHeld();
  if (requests === undefined) return removeFileSync(requestsPath(storedRun));
  const stored: StoredRequests = { inputs: storedRun.run.inputs.sha256, requests };
  await publishBytes(requestsPath(storedRun), [Buffer.from(JSON.stringify(stored))], {
    replace: true,
  });
}

/**
 * Returns the stored requests. Undefined if there are none, or if the inputs have since been updated
 * without them.
 *
 * @throws NoRunError if the record is damaged
 */
export function storedRequests(storedRun: StoredRun): CallRequests | undefined {
  if (!existsNow(requestsPath(storedRun))) return undefined;
  try {
    const stored: StoredRequests = JSON.parse(readFileSync(requestsPath(storedRun), "utf8"));
    return stored.inputs === storedRun.run.inputs.sha256 ? stored.requests : undefined;
  } catch (cause) {
    const reason = "the resources of its calls cannot be read; run the map's own command again";
    throw new NoRunError(requestsPath(storedRun), reason, cause);
  }
}

/** Returns the resource advice for a run, based on the requests of its latest session. */
export async function storedAdvice(
  usages: CallUsages,
  storedRun: StoredRun,
  frontend: Frontend,
  formatCalls: CallNamer,
) {
  const requests = orElse(() => storedRequests(storedRun), undefined);
  // The recorded options may still contain an earlier session's single value for all calls.
  const clearedOptions = requests?.cpusPerCall && { cpusPerCall: undefined, slots: undefined };
  const options = {
    ...(await earlierOptions(storedRun.paths)),
    ...clearedOptions,
    advice: frontend,
  } as const;
  return requestAdvice(usages, options, requests, { calls: storedRun.calls, named: formatCalls });
}
