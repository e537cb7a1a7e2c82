// The checks of `acme-worker doctor`, for this machine and its connection to a scheduler. Each yields a
// one-line finding, with advice if there is a problem.
//
// doctor.ts calls `checkMachine` and `checkConnection`, each of which is followed by its individual checks,
// and also `batchFinding` and `folderFinding`. The file starts with `Finding` and how it is printed.

import { X509Certificate } from "node:crypto";
import { lookup } from "node:dns/promises";
import { accessSync, constants, readFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { createRequire } from "node:module";
import { isIP } from "node:net";
import { availableParallelism, hostname, networkInterfaces } from "node:os";
import { addressTowards, connect, parseAddress, RpcPool, type Security } from "@acme/comm";
import { isAcmeError, release } from "@acme/protocol";
import { machineMemoryBytes } from "@acme/runtime";
import { pluralize } from "@acme/runtime/text";
import { orElse } from "@acme/runtime/values";
import type { FoundScheduler } from "../find-scheduler.js";
import { doctorLimits } from "../limits.js";
import { claimWorkFolder, WorkFolderError } from "../shell/machine.js";

export interface Finding {
  readonly about: string;
  /** `fail` means that workers cannot run here, and `warn` that they may run poorly. */
  readonly verdict: "ok" | "warn" | "fail";
  readonly text: string;
  /** How to fix the problem. Empty if there is none. */
  readonly advice: string;
}

const finding =
  (verdict: Finding["verdict"]) =>
  (topic: string, text: string, advice = ""): Finding => ({ about: topic, verdict, text, advice });
export const ok = finding("ok");
export const warn = finding("warn");
export const fail = finding("fail");

/** `ok    node           v22.1.0`, with advice on a line of its own. */
export function findingText({ about, verdict, text, advice }: Finding): string {
  const line = `${verdict.padEnd(5)} ${about.padEnd(topicWidth)} ${text}\n`;
  return advice === "" ? line : `${line}${" ".repeat(6 + topicWidth + 1)}-> ${advice}\n`;
}

const topicWidth = 14;

/** Summarises the findings in one line. */
export function summaryText(findings: readonly Finding[]): string {
  const count = (verdict: Finding["verdict"]) =>
    findings.filter((finding) => finding.verdict === verdict).length;
  const [failCount, warnCount] = [count("fail"), count("warn")];
  if (failCount > 0) return `Workers will not run here: ${pluralize(failCount, "problem")}.\n`;
  if (warnCount > 0) return `Workers can run here, with ${pluralize(warnCount, "warning")}.\n`;
  return "Workers can run here.\n";
}

/** The fields of Node's diagnostic report that the checks use. */
interface Report {
  readonly header?: { readonly glibcVersionRuntime?: string };
  readonly userLimits?: { readonly open_files?: { readonly soft?: number | string } };
}

/** Runs the checks that need no scheduler: Node, acme's files, glibc, open files, cores, memory and disk space. */
export async function checkMachine(localDirectory: string): Promise<Finding[]> {
  const report = (process.report?.getReport() ?? {}) as Report;
  return [
    nodeFinding(process.versions.node, process.execPath),
    entryFinding(),
    glibcFinding(report.header?.glibcVersionRuntime),
    openFilesFinding(report.userLimits?.open_files?.soft),
    machineFinding(),
    await spaceFinding(localDirectory),
  ];
}

export function nodeFinding(version: string, path: string): Finding {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const text = `${version} at ${path}`;
  const [minMajor, minMinor] = doctorLimits.node;
  if (major < minMajor || (major === minMajor && minor < minMinor)) {
    return fail("node", text, `use node ${minMajor}.${minMinor} or newer on this machine`);
  }
  if (major >= doctorLimits.recommendedNode) return ok("node", text);
  return warn("node", text, `it works; node ${doctorLimits.recommendedNode} or newer is faster`);
}

/** Checks the worker's entry scripts. Jobs start them by path, so compute nodes must see them at the same path. */
function entryFinding(): Finding {
  const require = createRequire(import.meta.url);
  try {
    const paths = ["@acme/worker/cli", "@acme/worker/worker-process"].map((name) =>
      require.resolve(name),
    );
    for (const path of paths) accessSync(path, constants.R_OK);
    return ok("acme", `${release} at ${paths[0]}`);
  } catch (error) {
    const reason = (error as Error).message;
    return fail("acme", reason, "install it again, in a folder that this machine can read");
  }
}

/** @param version - undefined if the C library is not glibc */
export function glibcFinding(version: string | undefined): Finding {
  if (version === undefined) {
    const text = process.platform === "linux" ? "no glibc" : `none on ${process.platform}`;
    return warn("glibc", text, "node's own builds need glibc; others are not tested");
  }
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major > 2 || minor >= doctorLimits.glibcMinor) return ok("glibc", version);
  const advice = `node's own builds need 2.${doctorLimits.glibcMinor}: use an unofficial build`;
  return fail("glibc", version, advice);
}

