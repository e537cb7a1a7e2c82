// The MPI thread of each member of a team, a group of MPI processes that run calls together. It makes all MPI calls
// and runs the user's functions. MPI calls block it, so the main thread handles control messages. The script's main
// code is at the end: it joins the team, and then handles the main thread's messages, with one `run` for each call.

import { StringDecoder } from "node:string_decoder";
import { formatWithOptions } from "node:util";
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "@acme/protocol";
import {
  callStorage,
  collectGenerator,
  provideRunningTask,
  type RunningTask,
} from "@acme/runtime/task";
import { decodeCall, encodeError, encodeValue } from "@acme/serialize";
import { captureOutput } from "../capture-output.js";
import { MpiStartError } from "../errors.js";
import { loadLibmpi } from "../library/libmpi.js";
import { mpiLimits } from "../limits.js";
import { MpiCommunicator } from "../mpi-communicator.js";
import {
  type CallContext,
  type FromThread,
  prepareCopy,
  type RunRequest,
  SharedWaitState,
  type ThreadData,
  type ToThread,
} from "./thread-messages.js";

const port = parentPort;
assert(port !== null, "member-thread runs in a worker thread only");
const data = workerData as ThreadData;

/** `MPI_THREAD_FUNNELED`: only this thread calls MPI. */
const mpiThreadFunneled = 1;

interface ActiveCall {
  readonly order: RunRequest;
  readonly abort: AbortController;
  ended: boolean;
}

let activeCall: ActiveCall | undefined;
/** The previous call's communicator. It is freed at the next call, when all its members have finished. */
let previousCommunicator: MpiCommunicator | undefined;

/** Handles multi-byte characters that are split across writes. */
const decoder = new StringDecoder("utf8");

const post = (message: FromThread, transferList: ArrayBuffer[] = []) =>
  port.postMessage(message, transferList);

/**
 * Initializes MPI and reports this process's rank. Returns its team's communicator, or the world's if it has no
 * team.
 */
async function join(): Promise<MpiCommunicator> {
  const mpi = await loadLibmpi(data.isOpenMpi, data.library);
  mpi.check(mpi.calls.Init_thread(null, null, mpiThreadFunneled, new Int32Array(1)));
  const world = new MpiCommunicator(
    { mpi, watch: new SharedWaitState(data.waiting) },
    mpi.abi.world,
  );
  if (world.size !== data.size) {
    throw new MpiStartError(
      `The launcher started ${data.size} processes, but they are not connected in ${mpi.version}\n` +
        "  what to do: use the mpirun that belongs to this library; with srun set SLURM_MPI_TYPE to " +
        `${/Open MPI/.test(mpi.version) ? "pmix" : "pmi2"}, or another plug-in of srun --mpi=list`,
    );
  }
  if (data.team === null) {
    world.split(undefined);
    post({ type: "joined", rank: world.rank, address: "" });
    return world;
  }
  const team = data.team === undefined ? world : (world.split(data.team) as MpiCommunicator);
  const address = team.bcast(data.address) as string;
  post({ type: "joined", rank: team.rank, address });
  return team;
}

/**
 * Runs one call on a new communicator of its members. Only rank 0 reports a return value; any member may report an
 * error.
 */
async function run(world: MpiCommunicator, request: RunRequest): Promise<void> {
  const current = { order: request, abort: new AbortController(), ended: false };
  activeCall = current;
  try {
    previousCommunicator?.free();
    const comm = world.subgroup(request.members);
    previousCommunicator = comm;
    const value = await call(comm, current);
    const { frames } =
      comm.rank === 0 ? await encodeValue(value, { isResult: true }) : { frames: null };
    endCall(current, false, frames);
  } catch (error) {
    endCall(current, true, encodeError(error).frames);
  }
}

async function call(comm: MpiCommunicator, current: ActiveCall): Promise<unknown> {
  const { parts, context } = current.order;
  const [template = [], items = []] = broadcastFrames(comm, parts);
  const { fn, args } = await decodeCall(template, items);
  const [callArgs] = args as [never[]];
  return contextStorage.run(createTaskContext(context, comm, current), async () =>
    collectGenerator(await fn(...callArgs)),
  );
}

/** Broadcasts a call's frames from its first member: the small ones together, and each large one separately. */
function broadcastFrames(comm: MpiCommunicator, parts: RunRequest["parts"]): Uint8Array[][] {
  const isSmall = ({ byteLength }: Uint8Array) => byteLength <= mpiLimits.combinedFrameBytes;
  const smallFrames = parts?.map((frames) =>
    frames.map((frame) => (isSmall(frame) ? frame : null)),
  );
  return comm
    .bcast(smallFrames as (Uint8Array | null)[][])
    .map((frames, part) =>
      frames.map((frame, at) => frame ?? comm.bcast(parts?.[part]?.[at] as Uint8Array)),
    );
}

function endCall(current: ActiveCall, failed: boolean, frames: readonly Uint8Array[] | null): void {
  if (current.ended) return;
  current.ended = true;
  if (activeCall === current) activeCall = undefined;
  const { call } = current.order;
  if (frames === null) post({ type: "ended", call, failed, frames });
  else {
    const [detachedFrames, transferList] = prepareCopy(frames);
    post({ type: "ended", call, failed, frames: detachedFrames }, transferList);
  }
}

/** Provide the context for `getTaskContext()`, and for `Client.connect()` inside a task. */
const contextStorage = callStorage<object>();
provideRunningTask(currentTask);

function createTaskContext(
  context: CallContext,
  comm: MpiCommunicator,
  { abort }: ActiveCall,
): object {
  return {
    taskId: context.task_id,
    seed: context.seed,
    attempt: context.attempt,
    outputDir: context.output_dir ?? undefined,
    signal: abort.signal,
    comm,
    log: (...values: unknown[]) => print(`${formatWithOptions({ colors: false }, ...values)}\n`),
  };
}

function currentTask(): RunningTask | undefined {
  if (activeCall === undefined) return undefined;
  const { order, abort } = activeCall;
  return {
    key: order.context.key,
    workerAddress: order.context.worker,
    signal: abort.signal,
    isCancelled: abort.signal.aborted,
    secede() {},
    cluster: async () => data.cluster,
  };
}

/** Sends output to the running call's caller. Returns false if no call is running, so that it is printed normally. */
function print(data: string | Uint8Array): boolean {
  if (activeCall === undefined) return false;
  const text = typeof data === "string" ? data : decoder.write(data as Buffer);
  post({ type: "printed", call: activeCall.order.call, text });
  return true;
}

captureOutput(print);

/** Fails the running call with an uncaught error, or prints the error if no call is running. */
const onUncaughtError = (error: unknown) => {
  if (activeCall === undefined)
    process.stderr.write(`${String((error as Error)?.stack ?? error)}\n`);
  else endCall(activeCall, true, encodeError(error).frames);
};
process.on("uncaughtException", onUncaughtError);
process.on("unhandledRejection", onUncaughtError);

join().then(
  (world) => {
    port.on("message", (message: ToThread) => {
      if (message.type === "run") void run(world, message);
      else if (message.type === "abort") {
        if (activeCall?.order.call === message.call) activeCall.abort.abort();
      } else {
        previousCommunicator?.free();
        world.finalize();
        post({ type: "left" });
      }
    });
  },
  (error: Error) => post({ type: "failed", message: error.message }),
);
