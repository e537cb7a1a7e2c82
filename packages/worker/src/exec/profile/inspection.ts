// The profiler (sampler.ts) controls executors through V8's inspector, which works even during a task because
// V8 interrupts the thread. An `InspectorConnection` sends commands to one executor. `ThreadInspector`
// provides the connections to threads of this process, and `connectToChild` the one to a child process,
// through a pipe to its helper thread.
import type { Session } from "node:inspector";
import type { Duplex } from "node:stream";
import { isMainThread } from "node:worker_threads";

type Fields = Readonly<Record<string, unknown>>;

interface InspectorResponse {
  readonly id: number;
  readonly result?: Fields;
  readonly error?: { readonly message: string };
}

/** An inspector connection to one thread. */
export class InspectorConnection {
  readonly #send: (message: string) => void;
  readonly #pendingCalls = new Map<number, (response: InspectorResponse) => void>();
  #lastId = 0;

  constructor(send: (message: string) => void) {
    this.#send = send;
  }

  /** @throws Error if the command fails, or the thread exits before answering */
  call(method: string, params: Fields = {}): Promise<Fields> {
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      this.#pendingCalls.set(id, ({ result = {}, error }) => {
        if (error === undefined) resolve(result);
        else reject(new Error(`${method}: ${error.message}`));
      });
      this.#send(JSON.stringify({ id, method, params }));
    });
  }

  receive(message: string): void {
    const response = JSON.parse(message) as InspectorResponse;
    this.#pendingCalls.get(response.id)?.(response);
    this.#pendingCalls.delete(response.id);
  }

  /** Rejects all pending calls after the thread has exited. */
  end(): void {
    const error = { message: "the thread has ended" };
    for (const [id, settle] of this.#pendingCalls) settle({ id, error });
    this.#pendingCalls.clear();
  }
}

/** Provides inspector connections to the threads of this process. */
export class ThreadInspector {
  readonly #session: Session;
  /** The connections by `threadId`. */
  readonly #threads = new Map<number, InspectorConnection>();
  readonly #bySession = new Map<string, InspectorConnection>();

  private constructor(session: Session) {
    this.#session = session;
    session.on("NodeWorker.attachedToWorker", ({ params }) => {
      const { sessionId, workerInfo } = params;
      const connection = new InspectorConnection((message) => {
        session.post("NodeWorker.sendMessageToWorker", { sessionId, message });
      });
      this.#bySession.set(sessionId, connection);
      // The thread id is in the title, as in `[worker 3] executor-0`.
      this.#threads.set(Number(/\d+/.exec(workerInfo.title)?.[0]), connection);
    });
    session.on("NodeWorker.receivedMessageFromWorker", ({ params }) => {
      this.#bySession.get(params.sessionId)?.receive(params.message);
    });
    session.on("NodeWorker.detachedFromWorker", ({ params }) => {
      this.#bySession.get(params.sessionId)?.end();
      this.#bySession.delete(params.sessionId);
    });
  }

  /** @throws Error where node was built without an inspector, or may not use it */
  static async open(): Promise<ThreadInspector> {
    const { Session } = await import("node:inspector");
    const session = new Session();
    if (isMainThread) session.connect();
    else session.connectToMainThread();
    const inspector = new ThreadInspector(session);
    await new Promise<void>((resolve, reject) => {
      session.post("NodeWorker.enable", { waitForDebuggerOnStart: false }, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
    return inspector;
  }

  /** Returns a thread's connection, or undefined if the thread has exited or is still starting. */
  thread(threadId: number): InspectorConnection | undefined {
    return this.#threads.get(threadId);
  }

  close(): void {
    this.#session.disconnect();
    for (const connection of this.#bySession.values()) connection.end();
  }
}

/** Connects to a child process's main thread, through the pipe to its `inspection-main` thread. */
export function connectToChild(pipe: Duplex): InspectorConnection {
  const write = (message: string) => void (pipe.writable && pipe.write(`${message}\n`));
  const connection = new InspectorConnection(write);
  onLines(pipe, (line) => connection.receive(line));
  pipe.on("close", () => connection.end());
  // The child's exit handler reports failures.
  pipe.on("error", () => {});
  return connection;
}

/** Calls `onLine` for each line from the pipe. */
export function onLines(pipe: Duplex, onLine: (line: string) => void): void {
  let parts: string[] = [];
  pipe.setEncoding("utf8");
  pipe.on("data", (chunk: string) => {
    const [first = "", ...rest] = chunk.split("\n");
    parts.push(first);
    for (const part of rest) {
      onLine(parts.join(""));
      parts = [part];
    }
  });
}
