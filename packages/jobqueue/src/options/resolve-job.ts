// Resolves the settings of a job. Options take precedence over `jobqueue.<system>` in the configuration, which uses
// dask-jobqueue's names, and that takes precedence over the built-in defaults. Start at `resolveJob`.
// `configuredJob` reads a few settings from the configuration alone.

import type { Config } from "@acme/config";
import { unknownOption } from "@acme/runtime/text";
import { clusterOptionNames } from "../cluster-options.js";
import type { BatchSystem } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import { JobOptionError } from "../errors.js";
import type { JobOptions, ResolvedJob } from "./job-options.js";
import { extractOutput } from "./output-directive.js";
import {
  optionalText,
  readBytes,
  readDirectives,
  readDurationMs,
  readFlag,
  readInteger,
  readLines,
  readNumbers,
  readVariables,
  type Setting,
} from "./settings.js";
import { readWalltime } from "./walltime.js";

interface ResolveContext {
  readonly system: BatchSystem;
  readonly config: Config;
  /** Absolute path of this process's Node executable. */
  readonly nodePath: string;
  /** The default folder for job logs. */
  readonly logDirectory: string;
  /** The folder that replaces a leading `~` in paths, which batch systems do not expand. */
  readonly homeDir: string;
  /** Environment variables, for batch system settings such as `PBS_ACCOUNT`; default: none. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
}

/** The configuration keys of each option, as in dask-jobqueue. The first key that is set is used. */
export const jobSettings: { readonly [K in keyof JobOptions]-?: readonly string[] } = {
  cores: ["cores"],
  memory: ["memory"],
  processes: ["processes"],
  queue: ["queue"],
  account: ["account"],
  project: ["project"],
  walltime: ["walltime"],
  jobCpu: ["job-cpu", "ncpus"],
  jobMemory: ["job-mem", "mem"],
  coordinatorBytes: [],
  allocatedCpus: [],
  resourceSpec: ["resource-spec"],
  gpus: ["gpus"],
  jobName: ["name"],
  jobExtraDirectives: ["job-extra-directives", "job-extra"],
  jobDirectivesSkip: ["job-directives-skip", "header-skip"],
  jobScriptPrologue: ["job-script-prologue", "env-extra"],
  jobScriptEpilogue: ["job-script-epilogue"],
  shebang: ["shebang"],
  logDirectory: ["log-directory"],
  localDirectory: ["local-directory"],
  interface: ["interface"],
  env: ["env"],
  deathTimeout: ["death-timeout"],
  nanny: ["nanny"],
  // Dask's `worker-extra-args` are meant for `dask worker`, so acme uses a separate key.
  workerExtraArgs: ["acme-worker-extra-args"],
  nodePath: ["node-path"],
  python: ["python-workers"],
  requeue: ["requeue"],
  resources: ["resources"],
  disk: ["disk"],
  submitCommandExtra: ["submit-command-extra"],
  cancelCommandExtra: ["cancel-command-extra"],
  memoryPerCorePropertyName: ["memory-per-core-property-name"],
  lsfUnits: ["lsf-units"],
  useStdin: ["use-stdin"],
};

/** Maps the option names of the setup functions to those of clusters, for error messages. */
export const setupOptionAliases: ReadonlyMap<string, keyof JobOptions> = new Map([
  ["coresPerWorker", "cores"],
  ["memPerWorker", "memory"],
  ["processesPerWorker", "processes"],
  ["partition", "queue"],
]);

/** All valid option names. The caller has already removed the cluster-level options. */
const optionNames = [...Object.keys(clusterOptionNames), ...Object.keys(jobSettings)];

/**
 * @throws JobOptionError naming the option
 */
export function resolveJob(options: JobOptions, context: ResolveContext): ResolvedJob {
  const unknown = unknownOption(options, optionNames);
  if (unknown !== undefined) {
    const suggestion = setupOptionAliases.get(unknown.name);
    const reason = suggestion === undefined ? unknown.why : `here it is called ${suggestion}`;
    throw new JobOptionError(unknown.name, reason);
  }
  const find = (name: keyof JobOptions): Setting => lookUp(name, options, context);
  const cores = readInteger(find("cores"), 1);
  if (cores === null) {
    throw new JobOptionError(
      "cores",
      "specify the number of cores per job, here or in the configuration",
    );
  }
  const processes = readInteger(find("processes"), 1) ?? 1;
  if (processes > cores) {
    throw new JobOptionError("processes", `${processes} of them cannot share ${cores} cores`);
  }
  return {
    cores,
    processes,
    memoryBytes: readBytes(find("memory")),
    coordinatorBytes: options.coordinatorBytes,
    allocatedCpus: options.allocatedCpus,
    ...resourceOptions(find),
    ...accountOptions(find, context),
    ...readWalltime(inSystemUnits(find("walltime")), drivers[context.system].timeForm),
    ...scriptOptions(find, drivers[context.system].shebang),
    ...workerOptions(find, context),
    ...systemSpecificOptions(find),
    ...(context.system === "slurm" ? outputOptions(find("jobExtraDirectives")) : {}),
  };
}

type SettingLookup = (name: keyof JobOptions) => Setting;

function resourceOptions(find: SettingLookup) {
  return {
    jobName: optionalText(find("jobName")) ?? "acme-worker",
    queue: optionalText(find("queue")),
    jobCpu: readInteger(find("jobCpu"), 1),
    jobMemory: optionalText(find("jobMemory")),
    resourceSpec: optionalText(find("resourceSpec")),
    gpus: readInteger(find("gpus"), 0) ?? 0,
    requeue: readFlag(find("requeue")) ?? false,
  };
}

const accountSystems: readonly BatchSystem[] = ["slurm", "pbs", "moab"];

/** Resolves account and project. On the systems in `accountSystems`, `project` is an old name for `account`. */
function accountOptions(find: SettingLookup, { system, env = {} }: ResolveContext) {
  const account = optionalText(find("account"));
  const project = optionalText(find("project"));
  if (!accountSystems.includes(system)) return { account, project };
  const envAccount = system === "slurm" ? undefined : env.PBS_ACCOUNT;
  return { account: account ?? (envAccount || project), project: null };
}

/** A numeric walltime means seconds in a program, but the batch system's own unit in the configuration. */
const inSystemUnits = ({ name, value }: Setting): Setting =>
  typeof value === "number" && name !== "walltime" ? { name, value: `${value}` } : { name, value };

function systemSpecificOptions(find: SettingLookup) {
  return {
    diskBytes: readBytes(find("disk")),
    submitCommandExtra: readLines(find("submitCommandExtra")),
    cancelCommandExtra: readLines(find("cancelCommandExtra")),
    memoryPerCorePropertyName: optionalText(find("memoryPerCorePropertyName")),
    lsfUnits: optionalText(find("lsfUnits")),
    useStdin: readFlag(find("useStdin")) ?? true,
  };
}

function scriptOptions(find: SettingLookup, shebang = "#!/usr/bin/env bash") {
  return {
    directives: readDirectives(find("jobExtraDirectives")),
    skip: readLines(find("jobDirectivesSkip")),
    prologue: readLines(find("jobScriptPrologue")),
    epilogue: readLines(find("jobScriptEpilogue")),
    shebang: optionalText(find("shebang")) ?? shebang,
  };
}

/** Uses the folder of a user's `--output` directive as the log directory. */
function outputOptions(
  directives: Setting,
): Pick<ResolvedJob, "directives"> & Partial<ResolvedJob> {
  const { folder, rest } = extractOutput(directives.name, readDirectives(directives));
  if (folder === null) return { directives: rest };
  return { directives: rest, logDirectory: folder === false ? null : folder };
}

function workerOptions(find: SettingLookup, context: ResolveContext) {
  const logSetting = find("logDirectory");
  const readPath = (setting: Setting) =>
    optionalText(setting)?.replace(/^~(?=\/|$)/, () => context.homeDir) ?? null;
  const deathTimeoutMs = readDurationMs(find("deathTimeout"));
  return {
    logDirectory:
      logSetting.value === false ? null : (readPath(logSetting) ?? context.logDirectory),
    localDirectory: readPath(find("localDirectory")),
    interface: optionalText(find("interface")),
    env: readVariables(find("env")),
    deathTimeoutMs: deathTimeoutMs ?? 60_000,
    nanny: readFlag(find("nanny")) ?? true,
    workerExtraArgs: readLines(find("workerExtraArgs")),
    nodePath: readPath(find("nodePath")) ?? context.nodePath,
    python: readPythonJob(find("python")),
    resources: readNumbers(find("resources")),
  };
}

function readPythonJob({ name, value }: Setting): ResolvedJob["python"] {
  if (value === null) return null;
  const { workers, executable, threadsPerWorker } = Object(value) as Record<string, unknown>;
  const subSetting = (field: string, fieldValue: unknown): Setting => ({
    name: `${name}.${field}`,
    value: fieldValue ?? null,
  });
  const count = readInteger(subSetting("workers", workers), 1);
  if (count === null) throw new JobOptionError(`${name}.workers`, "specify the number of workers");
  return {
    workers: count,
    executable: optionalText(subSetting("executable", executable)) ?? "python3",
    threadsPerWorker: readInteger(subSetting("threadsPerWorker", threadsPerWorker), 1) ?? 1,
  };
}

/** Returns the configured job settings that a map must take into account when it adds its own. */
export function configuredJob(system: BatchSystem, config: Config) {
  const find = (name: keyof JobOptions): Setting => lookUp(name, {}, { system, config });
  return {
    prologue: readLines(find("jobScriptPrologue")),
    directives: readDirectives(find("jobExtraDirectives")),
    skip: readLines(find("jobDirectivesSkip")),
    jobName: optionalText(find("jobName")),
    queue: optionalText(find("queue")),
    account: optionalText(find("account")) ?? optionalText(find("project")),
    memoryBytes: readBytes(find("memory")),
    resources: readNumbers(find("resources")),
    /** Whether the memory request is given verbatim, so that nothing can be added to it. */
    isMemoryFixed: (find("jobMemory").value ?? find("resourceSpec").value) !== null,
  };
}

function lookUp(
  name: keyof JobOptions,
  options: JobOptions,
  context: Pick<ResolveContext, "system" | "config">,
): Setting {
  const optionValue = options[name];
  if (optionValue !== undefined) return { name, value: optionValue };
  for (const key of jobSettings[name]) {
    const path = `jobqueue.${context.system}.${key}`;
    const value = context.config.get<unknown>(path, null);
    // As in dask-jobqueue, an empty list under the new key falls back to the old key.
    if (value === null || (Array.isArray(value) && value.length === 0)) continue;
    return { name: path, value };
  }
  return { name, value: null };
}
