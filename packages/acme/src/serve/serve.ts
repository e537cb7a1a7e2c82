// Implements `acme serve`, the process through which the Python package runs maps and reads runs. `serve` reads
// JSON requests from stdin and answers them one at a time, until stdin closes or the parent process dies. `Session`
// passes each request to its handler. Messages for people go to stderr.

import { createInterface } from "node:readline";
import { currentClient } from "@acme/futures";
import {
  arrangeStep,
  endKeptJobs,
  functionTagsIn,
  keepWorkersWarm,
  makeObjectsFolder,
  type ObjectsFolder,
  ServedLines,
  storedFunctionIn,
  undoMoves,
  variablesOfCalls,
  versionOfMap,
} from "@acme/map";
import {
  ArgumentError,
  type PickledMap,
  type PlaceRequest,
  type ServeRequest,
} from "@acme/protocol";
import { ownRunsFor } from "@acme/runs";
import { setProgramArguments, setTypedFolder } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import { commandLimits } from "../limits.js";
import { AnswerWriter } from "./answers.js";
import { errorFields } from "./error-fields.js";
import { GrowingMaps } from "./growing-maps.js";
import { resumeMap, runsOnThisMachine, setUpCluster, startMap } from "./maps.js";
import { RunReader } from "./runs.js";

/** Increment this when a request or answer changes its meaning, but not for new fields or requests. */
const protocolVersion = 2;

interface ServeOptions {
  /** The file descriptor for answers; stdout if undefined. */
  readonly fd: number | undefined;
  /** The file descriptor of the socket for lines. */
  readonly lines?: number | undefined;
  readonly version: string;
  /** Stops the server, just as closing stdin does. */
  readonly signal: AbortSignal;
}

type MapRequest = Pick<ServeRequest, "op" | "handlers"> & {
  readonly options: object;
  readonly map?: PickledMap;
  readonly detach?: boolean;
};

/** Runs the server. Resolves after it has cancelled its maps and stopped its workers and jobs. */
export async function serve(options: ServeOptions): Promise<void> {
  const { fd, version, signal } = options;
  const answers = new AnswerWriter(fd);
  ownRunsFor(process.ppid);
  const endWarmWorkers = keepWorkersWarm();
  const session = new Session(answers, options.lines);
  const lines = createInterface({ input: process.stdin, signal });
  // Poll the parent too, because processes that it forked keep stdin open after it dies.
  const parentPid = process.ppid;
  const parentTimer = setInterval(
    () => process.ppid === parentPid || lines.close(),
    commandLimits.parentMs,
  );
  void answers.write({ protocol: protocolVersion, version });
  let requestQueue = Promise.resolve();
  let controller = new AbortController();
  for await (const line of lines) {
    const request = orElse(() => JSON.parse(line) as ServeRequest | undefined, undefined);
    if (request?.op === "interrupt") {
      controller.abort();
      controller = new AbortController();
    }
    const { signal: interruptSignal } = controller;
    if (line !== "")
      requestQueue = requestQueue.then(() => session.answer(request, interruptSignal));
  }
  clearInterval(parentTimer);
  controller.abort();
  await requestQueue;
  await Promise.all([session.release(), session.growingMaps.end()]);
  await Promise.all([endWarmWorkers(), endKeptJobs(), currentClient()?.close()]);
}

/** Takes over the working directory, variables and command line of the program that sends a request. */
function followProgram({ cwd, env = {}, argv }: ServeRequest): void {
  if (cwd !== undefined) {
    process.chdir(cwd);
    setTypedFolder(cwd);
  }
  for (const [name, value] of Object.entries(env)) {
    if (value === null) delete process.env[name];
    else process.env[name] = value;
  }
  if (argv !== undefined) setProgramArguments({ script: argv[0], args: argv.slice(1) });
}

/** The state that the server keeps between requests. There is one per process. */
class Session {
  readonly growingMaps: GrowingMaps;
  readonly #answers: AnswerWriter;
  readonly #runs: RunReader;
  readonly #lines: ServedLines | undefined;
  /** The folder in which Python stores the objects of the next map. */
  #objectsFolder: ObjectsFolder | undefined;

