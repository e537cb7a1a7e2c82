// `isPreempted` tells whether this worker's SLURM job is in the grace time of a preemption.
//
// At the start of that time, SLURM sends SIGTERM to a job's steps, and nothing to its batch script, in which the
// worker runs. Polling would burden the controller, so an idle step waits for that signal. Each node of a job needs
// only one: the first executor to listen at `preemptionSocket` runs it, and tells the others.
import { spawn } from "node:child_process";
import { connect, createServer, type Socket } from "node:net";
import { constants } from "node:os";
import { preemptionSocket } from "@acme/runtime/values";
import { queryPreemption } from "../command/slurm-queries.js";
import { startLimits } from "../limits.js";
import { unrecorded } from "../observe/node-records.js";

let isWatching = false;
let isTold = false;

/** The first call begins to watch the job. Nothing of that keeps the process alive. */
export function isPreempted(): boolean {
  const jobId = process.env.SLURM_JOB_ID;
  if (!isWatching && jobId !== undefined && process.platform === "linux") watch(jobId);
  isWatching = true;
  return isTold;
}

function watch(jobId: string): void {
  serve(jobId);
  connect(preemptionSocket(jobId))
    .on("data", () => {
      isTold = true;
    })
    .on("error", () => {})
    // The executor that served has ended, and its step with it.
    .on("close", () => setTimeout(() => watch(jobId), startLimits.tickMs).unref())
    .unref();
}

/** Does nothing if another executor serves already. */
function serve(jobId: string): void {
  const listeners = new Set<Socket>();
  let isConfirmed = false;
  // A job that is cancelled or near its limit gets the same signals. Without an answer, a needless warning costs less
  // than a missing one.
  const check = async () => {
    isConfirmed ||= (await queryPreemption()) ?? true;
    if (isConfirmed) for (const socket of listeners) socket.write("!");
  };
  const accept = (socket: Socket) => {
    listeners.add(socket.unref());
    socket.once("data", check).on("error", () => {});
    socket.on("close", () => listeners.delete(socket));
    if (isConfirmed) socket.write("!");
  };
  createServer(accept)
    .on("error", () => {})
    .listen(preemptionSocket(jobId), () => runIdleStep(jobId, check))
    .unref();
}

/** `cat` ends with this executor, which holds its input. The other signals are meant for the user's own steps. */
const idleScript = "trap '' HUP INT QUIT USR1 USR2 ALRM XCPU; exec cat";

function runIdleStep(jobId: string, onTerminated: () => void): void {
  const args = [
    ...[`--jobid=${jobId}`, "--job-name=acme-preemption", "--nodes=1", "--ntasks=1"],
    // It takes nothing from the steps that calls start.
    ...["--overlap", "--cpus-per-task=1", "--mem=0", "--gres=none", "--mpi=none", "--chdir=/"],
    ...["/bin/sh", "-c", idleScript],
  ];
  // srun would take the job's variables for options.
  const { PATH, SLURM_CONF, SLURM_CONF_SERVER, LD_LIBRARY_PATH } = process.env;
  const env = { PATH, SLURM_CONF, SLURM_CONF_SERVER, LD_LIBRARY_PATH };
  const step = unrecorded(() =>
    spawn("srun", args, { cwd: "/", env, detached: true, stdio: ["pipe", "ignore", "ignore"] }),
  );
  step.on("error", () => {});
  step.on("exit", (code) => {
    if (code === 128 + constants.signals.SIGTERM) onTerminated();
    setTimeout(() => runIdleStep(jobId, onTerminated), startLimits.idleStepPauseMs).unref();
  });
  step.unref();
  (step.stdin as Socket | null)?.unref();
}
