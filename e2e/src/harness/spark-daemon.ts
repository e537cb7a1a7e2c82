// Starts a server of Spark's or Hadoop's, and waits until it says that it is ready. It ends with this
// process. Must not know which one it is.
import { spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export interface DaemonOptions {
  readonly sparkHome: string;
  /** The file for its output. */
  readonly log: string;
  /** What it says when it is ready. */
  readonly until: RegExp;
  /** Paths that neither it nor its children see; takes root. */
  readonly hidden?: readonly string[];
}

const startMs = 300_000;

/** @param words - its class, and arguments */
export async function startDaemon(
  words: readonly string[],
  { sparkHome, log, until, hidden = [] }: DaemonOptions,
): Promise<void> {
  const output = openSync(log, "w");
  const command = [join(sparkHome, "bin", "spark-class"), ...words];
  const [file = "", ...args] = hidden.length === 0 ? command : without(hidden, command);
  const child = spawn(file, args, {
    cwd: "/",
    detached: true,
    stdio: ["ignore", output, output],
  });
  closeSync(output);
  child.unref();
  // Before others remove its files.
  process.prependOnceListener("exit", () => child.kill());
  const endMs = Date.now() + startMs;
  for (;;) {
    const text = readFileSync(log, "utf8");
    if (until.test(text)) return;
    if (child.exitCode !== null || Date.now() > endMs) {
      child.kill("SIGKILL");
      throw new Error(`${words[0]} did not start: ${text.slice(-2_000)}`);
    }
    await sleep(200);
  }
}

function without(hidden: readonly string[], command: readonly string[]): string[] {
  const hide = `
    for path in ${hidden.map((path) => `'${path}'`).join(" ")}; do
      if [ -d "$path" ]; then mount -t tmpfs hidden "$path"; else mount --bind /dev/null "$path"; fi
    done
    exec "$@"`;
  return ["unshare", "--mount", "bash", "-ec", hide, "bash", ...command];
}
