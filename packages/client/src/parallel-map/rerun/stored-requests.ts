// Keeps the resources and time limits of calls that differ in them with their run: a function cannot be
// recorded as an option, and a column that no call uses is not among the stored inputs.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { publishBytes } from "@acme/hdf5";
import { NoRunError, type StoredRun } from "@acme/runs";
import { existsNow, removeFile } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { CallRequests } from "../inputs/call-requests.js";
import { earlierOptions } from "../options/earlier-options.js";
import type { CallUsages } from "../report/call-usages.js";
import { requestAdvice } from "../report/request-advice.js";

interface StoredRequests {
  /** The checksum of the inputs whose positions the values have. */
  readonly inputs: string;
  readonly requests: CallRequests;
}

const pathOf = ({ paths }: StoredRun): string => join(paths.records, "requests.json");

/** Replaces those of the start before; undefined: this start has the same for all calls. */
export async function storeRequests(storedRun: StoredRun, requests?: CallRequests): Promise<void> {
  if (requests === undefined) return removeFile(pathOf(storedRun));
  const stored: StoredRequests = { inputs: storedRun.run.inputs.sha256, requests };
  await publishBytes(pathOf(storedRun), [Buffer.from(JSON.stringify(stored))], { replace: true });
}

/**
 * Undefined also if an earlier release has updated the inputs since.
 *
 * @throws NoRunError if the record is damaged
 */
export function storedRequests(storedRun: StoredRun): CallRequests | undefined {
  if (!existsNow(pathOf(storedRun))) return undefined;
  try {
    const stored: StoredRequests = JSON.parse(readFileSync(pathOf(storedRun), "utf8"));
    return stored.inputs === storedRun.run.inputs.sha256 ? stored.requests : undefined;
  } catch (cause) {
    const why = "the resources of its calls cannot be read; run the map's own command again";
    throw new NoRunError(pathOf(storedRun), why, cause);
  }
}

/** The advice of a run, by what its latest start has asked for. */
export async function storedAdvice(usages: CallUsages, storedRun: StoredRun) {
  const requests = orElse(() => storedRequests(storedRun), undefined);
  // The recorded options may still have the one value of an earlier start.
  const replaced = requests?.cpusPerCall && { cpusPerCall: undefined, slots: undefined };
  const options = {
    ...(await earlierOptions(storedRun.paths)),
    ...replaced,
    advice: "shell",
  } as const;
  return requestAdvice(usages, options, requests, storedRun.calls);
}
