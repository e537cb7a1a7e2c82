// One process of a system under test, in a process group of its own: its lines, its end, and what
// it said when it fails. Knows no command.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { stripVTControlCharacters } from "node:util";

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

const keptLines = 40;

/** Cleans up when this process ends, also by a signal, which alone would leave no time for it. */
export function atExit(cleanUp: () => void): void {
  process.once("exit", cleanUp);
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.once(signal, () => process.exit(128 + constants.signals[signal]));
}

/** No signal to this process reaches their groups, and the next run would be measured beside them. */
const running = new Set<ManagedProcess>();
atExit(() => {
  for (const each of running) void each.kill();
});

/** A running process whose standard output is read as lines. */
export class ManagedProcess {
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  readonly #output: string[] = [];
  #arrived: (() => void) | undefined;
  #closed = false;
  readonly startedMs = performance.now();
  readonly ended: Promise<void>;

  constructor({ file, args, env, cwd }: Command) {
    const child = spawn(file, args, {
      detached: true,
      stdio: ["pipe", "pipe", "pipe"],
      env: { ...process.env, ...env },
      cwd,
    });
    this.#child = child;
    running.add(this);
    createInterface({ input: child.stdout! }).on("line", (line) => {
      this.#lines.push(line);
      this.#arrived?.();
    });
    createInterface({ input: child.stderr! }).on("line", (line) => {
      this.#output.push(stripVTControlCharacters(line));
      this.#output.splice(0, this.#output.length - keptLines);
      this.#arrived?.();
    });
    child.stdin!.on("error", () => {});
    child.on("error", (error) => this.#output.push(error.message));
    const closed = () => {
      this.#closed = true;
      running.delete(this);
      this.#arrived?.();
    };
    this.ended = once(child, "close").then(closed, closed);
  }

  /** Number of its process group. */
  get group(): number {
    return this.#child.pid ?? -1;
  }

  send(line: string): void {
    this.#child.stdin!.write(`${line}\n`);
  }

  /**
   * The next line that begins with a word; others before it are passed over.
   *
   * @returns what follows the word
   * @throws Error with the last lines of standard error if the process ends, or nothing comes
   */
  async line(word: string, timeoutMs: number): Promise<string> {
    const find = () => {
      for (let line = this.#lines.shift(); line !== undefined; line = this.#lines.shift()) {
        if (line === word || line.startsWith(`${word} `)) return line.slice(word.length + 1);
      }
      return undefined;
    };
    return this.#waitFor(find, word, timeoutMs);
  }

  /**
   * The groups of the first among the last lines of standard error that matches.
   *
   * @throws Error like {@link line}
   */
  async logged(pattern: RegExp, timeoutMs: number): Promise<string[]> {
    const find = () => pattern.exec(this.#output.join("\n"))?.slice(1);
    return this.#waitFor(find, `${pattern}`, timeoutMs);
  }

  /** Waits for its end, and gives what it printed last. @throws Error unless its exit code is 0 */
  async succeeded(): Promise<string> {
    await this.ended;
    if (this.#child.exitCode !== 0) throw this.failure(`ended with code ${this.#child.exitCode}`);
    return [...this.#lines, ...this.#output].join("\n");
  }

  failure(what: string): Error {
    const command = this.#child.spawnargs
      .slice(0, 2)
      .map((each) => basename(each))
      .join(" ");
    return new Error(`${command} ${what}:\n${this.#output.join("\n")}`);
  }

  /** Lets it end by itself: closes its standard input, then kills what is left. */
  async end(withinMs = 20_000): Promise<void> {
    this.#child.stdin!.end();
    const timer = setTimeout(() => void this.kill(), withinMs);
    await this.ended;
    clearTimeout(timer);
  }

  /** Ends the whole group; waits until the process is gone. */
  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    if (this.#child.pid === undefined) return;
    try {
      process.kill(-this.#child.pid, signal);
    } catch {
      // It has ended by itself.
    }
    await this.ended;
  }

  async #waitFor<T>(find: () => T | undefined, what: string, timeoutMs: number): Promise<T> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const found = find();
      if (found !== undefined) return found;
      if (this.#closed) throw this.failure(`ended before it said "${what}"`);
      const leftMs = deadline - performance.now();
      if (leftMs <= 0) throw this.failure(`did not say "${what}" within ${timeoutMs} ms`);
      await this.#more(leftMs);
    }
  }

  #more(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, withinMs);
      this.#arrived = () => {
        clearTimeout(timer);
        this.#arrived = undefined;
        resolve();
      };
    });
  }
}
