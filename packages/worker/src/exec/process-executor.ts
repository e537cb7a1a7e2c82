// An executor in a child process, for native code and tasks that may crash. Batches use a dedicated pipe,
// which leaves stdout and stderr to the task.
import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import {
  codeExit,
  type ExecutorExit,
  errorExit,
  memoryAdvice,
  outOfHeapExit,
} from "./execution.js";
import { type ExecContext, Executor } from "./executor.js";
import { type Batch, batchParser, passFrame, writeBatch } from "./messages.js";
import { connectToChild, type InspectorConnection } from "./profile/inspection.js";
import { entryFiles, heapMiB, inheritedExecArgv, type SlotEnvironment } from "./start.js";

const outOfHeapPattern = /heap limit|out of memory/i;

export class ProcessExecutor extends Executor {
  readonly kind = "process";
  readonly #child: ChildProcess;
  readonly #pipe: Socket;
  readonly #inspector: InspectorConnection;
  #hasExited = false;
  #stderrTail = Buffer.alloc(0);
  #failure: Error | undefined;
  #killTimer: NodeJS.Timeout | undefined;

  constructor(context: ExecContext, environment: SlotEnvironment) {
    super(context, passFrame, null);
    const { limits, memoryLimitBytes, slotBytes, workerAddress } = context;
    const heapLimitMiB = heapMiB(memoryLimitBytes);
    const args = [
      ...inheritedExecArgv(),
      ...(heapLimitMiB === undefined ? [] : [`--max-old-space-size=${heapLimitMiB}`]),
      fileURLToPath(entryFiles.process),
      JSON.stringify({ limits, slotBytes, workerAddress }),
    ];
    this.#child = spawn(process.execPath, args, {
      env: { ...(context.sharedThread?.env ?? process.env), ...environment },
      stdio: ["ignore", "pipe", "pipe", "pipe", "pipe"],
    });
    this.#pipe = this.#child.stdio[3] as Socket;
    this.#inspector = connectToChild(this.#child.stdio[4] as Socket);
    this.#listen();
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  /** Does nothing: a child process has no shared buffers, so its own collector suffices. */
  collectGarbage(): void {}

  inspector(): InspectorConnection {
    return this.#inspector;
  }

  protected post(batch: Batch): void {
    if (this.#pipe.writable) writeBatch(this.#pipe, batch);
  }

  protected terminate(): void {
    this.#child.kill("SIGKILL");
  }

  protected finish(): void {
    this.#pipe.end();
    this.#killTimer ??= setTimeout(() => this.terminate(), this.context.limits.cancelGraceMs);
  }

  #listen(): void {
    const child = this.#child;
    const parser = batchParser(
      (batch) => this.onBatch(batch),
      (byteLength) => new Uint8Array(new SharedArrayBuffer(byteLength)),
    );
    this.#pipe.on("data", (chunk: Uint8Array) => {
      if (this.#failure !== undefined) return;
      try {
        parser.push(chunk);
      } catch (error) {
        // User code wrote to our pipe: nothing after it can be trusted.
        this.#failure = error as Error;
        this.terminate();
      }
    });
    // Writes fail if the child has died, which the exit handler reports.
    this.#pipe.on("error", () => {});
    child.stdout?.on("data", (chunk: Uint8Array) => this.output(chunk));
    child.stderr?.on("data", (chunk: Uint8Array) => {
      const { stderrTailBytes } = this.context.limits;
      this.#stderrTail = Buffer.concat([this.#stderrTail, chunk]).subarray(-stderrTailBytes);
      this.output(chunk);
    });
    child.on("error", (error) => {
      this.#failure = error;
      if (child.pid === undefined) this.#onExit(null, null);
    });
    // `close` also waits for the pipes, which a grandchild may hold open forever, so `exit` starts a
    // timeout.
    child.on("close", (code, signal) => this.#onExit(code, signal));
    child.on("exit", (code, signal) => {
      setTimeout(() => this.#onExit(code, signal), this.context.limits.drainMs);
    });
  }

  #onExit(code: number | null, signal: string | null): void {
    if (this.#hasExited) return;
    this.#hasExited = true;
    clearTimeout(this.#killTimer);
    this.#pipe.destroy();
    const executorName = `the process ${this.#child.pid ?? "that was to run it"}`;
    this.onExit({ executorName, ...this.#describeExit(code, signal) });
  }

  #describeExit(code: number | null, signal: string | null): Omit<ExecutorExit, "executorName"> {
    if (this.#failure !== undefined) return errorExit(this.#failure);
    const tail = this.#stderrTail.toString("utf8");
    const limit = this.context.memoryLimitBytes;
    const heapErrorLine = tail.split("\n").find((line) => outOfHeapPattern.test(line));
    if (heapErrorLine !== undefined) return outOfHeapExit(` (${heapErrorLine.trim()})`, limit);
    if (signal === null) return codeExit(code ?? "unknown");
    const output = tail.trim() === "" ? "" : `; last output: ${tail.trim().slice(-500)}`;
    if (memoryKilledPids.delete(this.#child.pid as number)) {
      const description = `exceeded its worker's memory limit and was killed${output}`;
      return { description, advice: memoryAdvice(limit), death: "memory" };
    }
    const killDescription = `was killed by ${signal}${output}`;
    if (signal !== "SIGKILL") {
      const advice = "a native module of the task crashed: run it alone with the same input";
      return { description: killDescription, advice, death: "crashed" };
    }
    const advice = "the machine was probably out of memory: see dmesg, ask for more memory";
    return { description: killDescription, advice, death: "killed" };
  }
}

/** The pids of processes that the nanny has killed for using too much memory. */
const memoryKilledPids = new Set<number>();

/** Records that the nanny is killing a child process for its memory use, so that the error can say so. */
export function recordMemoryKill(pid: number): void {
  memoryKilledPids.add(pid);
}
