// Runs a call on the current worker's team, a group of MPI processes ("members") that run calls together.
// Workers import this module to get `runOnTeam`, and its other dependencies are loaded at the first call.

import { AsyncResource } from "node:async_hooks";
import type { Connection } from "@acme/comm";
import type { FromTeam, ToTeam, WireMap } from "@acme/protocol";
import { callStorage, type RunningTask, runningTask } from "@acme/runtime/task";
import { NotOnTeamError, StuckTeamError, TeamLostError } from "../errors.js";
import { teamVariable } from "./member-options.js";

interface CallInfo {
  readonly taskId: number;
  readonly seed: number;
  readonly attempt: number;
  readonly outputDir: string | undefined;
  readonly signal: AbortSignal;
}

/**
 * Runs a function on `ranks` members, each with the same arguments and a communicator.
 *
 * @param template - the serialized function, which takes all arguments as one array
 * @returns the return value of rank 0
 * @throws the error of the first member that failed; NotOnTeamError, StuckTeamError; TeamLostError, after
 *   which the task is retried elsewhere
 */
export async function runOnTeam(
  ranks: number,
  template: readonly Uint8Array[],
  ...args: unknown[]
): Promise<unknown> {
  const task = runningTask();
  const address = process.env[teamVariable];
  if (task === undefined || address === undefined) throw new NotOnTeamError(ranks);
  const { encodeItems } = await import("@acme/serialize");
  const [items] = await encodeItems([[args]]);
  const { Serialized } = await import("@acme/protocol");
  const team = await getTeamConnection(address, task);
  const call = team.nextCallId();
  const context = buildCallContext(task);
  const request: ToTeam = {
    op: "call",
    call,
    ranks,
    context: context.callContext,
    template: Serialized.acme(template),
    items: Serialized.acme(items?.frames ?? []),
  };
  return team.call(request, context.signal);
}

function buildCallContext({ key, workerAddress, signal }: RunningTask) {
  const call = callStorage<CallInfo>().getStore();
  const { taskId = 0, seed = 0, attempt = 1, outputDir = null } = call ?? {};
  const callContext = {
    task_id: taskId,
    seed,
    attempt,
    output_dir: outputDir,
    key,
    worker: workerAddress,
  };
  return { callContext: callContext, signal: call?.signal ?? signal };
}

interface Waiter {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
  /** Writes output in the async context of the calling task, so that it is attributed to that task. */
  readonly write: (text: string) => void;
}

/** A connection to the team's first member (lead.ts). When it closes, all pending calls fail with `TeamLostError`. */
class TeamConnection {
  readonly #connection: Connection;
  readonly #waiters = new Map<number, Waiter>();
  #lastCallId = 0;

  constructor(connection: Connection, read: (message: WireMap) => FromTeam | { op: null }) {
    this.#connection = connection;
    connection.onMessages((messages) => {
      for (const wireMessage of messages) {
        const message = read(wireMessage as WireMap);
        if (message.op !== null) void this.#onMessage(message);
      }
    });
    void connection.closed.then(({ reason }) => {
      for (const { reject } of this.#waiters.values()) reject(new TeamLostError(reason));
      this.#waiters.clear();
    });
  }

  get isConnected(): boolean {
    return this.#connection.isOpen;
  }

  nextCallId(): number {
    this.#lastCallId += 1;
    return this.#lastCallId;
  }

  call(request: Extract<ToTeam, { op: "call" }>, signal: AbortSignal): Promise<unknown> {
    const { call } = request;
    const cancel = () => {
      if (this.isConnected) this.#connection.send({ op: "cancel", call } satisfies ToTeam);
    };
    signal.addEventListener("abort", cancel, { once: true });
    const answer = new Promise((resolve, reject) => {
      const write = AsyncResource.bind((text: string) => void process.stdout.write(text));
      this.#waiters.set(call, { resolve, reject, write });
      this.#connection.send(request);
      if (signal.aborted) cancel();
    });
    return answer.finally(() => signal.removeEventListener("abort", cancel));
  }

  async #onMessage(message: FromTeam): Promise<void> {
    if (!("call" in message)) return;
    const waiter = this.#waiters.get(message.call);
    if (waiter === undefined) return;
    if (message.op === "wrote") {
      waiter.write(message.text);
      return;
    }
    this.#waiters.delete(message.call);
    if (message.op === "lost") waiter.reject(new TeamLostError(message.reason));
    else if (message.op === "stuck") waiter.reject(new StuckTeamError(message.reason));
    else if (message.op === "returned" || message.op === "threw") {
      const { decodeError, decodeValue } = await import("@acme/serialize");
      const { frames } = message.value;
      if (message.op === "threw") waiter.reject(decodeError(frames));
      else waiter.resolve(decodeValue(frames));
    }
  }
}

/** The connection to the team, shared by all tasks of this thread. */
let sharedConnection:
  | { readonly address: string; readonly team: Promise<TeamConnection> }
  | undefined;

async function getTeamConnection(address: string, task: RunningTask): Promise<TeamConnection> {
  if (
    sharedConnection?.address !== address ||
    !(await sharedConnection.team.catch(() => undefined))?.isConnected
  ) {
    sharedConnection = { address, team: connectTo(address, task) };
  }
  return sharedConnection.team;
}

async function connectTo(address: string, task: RunningTask): Promise<TeamConnection> {
  const [{ connect }, { messageFromTeam }, { security }] = await Promise.all([
    import("@acme/comm"),
    import("@acme/protocol"),
    task.cluster(),
  ]);
  try {
    return new TeamConnection(await connect(address, { security }), (message) =>
      messageFromTeam.read(message),
    );
  } catch (error) {
    throw new TeamLostError((error as Error).message);
  }
}
