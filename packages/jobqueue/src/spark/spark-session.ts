// The connection to a Spark driver (python/acme_spark.py), which executes commands sent as JSON lines. When
// either side disconnects, the cluster ends.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Command } from "../drivers/driver.js";
import { CommandError } from "../errors.js";
import type { CommandRunner } from "../shell/commands.js";
import type { SparkSettings } from "./spark-settings.js";

interface Hello {
  /** The settings from spark-submit and the site's files, without secrets, plus YARN's limits. */
  readonly given: SparkSettings;
}

interface Reply {
  readonly id: number;
  readonly stdout?: string;
  readonly error?: string;
}

interface PendingCommand {
  readonly argv: readonly string[];
  readonly resolve: (stdout: string) => void;
  readonly reject: (error: Error) => void;
}

export class SparkSession implements CommandRunner {
  readonly #socket: Socket;
  readonly #pendingCommands = new Map<number, PendingCommand>();
  /** The driver's first message. Rejects if the connection closes before it arrives. */
  readonly hello: Promise<Hello>;
  #resolveHello: (hello: Hello) => void = () => {};
  #nextRequestId = 0;
  #hasEnded = false;
  /** Resolves when either side has closed the connection. */
  readonly ended: Promise<void>;

  private constructor(socket: Socket) {
    this.#socket = socket;
    // A close event follows every error.
    socket.on("error", () => {});
    this.ended = new Promise<void>((resolve) => socket.once("close", resolve)).then(() => {
      this.#end();
    });
    this.hello = new Promise((resolve, reject) => {
      this.#resolveHello = resolve;
      void this.ended.then(() => reject(commandError(["start"], "its driver has ended")));
    });
    this.hello.catch(() => {});
    const lines = createInterface({ input: socket });
    lines.on("line", (line) => this.#onMessage(JSON.parse(line)));
    lines.on("error", () => {});
  }

  /** @throws the system's error if nothing is listening at `path` */
  static async connect(path: string): Promise<SparkSession> {
    const socket = connect(path);
    await once(socket, "connect");
    return new SparkSession(socket);
  }

  async run({ argv, stdin }: Command): Promise<string> {
    if (this.#hasEnded) return answerAfterExit(argv);
    const id = this.#nextRequestId;
    this.#nextRequestId += 1;
    return new Promise((resolve, reject) => {
      this.#pendingCommands.set(id, { argv, resolve, reject });
      this.#socket.write(`${JSON.stringify({ id, argv, stdin })}\n`);
    });
  }

  /** Closes the connection, which makes the driver cancel all tasks. `ended` resolves afterwards. */
  close(): void {
    this.#socket.end();
  }

  unref(): void {
    this.#socket.unref();
  }

  #onMessage(message: Hello | Reply): void {
    if ("given" in message) {
      this.#resolveHello(message);
      return;
    }
    const pending = this.#pendingCommands.get(message.id);
    this.#pendingCommands.delete(message.id);
    const { stdout, error } = message;
    if (stdout !== undefined) pending?.resolve(stdout);
    else pending?.reject(commandError(pending.argv, error ?? ""));
  }

  #end(): void {
    this.#hasEnded = true;
    for (const { argv, resolve, reject } of this.#pendingCommands.values()) {
      if (argv[0] === "poll" || argv[0] === "cancel") resolve(answerAfterExit(argv));
      else reject(commandError(argv, "its driver has ended"));
    }
    this.#pendingCommands.clear();
  }
}

/** Answers a command locally after the driver has exited, since all its tasks have ended with it. */
function answerAfterExit([commandName = "", ...ids]: readonly string[]): string {
  if (commandName === "cancel") return "";
  if (commandName !== "poll") throw commandError([commandName], "its driver has ended");
  const error = "SparkContext was shut down";
  return ids.map((id) => JSON.stringify({ id, state: "ended", error })).join("\n");
}

function commandError([commandName = ""]: readonly string[], reason: string): CommandError {
  const details = { exitCode: null, stderr: reason, transient: false, isMissing: false };
  return new CommandError({ argv: ["Spark", commandName], why: reason, ...details });
}
