// The entry script of each member of a team, a group of MPI processes that run calls together. The first
// member also hosts the worker that represents the team to the scheduler.
import { createInterface } from "node:readline";
import { type Access, accessByName } from "@acme/credentials";
import { MpiStartError } from "../errors.js";
import { prefersOpenMpi, readLauncher } from "../launcher.js";
import { mpiLimits } from "../limits.js";
import { FirstMember } from "./lead.js";
import { die, Member } from "./member.js";
import { type MemberOptions, type MemberStatus, statusPrefix } from "./member-options.js";

const options = JSON.parse(process.argv[2] as string) as MemberOptions;
const reportStatus = (status: MemberStatus) =>
  process.stdout.write(`${statusPrefix}${JSON.stringify(status)}\n`);

async function main(): Promise<void> {
  const launcher = readLauncher(process.env);
  if (launcher === null) {
    throw new MpiStartError(`${options.launcher} did not give its processes their ranks`);
  }
  // Read this before the first member removes the launcher's variables.
  const isOpenMpi = prefersOpenMpi(launcher);
  const access = accessByName(options.cluster);
  const firstMember = launcher.rank === 0 ? await startFirstMember(launcher.size, access) : null;
  const { address, security } = access;
  const data = {
    isOpenMpi,
    library: options.library ?? undefined,
    size: launcher.size,
    address: firstMember?.address ?? null,
    cluster: { address, security },
  };
  new Member({ data, security, onFailed: fail });
}

function fail(message: string): void {
  reportStatus({ failed: message });
  setTimeout(die, mpiLimits.heartbeatMs);
}

async function startFirstMember(size: number, { address, security }: Access): Promise<FirstMember> {
  const timer = setTimeout(() => {
    const seconds = mpiLimits.startMs / 1_000;
    fail(`${options.name} was not ready within ${seconds} s: does MPI start on all its machines?`);
  }, mpiLimits.startMs);
  const firstMember = await FirstMember.start({
    size,
    scheduler: address,
    security,
    options,
    onReady: () => {
      clearTimeout(timer);
      reportStatus({ ready: true });
    },
    onBroken: (reason) => {
      reportStatus({ failed: reason });
      firstMember.shutDown(mpiLimits.brokenRetireMs);
      setTimeout(die, mpiLimits.brokenRetireMs);
    },
  });
  retireWithLauncher((graceMs) => firstMember.shutDown(graceMs));
  return firstMember;
}

/** Retires the team when the cluster writes a line to the launcher's standard input, or closes it. */
function retireWithLauncher(retire: (graceMs: number) => void): void {
  let wasRequested = false;
  createInterface({ input: process.stdin })
    .on("line", () => {
      wasRequested = true;
      retire(mpiLimits.retireMs);
    })
    .on("close", () => {
      // End of input without a line means that the cluster has closed or died.
      if (!wasRequested) retire(mpiLimits.closeMs);
    });
  process.on("SIGTERM", () => retire(mpiLimits.brokenRetireMs));
}

main().catch((error: Error) => fail(error.message));