/** Checks the open file limit. Node has already raised it to the hard limit, as it does in workers. */
export function openFilesFinding(limit: number | string | undefined): Finding {
  const topic = "open files";
  if (limit === undefined) return warn(topic, "unknown", "see `ulimit -n`: 4096 is plenty");
  const count = Number(limit);
  if (Number.isNaN(count) || count >= doctorLimits.openFiles) return ok(topic, `up to ${limit}`);
  const advice = "raise the hard limit (`ulimit -Hn`, or LimitNOFILE of the batch system's daemon)";
  const makeFinding = count < doctorLimits.openFilesLeast ? fail : warn;
  return makeFinding(
    topic,
    `at most ${count}: each connection to a worker or client uses one`,
    advice,
  );
}

function machineFinding(): Finding {
  const memory = (machineMemoryBytes() / 2 ** 30).toFixed(1);
  return ok("machine", `${availableParallelism()} cores, ${memory} GiB of memory for this process`);
}

async function spaceFinding(folder: string): Promise<Finding> {
  const topic = "temporary";
  const advice = "name another folder with --local-directory";
  try {
    claimWorkFolder(folder, "worker");
    accessSync(folder, constants.W_OK);
    const { bavail, bsize, type } = await statfs(folder);
    const gib = (bavail * bsize) / 2 ** 30;
    const text = `${gib.toFixed(1)} GiB free in ${folder} (${fileSystemName(type)})`;
    if (gib < doctorLimits.spaceGib) return warn(topic, text, `${advice}, or make room`);
    if (sharedFileSystems.has(type))
      return warn(topic, text, `${advice}: workers are slow on a shared one`);
    if (type === tmpfs) return warn(topic, text, `${advice}: this one is in RAM (tmpfs)`);
    return ok(topic, text);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === undefined && !(error instanceof WorkFolderError)) throw error;
    return fail(topic, message, advice);
  }
}

/** The magic number that `statfs` reports for a file system in RAM. */
const tmpfs = 0x01021994;
/** Shared file systems by their magic number. */
const sharedFileSystems = new Map([
  [0x6969, "NFS"],
  [0x0bd00bd0, "Lustre"],
  [0x47504653, "GPFS"],
  [0x19830326, "BeeGFS"],
  [0xff534d42, "CIFS"],
  [0x00c36400, "Ceph"],
  [0x65735546, "FUSE"],
]);
const localFileSystems = new Map([
  [0xef53, "ext4"],
  [0x58465342, "XFS"],
  [0x9123683e, "btrfs"],
  [0x794c7630, "overlay"],
  [0x2fc12fc1, "ZFS"],
  [tmpfs, "tmpfs"],
]);

const fileSystemName = (type: number): string =>
  sharedFileSystems.get(type) ?? localFileSystems.get(type) ?? `file system 0x${type.toString(16)}`;

