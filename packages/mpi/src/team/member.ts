// The main thread of each member of a team, a group of MPI processes that run calls together. User code
// runs in a separate MPI thread, so the main thread is always free to handle control messages and to end
// the process when the team ends.
import { hostname } from "node:os";
import { Worker } from "node:worker_threads";
import { type Connection, connect, type Security } from "@acme/comm";
import { messageFromTeam, Serialized, type ToTeam, type WireMap } from "@acme/protocol";
import { mpiLimits } from "../limits.js";
import {
  type FromThread,
  prepareTransfer,
  SharedWaitState,
  type ThreadData,
  type ToThread,
} from "./thread-messages.js";

/** Kills this process. A normal exit would hang, because a thread blocked in MPI cannot be stopped. */
export function die(): never {
  process.kill(process.pid, "SIGKILL");
  throw new Error("this process has ended");
}

/**
 * Disables the memory hooks of MPI libraries. They patch the machine code of `mmap` and similar functions
 * at startup, while Node's threads may be running it, which occasionally causes crashes or deadlocks.
 */
const noMemoryHooks = {
  UCX_MEM_EVENTS: "no",
  UCX_MEM_MMAP_HOOK_MODE: "none",
  OMPI_MCA_memory: "^patcher",
};

/** Starts the one thread of this process that calls MPI. */
export function startMpiThread(workerData: ThreadData): Worker {
  for (const [name, value] of Object.entries(noMemoryHooks)) process.env[name] ??= value;
  return new Worker(new URL("./member-thread.js", import.meta.url), { workerData });
}

export interface MemberInit {
  readonly data: Omit<ThreadData, "waiting">;
  readonly security: Security | undefined;
  /** Called if MPI fails to start in this process. */
  readonly onFailed: (message: string) => void;
}

/**
 * Constructing one starts the MPI thread. Once that has joined, it connects to the first member (lead.ts) and
 * relays messages between the two. It lasts until the process ends, which it brings about itself.
 */
export class Member {
  readonly #init: MemberInit;
  readonly #waitState = new SharedWaitState();
  readonly #thread: Worker;
  #team: Connection | undefined;
  #heartbeatTimer: NodeJS.Timeout | undefined;
  #lastMessageMs = 0;
  #isExiting = false;

  constructor(init: MemberInit) {
    this.#init = init;
    this.#thread = startMpiThread({ ...init.data, waiting: this.#waitState.memory });
    this.#thread.on("message", (message: FromThread) => this.#onThreadMessage(message));
    this.#thread.on("error", (error) => void this.#reportCrashAndExit(`failed: ${error.message}`));
    this.#thread.on("exit", (code) => {
      void this.#reportCrashAndExit(`ended with exit code ${code}, by process.exit()`);
    });
  }

  /** Handles the MPI thread's messages. Ignores unknown ones, as `node --watch` and user modules may use the port. */
  #onThreadMessage(message: FromThread): void {
    if (message.type === "joined") void this.#join(message);
    else if (message.type === "failed") this.#init.onFailed(message.message);
    else if (message.type === "left") void this.#exit();
    else if (message.type === "printed") {
      this.#send({ op: "printed", call: message.call, text: message.text });
    } else if (message.type === "ended") {
      clearInterval(this.#heartbeatTimer);
      const { call, failed, frames } = message;
      const value = frames === null ? {} : { value: Serialized.acme(frames) };
      this.#send({ op: "ended", call, failed, ...value });
    }
  }

  async #join({ rank, address }: Extract<FromThread, { type: "joined" }>): Promise<void> {
    try {
      this.#team = await connect(address, { security: this.#init.security });
    } catch {
      die();
    }
    this.#team.onMessages((messages) => {
      this.#lastMessageMs = performance.now();
      for (const wireMessage of messages) this.#onTeamMessage(wireMessage as WireMap);
    });
    // Losing the first member ends the team, unless it is already shutting down cleanly.
    void this.#team.closed.then(() => {
      if (!this.#isExiting) die();
    });
    this.#send({ op: "member", rank, pid: process.pid, host: hostname() });
  }

  #onTeamMessage(map: WireMap): void {
    const message = messageFromTeam.read(map);
    if (message.op === "leave") {
      this.#isExiting = true;
      this.#sendToThread({ type: "leave" });
      setTimeout(die, mpiLimits.endMs);
    } else if (message.op === "abort") this.#sendToThread({ type: "abort", call: message.call });
    else if (message.op === "run") {
      const { call, members, context, template, items } = message;
      const [templateFrames, templateBuffers] = prepareTransfer(template?.frames ?? []);
      const [itemFrames, itemBuffers] = prepareTransfer(items?.frames ?? []);
      const parts = template === undefined ? null : ([templateFrames, itemFrames] as const);
      this.#sendToThread({ type: "run", call, members, context, parts }, [
        ...templateBuffers,
        ...itemBuffers,
      ]);
      clearInterval(this.#heartbeatTimer);
      this.#heartbeatTimer = setInterval(() => this.#sendHeartbeat(), mpiLimits.heartbeatMs);
    }
  }

  /** Sends a heartbeat. Heartbeats are sent only during a call, so that an idle team uses no CPU. */
  #sendHeartbeat(): void {
    // The first member answers every heartbeat, so silence means that it has been stopped.
    if (performance.now() - this.#lastMessageMs > mpiLimits.heartbeatTimeoutMs) die();
    this.#send({ op: "heartbeat", waiting: this.#waitState.read() });
  }

  /** Exits cleanly. Terminates the MPI thread first, because the library is torn down when the process exits. */
  async #exit(): Promise<void> {
    this.#thread.removeAllListeners("exit");
    await this.#thread.terminate();
    process.exit(0);
  }

  #sendToThread(message: ToThread, transferList: ArrayBuffer[] = []): void {
    this.#thread.postMessage(message, transferList);
  }

  #send(message: ToTeam): void {
    if (this.#team?.isOpen) this.#team.send(message);
  }

  /** Reports that the MPI thread has died, and kills this process. The launcher then ends the other members. */
  async #reportCrashAndExit(reason: string): Promise<void> {
    this.#send({ op: "gone", how: reason });
    await this.#team?.drained();
    setTimeout(die, mpiLimits.brokenRetireMs);
  }
}
