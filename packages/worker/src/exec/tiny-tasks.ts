// While tasks are many and tiny, V8 spends more on compiling a worker than the worker saves by it,
// so it is told to wait until more has run; once functions of users take time, it compiles as early
// as ever. A setting of the whole process, so only who owns that may allow it.
import { setFlagsFromString } from "node:v8";
import type { ExecLimits } from "../limits.js";

type Settings = Readonly<Record<"late" | "usual", string>>;

/**
 * By major version of V8. Later ones compile quickly first, and gain nothing by waiting. A first map of
 * 10,000 no-ops takes a seventh less processor time so; kept for good, the settings would make a
 * parser of a user's take 30 to 50 % longer in its first seconds.
 */
export const settingsOf: Readonly<Record<string, Settings>> = {
  // Small functions would be compiled at once whatever the budget, each with all that it calls.
  11: {
    late: "--interrupt-budget=400000 --max-bytecode-size-for-early-opt=0",
    usual: "--interrupt-budget=67584 --max-bytecode-size-for-early-opt=81",
  },
  12: {
    late: "--invocation-count-for-turbofan=12000",
    usual: "--invocation-count-for-turbofan=3000",
  },
};

type TinyLimits = Pick<ExecLimits, "manyRuns" | "quickMs" | "longMs">;

/** Of this process; undefined: V8 is left alone, from the beginning or by now. */
let settings: Settings | undefined;
let isLate = false;

/** For the entry of a process that is a worker and nothing else. */
export function allowLateCompiling(): void {
  settings = settingsOf[process.versions.v8.split(".")[0] as string];
}

/** True while V8 waits longer than usual. */
export const compilesLate = (): boolean => isLate;

/** For good: who had long tasks will have more. */
function compileAsUsual(): void {
  if (isLate && settings !== undefined) setFlagsFromString(settings.usual);
  isLate = false;
  settings = undefined;
}

/** Watches how long the functions of users take. */
export class TinyTasks {
  readonly #runs: { readonly size: number };
  readonly #limits: TinyLimits;
  #longMs = 0;
  #endedSinceLook = false;
  #timer: NodeJS.Timeout | undefined;

  /** @param runs - tasks that have not ended */
  constructor(runs: { readonly size: number }, limits: TinyLimits) {
    this.#runs = runs;
    this.#limits = limits;
  }

  /** Tasks were handed over. */
  began(): void {
    if (isLate) this.#lookLater();
  }

  // The first to end has loaded what its like need: loading takes twice as long while V8 has not
  // the settings that node's own code was compiled with. Whoever waits for one call at a time has
  // it sooner from compiled code.
  ended(tookMs: number): void {
    if (settings === undefined) return;
    const { manyRuns, quickMs, longMs } = this.#limits;
    this.#longMs += Math.max(0, tookMs - quickMs);
    if (this.#longMs > longMs) compileAsUsual();
    else if (!isLate && this.#runs.size >= manyRuns) {
      isLate = true;
      setFlagsFromString(settings.late);
      this.#lookLater();
    } else this.#endedSinceLook = true;
  }

  #lookLater(): void {
    this.#timer ??= setTimeout(() => this.#look(), this.#limits.longMs).unref();
  }

  // A long task says nothing before its end.
  #look(): void {
    this.#timer = undefined;
    if (!isLate || this.#runs.size === 0) return;
    if (this.#endedSinceLook) this.#lookLater();
    else compileAsUsual();
    this.#endedSinceLook = false;
  }
}