/** Identifies the current batch job. Returns null outside a job. */
export function batchFinding(env: Readonly<Record<string, string | undefined>>): Finding | null {
  const job = env.SLURM_JOB_ID ?? env.PBS_JOBID ?? env.JOB_ID;
  if (job === undefined) return null;
  const readName = () => readFileSync("/etc/hostname", "utf8").trim();
  const node = env.SLURMD_NODENAME ?? orElse(readName, "this machine");
  return ok("batch job", `${job} on ${node}`);
}

/** Checks each step of connecting to the scheduler, skipping checks that depend on a failed step. */
export async function checkConnection({ address, security }: FoundScheduler): Promise<Finding[]> {
  const { host } = parseAddress(address);
  const dnsFinding = await nameFinding("scheduler", host);
  const hostFinding = await checkHostName();
  if (dnsFinding.verdict === "fail") return [dnsFinding, hostFinding];
  const findings = [dnsFinding, hostFinding, await addressFinding(host)];
  const certificate = certificateFinding(security?.cert, Date.now());
  if (certificate !== null) findings.push(certificate);
  const connectionFinding = await reachFinding(address, security);
  findings.push(connectionFinding);
  if (connectionFinding.verdict !== "fail")
    findings.push(...(await peerFindings(address, security)));
  return findings;
}

/** Checks that a host name resolves. */
async function nameFinding(topic: string, host: string): Promise<Finding> {
  if (isIP(host) !== 0) return ok(topic, `${host}, an IP address, so no DNS is needed`);
  try {
    return ok(topic, `${host} is ${(await lookup(host)).address}`);
  } catch (error) {
    const advice = "start the scheduler with --host and an address that all machines can reach";
    return fail(topic, `cannot resolve ${host}: ${(error as Error).message}`, advice);
  }
}

async function checkHostName(): Promise<Finding> {
  const name = hostname();
  try {
    return ok("own name", `${name} is ${(await lookup(name)).address}`);
  } catch {
    return warn(
      "own name",
      `${name} does not resolve`,
      "workers use IP addresses, so this may be harmless",
    );
  }
}

/** Checks the address that `--host auto` would advertise to other workers. */
async function addressFinding(host: string): Promise<Finding> {
  const topic = "own address";
  try {
    const address = await addressTowards(host);
    const text = `${address} (${interfaceName(address)}), which routes to the scheduler`;
    return ok(topic, `${text}; all: ${allAddresses()}`);
  } catch (error) {
    const reason = `no route to ${host}: ${(error as Error).message}; there are ${allAddresses()}`;
    return fail(topic, reason, "the scheduler must listen on a network that this machine is in");
  }
}

function addressList() {
  return Object.entries(networkInterfaces()).flatMap(([name, entries]) =>
    (entries ?? []).map(({ address }) => ({ name, address })),
  );
}

const interfaceName = (address: string): string =>
  addressList().find((each) => each.address === address)?.name ?? "an interface of its own";

const allAddresses = (): string =>
  addressList()
    .filter(({ address }) => !/^(127\.|::1$|fe80:)/.test(address))
    .map(({ name, address }) => `${name} ${address}`)
    .join(", ") || "none but the loopback";

/** Checks the certificate's validity period. Returns null for an unencrypted cluster. */
export function certificateFinding(pem: string | undefined, nowMs: number): Finding | null {
  if (pem === undefined) return null;
  const topic = "certificate";
  const { validFrom, validTo } = new X509Certificate(pem);
  const [fromMs, untilMs] = [Date.parse(validFrom), Date.parse(validTo)];
  const iso = (ms: number) => new Date(ms).toISOString();
  if (nowMs < fromMs) {
    const text = `valid from ${iso(fromMs)} on, and here it is ${iso(nowMs)}`;
    return fail(topic, text, "set the clock of this machine, or of the one where it was made");
  }
  const restartHint = "start the scheduler again, so that it makes new ones";
  if (nowMs > untilMs) return fail(topic, `expired at ${iso(untilMs)}`, restartHint);
  const text = `valid until ${iso(untilMs)}`;
  const days = (untilMs - nowMs) / 86_400_000;
  return days < doctorLimits.certificateDays ? warn(topic, text, restartHint) : ok(topic, text);
}

