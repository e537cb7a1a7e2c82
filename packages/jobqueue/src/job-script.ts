// Builds the script with which a cluster's jobs start their workers.
import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";
import { withoutArrayVariables } from "./array-variables.js";
import type { JobQueueOptions } from "./cluster-options.js";
import { launcherCommand } from "./detached/detached-setup.js";
import type { BatchDriver } from "./drivers/driver.js";
import { withoutStartConditions } from "./drivers/slurm/start-conditions.js";
import type { ResolvedJob } from "./options/job-options.js";
import { prologueFailuresPath, watchedPrologue } from "./prologue.js";
import { StartGate } from "./start-gate.js";
import { pythonCommand, workerCommand } from "./worker-command.js";

const require = createRequire(import.meta.url);

interface ScriptIdentity {
  /** The cluster's name. */
  readonly name: string;
  readonly tag: string;
  readonly folder: string | null;
  readonly address: string | null;
  /** A detached run's launcher command, which starts the worker and possibly a coordinator. */
  readonly launcher?: readonly string[] | undefined;
}

/** Builds the job script. If the user has delayed the start, also builds one without the delay for later jobs. */
export function buildScripts(
  driver: BatchDriver,
  job: ResolvedJob,
  identity: ScriptIdentity,
  options: JobQueueOptions,
) {
  const scriptFor = (directives: readonly string[]) =>
    buildJobScript(driver, { ...job, directives }, identity);
  const laterDirectives = withoutStartConditions(driver.system, job.directives);
  const isDelayed = !isDeepStrictEqual(laterDirectives, job.directives);
  const startGate = isDelayed ? new StartGate(options, scriptFor(laterDirectives)) : undefined;
  const scriptWith = (extraDirectives: readonly string[]) =>
    scriptFor([...(startGate?.isOpen ? laterDirectives : job.directives), ...extraDirectives]);
  return { script: scriptFor(job.directives), startGate, scriptWith };
}

function buildJobScript(driver: BatchDriver, job: ResolvedJob, identity: ScriptIdentity) {
  const { name, tag, folder, address, launcher } = identity;
  const { slotExpression, system } = driver;
  const entry = require.resolve("@acme/worker/cli");
  const location = { entry, clusterFolder: folder, address, slotExpression };
  const python = pythonCommand(job, { ...location, system });
  const prologue = watchedPrologue(job.prologue, prologueFailuresPath(name));
  if (python !== undefined) prologue.push(python);
  const command = [
    ...withoutArrayVariables(system, job, job.nodePath),
    ...(launcher === undefined ? [] : [launcherCommand(launcher, job, driver)]),
    workerCommand(job, location),
  ].join(" ");
  return driver.script({ ...job, prologue }, { tag, workerCommand: command });
}
