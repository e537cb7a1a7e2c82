// `acme serve`: answers the requests on standard input, one after the other, until that ends or the parent
// process dies. Messages for people go to standard error, as in every other command.
import { createInterface } from "node:readline";
import {
  currentClient,
  keepWorkersWarm,
  makeObjectsFolder,
  type ObjectsFolder,
  storedFunctionIn,
  variablesOfCalls,
} from "@acme/client";
import { ArgumentError, type ServeRequest } from "@acme/protocol";
import { orElse } from "@acme/runtime/values";
import { commandLimits } from "../limits.js";
import { Answers } from "./answers.js";
import { errorFacts } from "./error-facts.js";
import { resumeMap, setUpCluster, startMap } from "./maps.js";
import { RunReader } from "./runs.js";

/** Raised when a request or an answer changes its meaning. Further fields and requests do not raise it. */
const protocol = 1;

interface ServeOptions {
  /** Where the answers go; undefined: to standard output. */
  readonly fd: number | undefined;
  readonly version: string;
  /** Ends it as the end of standard input does. */
  readonly signal: AbortSignal;
}

/** When it resolves, maps have been cancelled, and workers and jobs have been ended. */
export async function serve({ fd, version, signal }: ServeOptions): Promise<void> {
  const answers = new Answers(fd);
  const endWarmWorkers = keepWorkersWarm();
  const session = new Session(answers);
  const lines = createInterface({ input: process.stdin, signal });
  // Processes that the parent has forked keep standard input open after its death.
  const parent = process.ppid;
  const watch = setInterval(() => process.ppid === parent || lines.close(), commandLimits.parentMs);
  void answers.write({ protocol, version });
  let working = Promise.resolve();
  let stop = new AbortController();
  for await (const line of lines) {
    const request = orElse(() => JSON.parse(line) as ServeRequest | undefined, undefined);
    if (request?.op === "interrupt") {
      stop.abort();
      stop = new AbortController();
    }
    const { signal: interrupted } = stop;
    if (line !== "") working = working.then(() => session.answer(request, interrupted));
  }
  clearInterval(watch);
  stop.abort();
  await working;
  await session.release();
  await Promise.all([endWarmWorkers(), currentClient()?.close()]);
}

class Session {
  readonly #answers: Answers;
  readonly #runs: RunReader;
  /** For the next map. */
  #place: ObjectsFolder | undefined;

  constructor(answers: Answers) {
    this.#answers = answers;
    this.#runs = new RunReader(answers);
  }

  async answer(request: ServeRequest | undefined, signal: AbortSignal): Promise<void> {
    const outcome = await this.#carryOut(request, signal).then(
      (result) => ({ result: result ?? null }),
      (error: unknown) => ({ error: errorFacts(error, signal) }),
    );
    const cluster = currentClient()?.schedulerAddress ?? null;
    await this.#answers.write({ id: request?.id ?? null, ...outcome, cluster });
  }

  async #carryOut(request: ServeRequest | undefined, signal: AbortSignal): Promise<unknown> {
    if (request?.cwd !== undefined) process.chdir(request.cwd);
    switch (request?.op) {
      case "place":
        await this.release();
        this.#place = await makeObjectsFolder(request);
        return this.#place;
      case "stored":
        return storedFunctionIn(request);
      case "variables":
        return variablesOfCalls(request);
      case "compute":
      case "detach":
      case "plan":
        return startMap(request, this.#answers, signal).finally(() => this.release());
      case "resume":
        return resumeMap(request, this.#answers, signal);
      case "setup":
        return unlessInterrupted(setUpCluster(request), signal);
      case "describe":
      case "version":
      case "table":
      case "report":
      case "count":
      case "values":
      case "cancel":
        return this.#runs[request.op](request as never);
      case "wait":
        return unlessInterrupted(this.#runs.wait(request, signal), signal);
      case "interrupt":
        return this.release();
      default:
        throw new ArgumentError("the line is no request: see docs/reference/serve.md");
    }
  }

  async release(): Promise<void> {
    await this.#place?.release();
    this.#place = undefined;
  }
}

/** For work that cannot be cancelled, and ends with this process. */
function unlessInterrupted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    work.then(resolve, reject);
    signal.throwIfAborted();
  });
}
