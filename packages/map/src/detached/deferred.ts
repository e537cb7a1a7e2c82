// A detached map behind a run in progress is submitted in two steps. The first stores its function and inputs under
// a provisional plan, which judges no result, and starts the supervisor without any job. The supervisor then calls
// `awaitAndSubmit`: it waits for the earlier stages, and lets a process of its own take the second step,
// `submitDeferred`, which compares the results with what those stages have left, and submits the jobs.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { isAcmeError } from "@acme/protocol";
import { findRun, OwnerToken } from "@acme/runs";
import { setTypedFolder } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import { awaitStages, stagesInProgress } from "../control/await-stages.js";
import { endRun, pendingOutcome } from "../control/end-run.js";
import type { FolderHandle } from "../control/folder-handle.js";
import { detachLimits } from "../core/detach-limits.js";
import { copyInputs } from "../inputs/inputs.js";
import { programState } from "../options/program-state.js";
import { adaptErrorToFrontend } from "../report/advice.js";
import { estimateMap } from "../run/trial-calls.js";
import { reserveOwner } from "../session/planning/objects-folder.js";
import {
  coordinatorProgram,
  type DetachRequest,
  isMissing,
  type RunEnd,
  readJson,
  readRecord,
  requestPath,
  writeRecord,
} from "../status/records.js";
import { StageFinder } from "../status/stages/find-stages.js";
import { stagesText } from "../status/wait-reason.js";
import { restoreSubmitted } from "../stored/restore-run.js";
import { print } from "./run-process.js";
import { submitAgain } from "./submit.js";

/** @returns the request with which the run goes on, or undefined if it has ended */
export async function awaitAndSubmit(
  run: DetachRequest,
  handle: FolderHandle,
): Promise<DetachRequest | undefined> {
  const path = requestPath(run.kept.folder);
  try {
    await awaitEarlierStages(run);
    const argv = [coordinatorProgram(), run.kept.folder, "deferred"];
    const [code, signal] = await once(spawn(process.execPath, argv, { stdio: "inherit" }), "exit");
    if (code === 0) return readJson<DetachRequest>(path);
    throw new Error(
      readRecord(run, "-state")?.error ?? `its submission ended with ${signal ?? code}`,
    );
  } catch (error) {
    if (isMissing(path)) return undefined;
    const died: RunEnd = { state: "died", cause: (error as Error).message };
    // The second step may have submitted jobs, which only its request knows.
    await endRun(readJson<DetachRequest>(path) ?? run, pendingOutcome(run) ?? died, { handle });
    return undefined;
  }
}

async function awaitEarlierStages(run: DetachRequest): Promise<void> {
  const onPoll = () => {
    if (orElse(() => pendingOutcome(run) ?? readRecord(run, "-end"), undefined))
      throw new Error("it was cancelled");
  };
  const map = { cwd: run.cwd, options: { ignore: run.options.ignore } };
  for (let stages = readRecord(run, "-after") ?? []; stages.length > 0; ) {
    print(`waiting for ${stagesText(stages)}`);
    await writeRecord(run, "-after", stages);
    await awaitStages(stages, { own: run, onPoll });
    stages = await stagesInProgress(map, await findRun(run.folder, run));
  }
}

/** @internal The second step. @returns the exit code of its process */
export async function submitDeferred(run: DetachRequest): Promise<number> {
  try {
    setTypedFolder(undefined);
    process.chdir(run.cwd);
    const { fn, inputs, cwd, program: stored, options } = await restoreSubmitted(run.folder, run);
    const { output, outputDir, resultShape, resultDtype } = options;
    const { resume = {} } = run.deferred ?? {};
    const definition = {
      fn,
      cwd,
      program: programState(stored),
      inputs: copyInputs(fn, inputs),
      only: run.only,
      comparison: "deferred",
      stageOutputs: await outputsOfStages(run),
      options: {
        ...{ ...run.options, output, outputDir, resultShape, resultDtype, progress: true },
        // The first step has marked the calls that `redo` names.
        resume: {
          ...resume,
          redo: resume.redo === "doubtful" ? resume.redo : undefined,
          isUnattended: resume.update && !resume.isRepeat,
        },
      },
    } as const;
    const trial = { ...definition, options: { python: run.options.python } };
    const estimateMemory = async () => (await estimateMap(trial, {})).memoryPerTask;
    reserveOwner(run, await claim(run));
    await submitAgain({ ...definition, estimateMemory }, run);
    return 0;
  } catch (error) {
    const { message } = adaptErrorToFrontend(error, run.options.advice) as Error;
    print(message);
    await writeRecord(run, "-state", { error: message });
    return 1;
  }
}

async function outputsOfStages(run: DetachRequest): Promise<Set<string>> {
  const finder = new StageFinder();
  const outputs = new Set<string>();
  for (const name of readRecord(run, "-after") ?? []) {
    const stage = await finder.open(name);
    const observations = stage && (await finder.observationsOf(stage));
    for (const path of observations?.outputs.keys() ?? []) outputs.add(path);
  }
  return outputs;
}

/** The submitter may not have released the run yet, and a reader may be renewing its container. */
async function claim(run: DetachRequest): Promise<OwnerToken> {
  for (; ; await sleep(detachLimits.pollMs)) {
    const owner = await OwnerToken.claim(run.records).catch((error: unknown) => {
      if (!isAcmeError(error, "RUN_IN_USE")) throw error;
    });
    if (owner !== undefined) return owner;
  }
}