async function reachFinding(address: string, security: Security | undefined): Promise<Finding> {
  const topic = "connection";
  const startMs = performance.now();
  try {
    const connection = await connect(address, { security, timeoutMs: doctorLimits.connectMs });
    await connection.close({ reason: "the doctor only asked" });
    const encryption =
      address.startsWith("tls") || address.startsWith("wss") ? "encrypted" : "plaintext";
    return ok(
      topic,
      `${address} answers in ${Math.round(performance.now() - startMs)} ms, ${encryption}`,
    );
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return fail(topic, error.message, adviceFor(error));
  }
}

/** Returns advice for a network error. Certificate errors carry their own explanation. */
function adviceFor(error: Error): string {
  const text = `${error.message} ${String(error.cause)}`;
  if (/ECONNREFUSED/.test(text)) {
    return "nothing is listening there: has the scheduler ended, or does it listen on another address?";
  }
  if (/EHOSTUNREACH|ENETUNREACH/.test(text)) {
    return "no route: choose the scheduler's network with --host or --interface";
  }
  if (/ETIMEDOUT|time|within/i.test(text)) {
    return "no response, probably because of a firewall: open the port, or use --port with an open one";
  }
  return "see what the scheduler's log says";
}

/** Compares versions and clocks with a reachable scheduler. */
async function peerFindings(address: string, security: Security | undefined): Promise<Finding[]> {
  const pool = new RpcPool({ security });
  try {
    const sentAtMs = Date.now();
    const options = { timeoutMs: doctorLimits.answerMs };
    const versions = (await pool.call(address, { op: "versions" }, options)) as ReplyMap;
    const repliedAtMs = Date.now();
    const packages = versions.get("packages") as ReplyMap | undefined;
    const findings = [versionFinding(String(packages?.get("acme") ?? "not acme"))];
    const schedulerTimeS = versions.get("time");
    if (typeof schedulerTimeS !== "number") return findings;
    // Compare the scheduler's time with the midpoint of the request.
    return [...findings, clockFinding(schedulerTimeS * 1000 - (sentAtMs + repliedAtMs) / 2)];
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    return [
      fail("answer", error.message, "the scheduler is there but does not answer: see its log"),
    ];
  } finally {
    await pool.close();
  }
}

type ReplyMap = ReadonlyMap<string, unknown>;

function versionFinding(peerVersion: string): Finding {
  if (peerVersion === release) return ok("versions", `${peerVersion}, here and at the scheduler`);
  const text = `${release} here, ${peerVersion} at the scheduler`;
  return fail("versions", text, "install the same version in both places");
}

/** @param skewMs - by how much the scheduler's clock is ahead */
export function clockFinding(skewMs: number): Finding {
  const seconds = Math.abs(skewMs / 1000);
  const text = `the scheduler's is ${seconds.toFixed(1)} s ${skewMs > 0 ? "ahead" : "behind"}`;
  const advice = "set the clocks by NTP: certificates are refused when they differ by an hour";
  if (Math.abs(skewMs) >= doctorLimits.skewMaxMs) return fail("clock", text, advice);
  return Math.abs(skewMs) >= doctorLimits.skewMs ? warn("clock", text, advice) : ok("clock", text);
}

/** Reports the file system of the credentials folder, which all machines must share. */
export async function folderFinding(folder: string): Promise<Finding> {
  const { type } = await statfs(folder);
  const text = `${folder} is visible here (${fileSystemName(type)})`;
  if (sharedFileSystems.has(type)) return ok("shared folder", text);
  return ok("shared folder", `${text}; other machines see it if it is shared in another way`);
}
