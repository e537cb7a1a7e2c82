// One member of a team, as this process has it: a thread that has MPI and runs what users wrote, and
// this one, which hears the team, never waits, and ends the process when the team is no more.
import { hostname } from "node:os";
import { Worker } from "node:worker_threads";
import { type Connection, connect, type Security } from "@acme/comm";
import { messageFromTeam, Serialized, type ToTeam, type WireMap } from "@acme/protocol";
import { mpiLimits } from "../limits.js";
import {
  type FromThread,
  givenAway,
  type ThreadData,
  type ToThread,
  WaitingCell,
} from "./thread-messages.js";

/** Threads that wait in MPI cannot be stopped, and an ordinary exit would wait for them. */
export function die(): never {
  process.kill(process.pid, "SIGKILL");
  throw new Error("this process has ended");
}

/**
 * Some libraries of MPI rewrite the machine code of `mmap` and its like when they start, while threads of
 * node run it: now and then that ends them, or they wait for each other for ever.
 */
const keepSystemCalls = {
  UCX_MEM_EVENTS: "no",
  UCX_MEM_MMAP_HOOK_MODE: "none",
  OMPI_MCA_memory: "^patcher",
};

/** Starts the one thread of this process that calls MPI. */
export function startMpiThread(workerData: ThreadData): Worker {
  for (const [name, value] of Object.entries(keepSystemCalls)) process.env[name] ??= value;
  return new Worker(new URL("./member-thread.js", import.meta.url), { workerData });
}

export interface MemberParts {
  readonly data: Omit<ThreadData, "waiting">;
  readonly security: Security | undefined;
  /** MPI does not start here. */
  readonly onFailed: (message: string) => void;
}

export class Member {
  readonly #parts: MemberParts;
  readonly #cell = new WaitingCell();
  readonly #thread: Worker;
  #team: Connection | undefined;
  #heartbeat: NodeJS.Timeout | undefined;
  #heardMs = 0;
  #isLeaving = false;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.#thread = startMpiThread({ ...parts.data, waiting: this.#cell.memory });
    this.#thread.on("message", (message: FromThread) => this.#hearThread(message));
    this.#thread.on("error", (error) => void this.#leaveBehind(`failed: ${error.message}`));
    this.#thread.on("exit", (code) => {
      void this.#leaveBehind(`ended with exit code ${code}, by process.exit()`);
    });
  }

  /** Not all is ours: node under `--watch` and the modules of a function may use the port too. */
  #hearThread(message: FromThread): void {
    if (message.type === "joined") void this.#join(message);
    else if (message.type === "failed") this.#parts.onFailed(message.message);
    else if (message.type === "left") void this.#leave();
    else if (message.type === "printed") {
      this.#send({ op: "printed", call: message.call, text: message.text });
    } else if (message.type === "ended") {
      clearInterval(this.#heartbeat);
      const { call, failed, frames } = message;
      const value = frames === null ? {} : { value: Serialized.acme(frames) };
      this.#send({ op: "ended", call, failed, ...value });
    }
  }

  async #join({ rank, address }: Extract<FromThread, { type: "joined" }>): Promise<void> {
    try {
      this.#team = await connect(address, { security: this.#parts.security });
    } catch {
      die();
    }
    this.#team.onMessages((messages) => {
      this.#heardMs = performance.now();
      for (const each of messages) this.#hearTeam(each as WireMap);
    });
    // A first member that is gone takes the team with it, unless all are leaving.
    void this.#team.closed.then(() => {
      if (!this.#isLeaving) die();
    });
    this.#send({ op: "member", rank, pid: process.pid, host: hostname() });
  }

  #hearTeam(map: WireMap): void {
    const message = messageFromTeam.read(map);
    if (message.op === "leave") {
      this.#isLeaving = true;
      this.#tell({ type: "leave" });
      setTimeout(die, mpiLimits.endMs);
    } else if (message.op === "abort") this.#tell({ type: "abort", call: message.call });
    else if (message.op === "run") {
      const { call, members, context, template, items } = message;
      const [first, given] = givenAway(template?.frames ?? []);
      const [second, also] = givenAway(items?.frames ?? []);
      const parts = template === undefined ? null : ([first, second] as const);
      this.#tell({ type: "run", call, members, context, parts }, [...given, ...also]);
      clearInterval(this.#heartbeat);
      this.#heartbeat = setInterval(() => this.#beat(), mpiLimits.heartbeatMs);
    }
  }

  /** Only while a call runs: an idle team costs nothing. */
  #beat(): void {
    // The first member answers, unless somebody has stopped it.
    if (performance.now() - this.#heardMs > mpiLimits.silentMs) die();
    this.#send({ op: "heartbeat", waiting: this.#cell.read() });
  }

  /** The thread goes first: what MPI has in this process is taken down at its exit. */
  async #leave(): Promise<void> {
    this.#thread.removeAllListeners("exit");
    await this.#thread.terminate();
    process.exit(0);
  }

  #tell(message: ToThread, given: ArrayBuffer[] = []): void {
    this.#thread.postMessage(message, given);
  }

  #send(message: ToTeam): void {
    if (this.#team?.isOpen) this.#team.send(message);
  }

  /** The launcher ends the others once this process is gone. */
  async #leaveBehind(how: string): Promise<void> {
    this.#send({ op: "gone", how });
    await this.#team?.drained();
    setTimeout(die, mpiLimits.brokenLeaveMs);
  }
}
