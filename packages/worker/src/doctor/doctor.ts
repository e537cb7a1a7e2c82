// `acme-worker doctor`: can workers run on this machine, and can they reach their scheduler? Meant
// to be run where workers would be, as by `srun -p PARTITION acme-worker doctor --cluster NAME`.
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { openClusterDirectory } from "@acme/credentials";
import { isAcmeError } from "@acme/protocol";
import { Command } from "commander";
import { findScheduler } from "../find-scheduler.js";
import { doctorLimits } from "../limits.js";
import { defaultWorkFolder } from "../shell/machine.js";
import {
  batchFinding,
  checkConnection,
  checkMachine,
  type Finding,
  fail,
  findingText,
  folderFinding,
  ok,
  summaryText,
} from "./checks.js";

interface DoctorFlags {
  cluster?: string;
  schedulerFile?: string;
  localDirectory?: string;
  json?: boolean;
}

/**
 * Runs the checks and prints the findings.
 *
 * @param args - the command line arguments after `doctor`
 * @returns the exit code, which is 1 if workers cannot run here
 */
export async function doctor(args: readonly string[]): Promise<number> {
  const program = doctorCommand().parse([...args], { from: "user" });
  const flags = program.opts<DoctorFlags>();
  const findings: Finding[] = [];
  const addFindings = (newFindings: readonly Finding[]) => {
    findings.push(...newFindings);
    if (flags.json !== true) process.stdout.write(newFindings.map(findingText).join(""));
  };
  const batch = batchFinding(process.env);
  if (batch !== null) addFindings([batch]);
  addFindings(await checkMachine(flags.localDirectory ?? defaultWorkFolder()));
  addFindings(await checkScheduler(program.args[0], flags));
  if (flags.json === true) process.stdout.write(`${JSON.stringify(findings, null, 2)}\n`);
  else process.stdout.write(summaryText(findings));
  return findings.some(({ verdict }) => verdict === "fail") ? 1 : 0;
}

function doctorCommand(): Command {
  return new Command("acme-worker doctor")
    .description("Check that workers can run on this machine and reach their scheduler.")
    .argument("[scheduler]", "address of the scheduler, such as tls://10.0.0.1:8786")
    .option("--cluster <name>", "name or directory of the cluster (default: ACME_CLUSTER)")
    .option("--scheduler-file <file>", "read the scheduler's address from this file")
    .option("--local-directory <folder>", "folder for data spilled to disk")
    .option("--json", "print JSON to stdout")
    .exitOverride();
}

async function checkScheduler(
  address: string | undefined,
  { schedulerFile, cluster = process.env.ACME_CLUSTER }: DoctorFlags,
): Promise<Finding[]> {
  if (address === undefined && schedulerFile === undefined && cluster === undefined) {
    const hint =
      "give --cluster NAME, an address, or --scheduler-file to check the connection to one";
    return [ok("scheduler", `not checked: ${hint}`)];
  }
  const folderFindings = await checkSharedFolder(schedulerFile, cluster);
  try {
    const scheduler = await findScheduler({
      address,
      schedulerFile,
      cluster,
      security: undefined,
      protocol: undefined,
      deathTimeoutMs: doctorLimits.findMs,
      signal: new AbortController().signal,
      print: () => {},
    });
    return [...folderFindings, ...(await checkConnection(scheduler))];
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    const advice = "check the name, that the scheduler runs, and that ACME_HOME is the same here";
    return [...folderFindings, fail("scheduler", error.message, advice)];
  }
}

/** Checks that the folder with the scheduler's contact file is visible. */
async function checkSharedFolder(
  schedulerFile: string | undefined,
  cluster: string | undefined,
): Promise<Finding[]> {
  const folder =
    schedulerFile === undefined ? clusterFolder(cluster) : dirname(resolve(schedulerFile));
  if (folder === null) return [];
  if (existsSync(folder)) return [await folderFinding(folder)];
  const advice = "use a folder that this machine shares with the scheduler's, see ACME_HOME";
  return [fail("shared folder", `${folder} is not visible on this machine`, advice)];
}

/** Returns the cluster's directory, or null on errors, which the scheduler lookup reports later. */
function clusterFolder(cluster: string | undefined): string | null {
  if (cluster === undefined) return null;
  if (cluster.includes("/")) return resolve(cluster);
  try {
    return openClusterDirectory(cluster).folder;
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return null;
  }
}
