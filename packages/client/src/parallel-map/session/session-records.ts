// Builds the records of a session (one start or resume of a run): a journal entry for each call, and an
// entry in `provenance.json`.
import { type CallFacts, type FailedEntry, type WrittenResult, writeProvenance } from "@acme/runs";
import type { MapFailure } from "../errors/map-errors.js";
import type { SessionSetup } from "./session-setup.js";

/** @param call - the call's number, and the code and revision of the session that made it */
export function doneEntry(
  call: { readonly id: number; readonly codeHash: string; readonly revision: number },
  written: WrittenResult,
  { ms, ...where }: CallFacts,
) {
  const { codeHash, isRows, small, content, packed, ...result } = written;
  const { id: i, revision } = call;
  const code = codeHash ?? call.codeHash;
  return { state: "done", i, ...result, t: Date.now(), ...where, code, revision, ms } as const;
}

export function failedEntry(failure: MapFailure, codeHash: string): FailedEntry {
  const { index, taskId: i = index, error, worker, host, jobId: job, durationMs: ms } = failure;
  const why = { error: `${error.name}: ${error.message}`, t: Date.now() };
  const where = { attempt: failure.attempts, worker, host, job, code: codeHash, ms };
  return { state: "failed", i, ...why, ...where, warned: failure.warned };
}

type ProvenanceRecord = Parameters<typeof writeProvenance>[1];

/** @param after - the file gets its final name only once this promise has resolved */
export async function recordSession(
  { map, run, start }: SessionSetup,
  { session, where, ...progress }: Omit<ProvenanceRecord, "start" | "options">,
  after?: Promise<unknown>,
): Promise<void> {
  const { client, signal, attributes, inputWarnings, ...options } = map.options;
  await writeProvenance(run.storedRun, { session, start, where, options, ...progress }, after);
}
