// The entry point of `acme-scheduler`: a supervisor that runs the scheduler in a child process, and
// restarts it at the same address if it is killed. The supervisor stays resident, so it must load very
// little code.
//
// Supervision is on unless `--no-restart` is given, because one out-of-memory kill would otherwise destroy
// the cluster. Under systemd or a batch system it only costs a few MB: killing this process also stops the
// scheduler, and the outer supervisor restarts both.
import { fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import {
  acknowledgement,
  type RestartState,
  type SupervisedStart,
  supervisedVariable,
  type TerminationSignal,
  terminationSignals,
} from "./life.js";
import { Restarts, tooManyRestartsText } from "./shell/restarts.js";

const binPath = fileURLToPath(new URL("../../bin/acme-scheduler.js", import.meta.url));
const print = (text: string) => process.stderr.write(`acme-scheduler: ${text}\n`);

/**
 * Makes glibc return freed memory to the system. By default it raises this threshold after the first large
 * allocation, so each V8 thread keeps the memory that it once used for compiling. Dask's nannies also set
 * it.
 */
const mallocTrimEnv = { MALLOC_TRIM_THRESHOLD_: `${2 ** 17}` };

/**
 * Starts the scheduler process, forwards signals to it, and restarts it after a crash. Exits with it instead if it
 * never started listening, was asked to stop, or exited with a code of its own while listening.
 */
function supervise(): void {
  const restarts = new Restarts();
  const receivedSignals: TerminationSignal[] = [];
  let startInfo: SupervisedStart = { pid: process.pid };
  let forwardSignal: (signal: TerminationSignal) => void;

  const start = () => {
    const env = {
      ...mallocTrimEnv,
      ...process.env,
      [supervisedVariable]: JSON.stringify(startInfo),
    };
    const child = fork(binPath, process.argv.slice(2), { env });
    let isListening = false;
    forwardSignal = (signal) => child.connected && child.send(signal);
    // Forward signals that arrived before this child existed, so that it can clean up and exit.
    receivedSignals.forEach(forwardSignal);
    child.on("message", (restartState: RestartState) => {
      // Node under `--watch` and preloaded modules use the channel too.
      if (restartState.place === undefined) return;
      if (startInfo.former === undefined) installSignalHandlers();
      isListening = true;
      startInfo = { ...startInfo, former: restartState };
      child.send(acknowledgement);
    });
    child.on("exit", (code, signal) => {
      const wasFirstStart = startInfo.former === undefined;
      const shouldExit =
        wasFirstStart ||
        receivedSignals.length > 0 ||
        terminationSignals.some((one) => one === signal);
      if (shouldExit || (isListening && code !== null)) exitLikeChild(code, signal);
      else scheduleRestart(signal ?? `it ended with code ${code}`);
    });
    child.on("error", ({ message }) => {
      // A send failed because the child has just died. The exit handler deals with that.
      if (child.pid !== undefined) return;
      if (startInfo.former !== undefined) return scheduleRestart(message);
      print(message);
      process.exitCode = 1;
    });
  };

  const scheduleRestart = (reason: string) => {
    const waitMs = restarts.next(performance.now());
    if (waitMs !== null) {
      print(`WARNING: the scheduler crashed and is being restarted: ${reason}`);
      setTimeout(startOrRetry, waitMs);
      return;
    }
    print(`the scheduler died: ${reason}; ${tooManyRestartsText}`);
    process.exitCode = 1;
  };

  /** Retries if forking fails, since the cause of the crash (such as low memory) may persist. */
  const startOrRetry = () => {
    try {
      start();
    } catch (error) {
      scheduleRestart((error as Error).message);
    }
  };

  // Installed once a scheduler listens. Before that, a signal simply kills this process and the child.
  const installSignalHandlers = () => {
    for (const signal of terminationSignals) {
      process.on(signal, () => {
        receivedSignals.push(signal);
        forwardSignal(signal);
      });
    }
  };
  start();
}

/** Exits with the same code or signal as the scheduler process. */
function exitLikeChild(code: number | null, signal: NodeJS.Signals | null): void {
  if (signal === null) process.exit(code);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

if (process.env[supervisedVariable] !== undefined || process.argv.includes("--no-restart")) {
  await import("./scheduler-command.js");
} else {
  supervise();
}
