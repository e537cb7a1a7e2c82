// The command `acme-scheduler`: a small process that runs the scheduler in a child, and starts it again
// at the same place when that was killed. It lives as long, so it must load next to nothing.
//
// It does so unless `--no-restart` says otherwise, also below systemd or in a batch job: without it, who
// has no supervisor loses a cluster to one kill for want of memory. Who has one loses nothing but a few
// MB: what ends this process ends the scheduler too, and theirs starts both anew.
import { fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import {
  type Belongings,
  type EndingSignal,
  endingSignals,
  heard,
  type Life,
  lifeVariable,
} from "./life.js";
import { Restarts, tooOften } from "./shell/restarts.js";

const command = fileURLToPath(new URL("../../bin/acme-scheduler.js", import.meta.url));
const say = (text: string) => process.stderr.write(`acme-scheduler: ${text}\n`);

/**
 * Left to itself, glibc raises this limit after the first large block, and each thread of V8 keeps what
 * it has once needed to compile. Dask's nannies set it for their workers too.
 */
const givesMemoryBack = { MALLOC_TRIM_THRESHOLD_: `${2 ** 17}` };

function supervise(): void {
  const restarts = new Restarts();
  const asked: EndingSignal[] = [];
  let life: Life = { pid: process.pid };
  let pass: (signal: EndingSignal) => void;

  const start = () => {
    const env = { ...givesMemoryBack, ...process.env, [lifeVariable]: JSON.stringify(life) };
    const child = fork(command, process.argv.slice(2), { env });
    let listens = false;
    pass = (signal) => child.connected && child.send(signal);
    // It was not there yet, and leaves nothing behind if it is told.
    asked.forEach(pass);
    child.on("message", (former: Belongings) => {
      // Node under `--watch` and preloaded modules use the channel too.
      if (former.place === undefined) return;
      if (life.former === undefined) heedSignals();
      listens = true;
      life = { ...life, former };
      child.send(heard);
    });
    child.on("exit", (code, signal) => {
      const wasFirst = life.former === undefined;
      const isOver = wasFirst || asked.length > 0 || endingSignals.some((one) => one === signal);
      if (isOver || (listens && code !== null)) endLike(code, signal);
      else startAgain(signal ?? `it ended with code ${code}`);
    });
    child.on("error", ({ message }) => {
      // Something could not be told to one that has just died, whose end is told as well.
      if (child.pid !== undefined) return;
      if (life.former !== undefined) return startAgain(message);
      say(message);
      process.exitCode = 1;
    });
  };

  const startAgain = (why: string) => {
    const waitMs = restarts.next(performance.now());
    if (waitMs !== null) {
      say(`WARNING: the scheduler crashed and is being restarted: ${why}`);
      setTimeout(startOrWait, waitMs);
      return;
    }
    say(`the scheduler died: ${why}; ${tooOften}`);
    process.exitCode = 1;
  };

  /** What killed the last one, such as a machine without memory, may keep the next one from starting. */
  const startOrWait = () => {
    try {
      start();
    } catch (error) {
      startAgain((error as Error).message);
    }
  };

  // Until a scheduler listens, a signal ends this process as any other, and with it the child.
  const heedSignals = () => {
    for (const signal of endingSignals) {
      process.on(signal, () => {
        asked.push(signal);
        pass(signal);
      });
    }
  };
  start();
}

/** Whoever waits for this process is told what became of the scheduler's. */
function endLike(code: number | null, signal: NodeJS.Signals | null): void {
  if (signal === null) process.exit(code);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

if (process.env[lifeVariable] !== undefined || process.argv.includes("--no-restart")) {
  await import("./scheduler-command.js");
} else {
  supervise();
}