  constructor(answers: AnswerWriter, linesFd: number | undefined) {
    this.#lines = linesFd === undefined ? undefined : new ServedLines(linesFd);
    this.#answers = answers;
    this.#runs = new RunReader(answers);
    this.growingMaps = new GrowingMaps(answers);
  }

  async answer(request: ServeRequest | undefined, signal: AbortSignal): Promise<void> {
    // These have no answer, which would only delay the events of their calls.
    if (request?.op === "submit") return this.growingMaps.submit(request);
    if (request?.op === "finish") return this.growingMaps.finish(request);
    const outcome = await this.#execute(request, signal).then(
      (result) => ({ result: result ?? null }),
      (error: unknown) => ({ error: errorFields(error, signal) }),
    );
    const cluster = currentClient()?.schedulerAddress ?? null;
    await this.#answers.write({ id: request?.id ?? null, ...outcome, cluster });
  }

  async #execute(request: ServeRequest | undefined, signal: AbortSignal): Promise<unknown> {
    if (request) followProgram(request);
    switch (request?.op) {
      case "place":
        return this.#place(request);
      case "grow":
        return this.growingMaps.grow(this.#withLines(request), signal);
      case "withdraw":
        return this.growingMaps.withdraw();
      case "endMaps":
        return this.growingMaps.end();
      case "isLocal":
        return runsOnThisMachine(request.options);
      case "arrange":
        return arrangeStep(request);
      case "versionOfMap":
        return versionOfMap(request.map);
      case "undoMoves":
        return undoMoves(request.block, request.moves);
      case "stored":
        return storedFunctionIn(request);
      case "tags":
        return functionTagsIn(request);
      case "variables":
        return variablesOfCalls(request);
      case "compute":
      case "detach":
      case "plan":
        // Large results in memory are files in the folder, which Python may not have read yet.
        return startMap(this.#withLines(request), this.#answers, signal).finally(
          () => request.options.output === "memory" || this.release(),
        );
      case "resume":
        return resumeMap(this.#withLines(request), this.#answers, signal);
      case "setup":
        return raceWithAbort(setUpCluster(request), signal);
      case "describe":
        return this.#runs.describe(request);
      case "count":
        return this.#runs.count(request);
      case "version":
      case "table":
      case "report":
      case "values":
      case "cancel":
        return this.#runs[request.op](request as never);
      case "wait":
        return raceWithAbort(this.#runs.wait(request, signal), signal);
      case "endJobs":
        return endKeptJobs();
      case "release":
      case "interrupt":
        return this.release();
      default:
        throw new ArgumentError("the line is not a valid request: see docs/reference/serve.md");
    }
  }

  /** Moves the wish for lines into the options, since the map's description may be stored. */
  #withLines<Request extends MapRequest>(request: Request): Request {
    const { op, handlers, map, options, detach }: MapRequest = request;
    const { line, ...pickled } = map?.pickled ?? { line: undefined };
    const isPool = op === "grow";
    const isWanted = op !== "detach" && op !== "plan" && !detach && (isPool || line || handlers);
    const lines = isWanted
      ? this.#lines?.forMap({ output: false, ...line, handlers, isPool })
      : undefined;
    return {
      ...request,
      map: map && { ...map, pickled },
      options: { ...options, lines },
    };
  }

  /** Creates the folder in which Python stores a map's pickled function and arguments. */
  async #place(request: PlaceRequest): Promise<ObjectsFolder> {
    await this.release();
    const folder = await makeObjectsFolder(request);
    if (request.isHeld) this.growingMaps.folders.push(folder);
    else this.#objectsFolder = folder;
    return folder;
  }

  async release(): Promise<void> {
    await this.#objectsFolder?.release();
    this.#objectsFolder = undefined;
  }
}

/** Stops waiting when the signal aborts. The work itself continues until it ends or this process exits. */
function raceWithAbort<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    work.then(resolve, reject);
    signal.throwIfAborted();
  });
}
