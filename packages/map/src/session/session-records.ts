// Builds the records of a session (one start or resume of a run): a journal entry for each call, and an
// entry in `provenance.json`.
import {
  type CallMetadata,
  type DoneEntry,
  type FailedEntry,
  type GitState,
  type WrittenResult,
  writeProvenance,
} from "@acme/runs";
import type { MapFailure } from "../errors/map-errors.js";
import { causeText } from "../report/error-causes.js";
import type { SessionSetup } from "./session-setup.js";

/** @param call - the call's number, and the code and revision of the session that made it */
export function doneEntry(
  call: { readonly id: number; readonly codeHash: string; readonly revision: number },
  written: WrittenResult,
  details: CallMetadata,
) {
  // Spreading the two objects would take as long as all else that is done for a quick call's entry.
  return {
    state: "done",
    i: call.id,
    file: written.file,
    bytes: written.bytes,
    crc32: written.crc32,
    shapes: written.shapes,
    dtype: written.dtype,
    apart: written.apart,
    names: written.names,
    types: written.types,
    form: written.form,
    t: Date.now(),
    attempt: details.attempt,
    worker: details.worker,
    host: details.host,
    job: details.job,
    cpuMs: details.cpuMs,
    peakBytes: details.peakBytes,
    inThread: details.inThread,
    copiedStates: details.copiedStates,
    randomStates: details.randomStates,
    warned: details.warned,
    code: written.codeHash ?? call.codeHash,
    revision: call.revision,
    ms: details.ms,
  } satisfies Record<Exclude<keyof DoneEntry, "origin" | "adopted">, unknown> as DoneEntry;
}

export function failedEntry(failure: MapFailure, codeHash: string): FailedEntry {
  const { index, taskId: i = index, error, worker, host, jobId: job, durationMs: ms } = failure;
  const reason = {
    error: `${error.name}: ${error.message}`,
    cause: causeText(error),
    t: Date.now(),
  };
  const location = { attempt: failure.attempts, worker, host, job, code: codeHash, ms };
  return { state: "failed", i, ...reason, ...location, warned: failure.warned };
}

type ProvenanceRecord = Parameters<typeof writeProvenance>[1];

type SessionProgress = Omit<ProvenanceRecord, "start" | "options" | "accepted">;

/** Writes a session's entry in `provenance.json`. Calls do not wait for git, which is slow in a large checkout. */
export class ProvenanceWriter {
  readonly #gitState: Promise<GitState | undefined>;
  readonly #setup: SessionSetup;
  #git: GitState | undefined;
  #pendingAmend: Promise<void> | undefined;

  constructor(setup: SessionSetup) {
    this.#setup = setup;
    this.#gitState = setup.git.then((git) => (this.#git = git));
  }

  /** Records the start. If git has not answered yet, the entry is amended while the calls run. */
  async begin(progress: SessionProgress): Promise<void> {
    const recordedGit = this.#git;
    await this.write(progress);
    const amend = async (git: GitState | undefined) => {
      if (git !== recordedGit && this.#setup.run.owner.check() === "held")
        await this.write(progress);
    };
    // Ignore errors such as a full disk, since the entry is written again at the end.
    this.#pendingAmend = this.#gitState.then(amend).catch(() => {});
  }

  /** Resolves when git has answered and nothing is being written. Await it before `write` or leaving the run. */
  async whenIdle(): Promise<void> {
    await this.#gitState;
    await this.#pendingAmend;
  }

  /** @param after - the file gets its final name only once this promise has resolved */
  async write(progress: SessionProgress, after?: Promise<unknown>): Promise<void> {
    const { map, run, files } = this.#setup;
    const { client, signal, lines, ...data } = map.options;
    const { attributes, inputWarnings, inputAmbiguities, inputFiles, ...options } = data;
    const start = { ...this.#setup.start, git: this.#git };
    const session = { ...progress, start, options, accepted: files.record.accepted };
    await writeProvenance(run.storedRun, session, after);
  }
}
