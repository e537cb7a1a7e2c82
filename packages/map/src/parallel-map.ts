// The `ParallelMap` class: a function and its inputs, which can be computed on a cluster any number of
// times.

import { ArgumentError, checkOptions, expectKind, type PickledMap } from "@acme/protocol";
import type { ResultShape, StackedResults } from "@acme/runs";
import { findRun } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { spellingFor } from "@acme/runtime/text";
import { SavedValues } from "@acme/serialize";
import { type DetachedRun, type DetachOptions, detachRun } from "./detached/submit.js";
import { MapError } from "./errors/map-errors.js";
import type { CallArguments, WholeArguments } from "./inputs/argument-types.js";
import { GrowingSource } from "./inputs/growing-inputs.js";
import {
  callArguments,
  copyInputs,
  type Inputs,
  inputsForCount,
  repeatInputs,
  zipInputs,
} from "./inputs/inputs.js";
import { labelledInputs } from "./inputs/labelled-inputs.js";
import {
  type Computed,
  type ComputeMapOptions,
  type ComputeOnlyOptions,
  normalizeOptions,
  type OnError,
  type Output,
} from "./options/compute-options.js";
import { type ResumeContext, resumedOptions } from "./options/earlier-options.js";
import { splitPerCall, type WithPerCall } from "./options/per-call-options.js";
import { programState } from "./options/program-state.js";
import { adaptErrorToFrontend } from "./report/advice.js";
import type { UpdatePlan } from "./rerun/plan-report.js";
import { GrowingMap, type GrowingMapParts } from "./run/growing-map.js";
import { MapRun } from "./run/map-run.js";
import {
  confirmContinue,
  type DryRunReport,
  dryRun,
  dryRunText,
  type EstimateOptions,
  estimateMap,
  estimateOptionNames,
  type MapEstimate,
} from "./run/trial-calls.js";
import { confirmOtherUsersCode } from "./status/run-author.js";
import { pickledFunction } from "./stored/pickled-map.js";
import {
  type RestoredMap,
  restoreRun,
  type WhichMap,
  whichMapNames,
} from "./stored/restore-run.js";

/** Options of {@link ParallelMap.resume}. */
export interface ResumeRunOptions<E extends OnError = OnError>
  extends Omit<ComputeMapOptions<"files", E>, "output">,
    WhichMap {}

/** The run that a map was opened from. */
type EarlierRun = Pick<RestoredMap, "options" | "cwd" | "program">;

/** Passed to the constructor in place of arguments by the static factories, which build the inputs themselves. */
class PrebuiltInputs {
  readonly build: () => Inputs;
  readonly earlier: EarlierRun | undefined;

  constructor(buildInputs: () => Inputs, earlier?: EarlierRun) {
    this.build = buildInputs;
    this.earlier = earlier;
  }
}

/**
 * Runs one function over many inputs in parallel. Lists and typed arrays are zipped, one entry per call; all other
 * arguments are passed to every call.
 *
 * @example
 * ```ts
 * const add = (x: number, y: number) => x + y;
 * const pmap = new ParallelMap(add, [2, 4, 6, 8], 4);
 * await pmap.compute({ output: "memory" }); // [6, 8, 10, 12]
 * const paths = await pmap.compute(); // ./ACME_<time>/add_payload/add_0.h5, …
 * console.log(pmap.resultsContainer); // ./ACME_<time>/add.h5
 * ```
 */
export class ParallelMap<const A extends readonly unknown[], R> {
  readonly #fn: (...args: never[]) => unknown;
  readonly #inputs: Inputs;
  readonly #earlierRun: EarlierRun | undefined;
  #resultsContainer: string | undefined;
  /** Exists only for the compiler, which infers the rows of {@link readResults} from it. */
  declare readonly callTypes?: { readonly args: CallArguments<A>; readonly result: R };

  /**
   * Defines a map. Nothing runs until `compute()`, `run()` or `detach()` is called.
   *
   * @param fn - a plain function; it is sent to the workers with the variables it captures
   * @param args - a list or 1-d typed array gives each call one entry, any other value goes to all calls; see also
   *   {@link each}, {@link shared} and {@link grid}
   * @throws ArgumentError if no argument is a list, lists differ in length, there are more arguments than parameters,
   *   or an object is passed for a parameter with a primitive default
   */
  constructor(fn: (...args: CallArguments<A>) => R, ...args: A) {
    if (typeof fn !== "function") {
      throw new ArgumentError(
        `the first argument of ParallelMap must be a function, not ${typeof fn}`,
      );
    }
    const [first] = args;
    this.#fn = fn as (...args: never[]) => unknown;
    const prebuilt = first instanceof PrebuiltInputs ? first : undefined;
    this.#earlierRun = prebuilt?.earlier;
    this.#inputs = prebuilt?.build() ?? zipInputs(this.#fn, args);
  }

  /**
   * Defines a map with a fixed number of calls. Lists are passed whole; only `each()` is distributed.
   *
   * @param count - how many calls; each `each()` has that many entries
   * @throws ArgumentError as the constructor does
   * @example
   * ```ts
   * ParallelMap.times(100, simulate, { cells: 64 }); // simulate({ cells: 64 }), 100 times
   * ```
   */
  static times<const A extends readonly unknown[], R>(
    count: number,
    fn: (...args: WholeArguments<A>) => R,
    ...args: A
  ): ParallelMap<A, R> {
    return ParallelMap.#fromInputs(fn, () =>
      repeatInputs(count, fn as (...args: never[]) => R, args),
    );
  }

  /**
   * Defines a map like ACME's `n_inputs`: lists of exactly that length are distributed, all else is passed whole.
   *
   * @param nInputs - how many calls, from 1 on, or `"auto"` for what the constructor does
   * @throws ArgumentError if no list has that many entries, unless all have one or there are none
   * @example
   * ```ts
   * ParallelMap.withInputs(2, (x: number, band: number[]) => x, [1, 2], [8, 12, 30]);
   * ```
   */
  static withInputs<const A extends readonly unknown[], R>(
    nInputs: number | "auto",
    fn: (...args: never[]) => R,
    ...args: A
  ): ParallelMap<A, R> {
    return ParallelMap.#fromInputs(fn, () => inputsForCount(nInputs, fn, args));
  }

  /**
   * Loads the function and inputs of an existing run from its folder. The map's `compute()` resumes that run.
   * Loading another user's run executes their code, so it asks first on a terminal, and needs `trust` without one.
   *
   * @param dir - the run folder, relative to the working directory
   * @throws NoRunError if there is no run, FunctionShipError if its function cannot be loaded, OtherUsersRunError
   *   without that consent, or if the function is private to that user
   * @example
   * ```ts
   * const pmap = await ParallelMap.open("results");
   * console.log(pmap.nInputs);
   * ```
   */
  static async open(
    dir: string,
    which: WhichMap = {},
  ): Promise<ParallelMap<readonly unknown[], unknown>> {
    expectKind(["the folder of a run", dir], "text", 'ParallelMap.open("results")');
    checkOptions(whichMapNames, which);
    await confirmOtherUsersCode(await findRun(dir, which), which);
    const { fn, inputs, ...earlier } = await restoreRun(dir, which);
    return ParallelMap.#fromInputs(fn, () => inputs, earlier);
  }

  /**
   * Resumes an interrupted or partly failed run, computing only the missing results. Running the same map with the same
   * `outputDir` does the same. Resources, limits and retries default to those of the earlier run.
   *
   * @param dir - the run folder, relative to the working directory
   * @returns paths of all result files, in input order
   * @throws NoRunError, RunInUseError, and what `compute` throws
   * @example
   * ```ts
   * const paths = await ParallelMap.resume("ACME_20260131-142501-123456");
   * ```
   */
  static async resume<E extends OnError = "throw">(
    dir: string,
    options: WithPerCall<ResumeRunOptions<E>> = {},
  ): Promise<Computed<unknown, "files", E>> {
    const { update, plan, acceptNewCode } = options.resume ?? {};
    const { name, fn, trust, reload = update || plan || acceptNewCode, ...rest } = options;
    const which = { name, fn, reload, trust, interactive: rest.interactive };
    const pmap = await ParallelMap.open(dir, which);
    return pmap.compute<"files", E>(rest as ComputeMapOptions<"files", E>);
  }

  /** @internal The map of a function and arguments that Python has pickled. */
  static fromPython(map: PickledMap): ParallelMap<readonly unknown[], unknown> {
    const inputs = () => ({
      ...labelledInputs(map.count, map.arguments),
      isGuessed: map.isGuessed,
    });
    return ParallelMap.#fromInputs(pickledFunction(map), inputs);
  }

  /** @internal Starts a map to which Python then submits calls. `map.count` is the number that it has ready. */
  static growFromPython(
    map: PickledMap,
    options: ComputeMapOptions,
    parts: GrowingMapParts,
  ): GrowingMap {
    const source = new GrowingSource(map.count);
    const pmap = ParallelMap.#fromInputs(pickledFunction(map), () => source.inputs);
    const definition = pmap.#buildDefinition(normalizeOptions(options));
    // Later requests may change the directory of this process.
    return new GrowingMap({ ...definition, cwd: process.cwd() }, source, parts);
  }

  static #fromInputs<A extends readonly unknown[], R>(
    fn: unknown,
    buildInputs: () => Inputs,
    earlier?: EarlierRun,
  ): ParallelMap<A, R> {
    const MapConstructor = ParallelMap as unknown as new (
      fn: unknown,
      prebuilt: PrebuiltInputs,
    ) => ParallelMap<A, R>;
    return new MapConstructor(fn, new PrebuiltInputs(buildInputs, earlier));
  }

  /** @internal Advice for the error that is thrown when a map is passed to a task or returned from one. */
  get [Symbol.for("acme.advice")]() {
    return {
      given: "make the map inside of the function: it runs on the same cluster",
      returned: 'return its results: await map.compute({ output: "memory" })',
    };
  }

  /** Number of calls; Infinity if the inputs are lazy. */
  get nInputs(): number {
    return this.#inputs.count;
  }

  /** The arguments of every call, rebuilt on each access. @throws ArgumentError if the inputs are lazy */
  get calls(): readonly CallArguments<A>[] {
    return Array.from({ length: this.nInputs }, (_, i) => {
      return callArguments(this.#inputs, i) as CallArguments<A>;
    });
  }

  /** Path of the HDF5 container of the last `compute()`. It exists once calls are submitted, even if some fail. */
  get resultsContainer(): string | undefined {
    return this.#resultsContainer;
  }

  /**
   * Runs all calls and returns their results. Uses `client`, the current client, or a temporary cluster. Arguments and
   * captured variables are copied now, except with `debug`.
   *
   * @returns paths of the result files, or the values with `output: "memory"`, in input order
   * @throws MapError if calls failed and `onError` is not `"continue"`; OutputExistsError, InputsChangedError or
   *   CodeChangedError if the folder holds other results; RunInUseError, RunFolderLostError, FolderNotSharedError;
   *   ArgumentError for invalid options; the signal's reason
   * @example
   * ```ts
   * await new ParallelMap(covariance, range(50)).compute({
   *   outputDir: "results",
   *   resultShape: [28, 28, null], // one array of 28 x 28 x 50
   * });
   * ```
   */
  compute<E extends OnError = "throw">(
    options: WithPerCall<ComputeMapOptions<"memory", E>, CallArguments<A>> &
      ComputeOnlyOptions & {
        readonly output: "memory";
        readonly resultShape: ResultShape;
      },
  ): Promise<StackedResults>;
  /** Runs all calls and returns their results in the form that `output` selects. */
  compute<O extends Output = "files", E extends OnError = "throw">(
    options?: WithPerCall<ComputeMapOptions<O, E>, CallArguments<A>> & ComputeOnlyOptions,
  ): Promise<Computed<R, O, E>>;
  async compute(
    rawOptions: WithPerCall<ComputeMapOptions> & ComputeOnlyOptions = {},
  ): Promise<unknown> {
    const { debug = false, dryRun: wantsDryRun = false, ...options } = normalizeOptions(rawOptions);
    // Copy the inputs before the first `await`, after which the caller may modify them.
    const definition = { ...this.#buildDefinition(options, undefined, debug), isHere: debug };
    const run = new MapRun<unknown, Output>(definition);
    if (wantsDryRun && !options.resume?.plan) {
      standardError.write(`acme: ${dryRunText(await dryRun(definition))}\n`);
      await confirmContinue(options.interactive ?? true);
    }
    const results: unknown[] = [];
    // Failed calls have null as their path, since JSON and other languages have no undefined.
    const emptyResult = options.output === "memory" ? undefined : null;
    const setResult = (index: number, result: unknown) => {
      while (results.length < index) results.push(emptyResult);
      results[index] = result;
    };
    try {
      for await (const call of run) {
        if (call.status === "failed") setResult(call.index, emptyResult);
        else if ("path" in call) setResult(call.index, call.path);
        else setResult(call.index, "value" in call ? call.value : undefined);
      }
    } catch (error) {
      throw error instanceof MapError ? error.withPartial(results) : error;
    }
    return run.buildResult(results);
  }

  /**
   * Runs the calls like `compute()`, but yields each outcome as it completes. The run starts on the first iteration,
   * with the arguments as they are now. Leaving the loop cancels the rest; `maxInFlight` limits read-ahead.
   *
   * @throws ArgumentError for invalid options; later errors are thrown by the loop
   * @example
   * ```ts
   * for await (const call of pmap.run({ output: "memory", onError: "continue" })) {
   *   if (call.status === "done") console.log(call.index, call.value);
   *   else console.log(call.index, call.error.message);
   * }
   * ```
   */
  run<O extends Output = "files", E extends OnError = "throw">(
    options: WithPerCall<ComputeMapOptions<O, E>, CallArguments<A>> = {},
  ): MapRun<R, O> {
    return new MapRun<R, O>(this.#buildDefinition(normalizeOptions(options)));
  }

  /**
   * Compares the map with the run in `outputDir`, and says what `resume: { update: true }` would keep and compute.
   * Changes nothing.
   *
   * @throws what `compute` throws before its first call, except that differences are no error
   * @example
   * ```ts
   * const { kept, outdated } = await new ParallelMap(fit, subjects).plan({ outputDir: "fits" });
   * console.log(kept, outdated.map(({ reason }) => reason));
   * ```
   */
  async plan(options: WithPerCall<ComputeMapOptions, CallArguments<A>> = {}): Promise<UpdatePlan> {
    const normalized = normalizeOptions(options);
    const resume = { ...normalized.resume, plan: true };
    return new MapRun(this.#buildDefinition({ ...normalized, resume })).computePlan();
  }

  /**
   * Submits the map to run without this process, as a self-resubmitting batch job or a background process. See
   * {@link describeRun}, {@link waitForRun} and {@link cancelRun}.
   *
   * @throws what `compute` throws before its first call, also if the queue refuses the jobs
   * @example
   * ```ts
   * const run = await new ParallelMap(fit, subjects).detach({ outputDir: "fits", memPerCall: "4 GB" });
   * console.log((await waitForRun(run.folder)).done);
   * ```
   */
  async detach(options: WithPerCall<DetachOptions, CallArguments<A>> = {}): Promise<DetachedRun> {
    const { thenCommand, coordinator, coordinatorOptions, script, ...mapOptions } =
      normalizeOptions(options);
    if (mapOptions.allocation) {
      const option = spellingFor(mapOptions.advice)("allocation");
      throw new ArgumentError(
        `a detached run submits its own jobs, so it cannot have ${option}: to log out while a ` +
          "map runs in an allocation, start it in an sbatch script",
      );
    }
    const definition = this.#buildDefinition(mapOptions, { inAllocation: false });
    // The constructor validates the options and, for a command, its calls.
    new MapRun(definition);
    const run = await detachRun(
      definition,
      { thenCommand, coordinator, coordinatorOptions, script },
      this.#earlierRun !== undefined,
    ).catch((error: unknown) => Promise.reject(adaptErrorToFrontend(error, mapOptions.advice)));
    this.#resultsContainer = run.resultsContainer;
    return run;
  }

  /**
   * Runs one random call in this process to measure it, and discards the result.
   *
   * @param options - `python`: the interpreter of a Python function
   * @returns which call it was, its seconds, and the bytes that this process has grown by
   * @throws what the call throws; ArgumentError if there are no calls
   * @example
   * ```ts
   * const { seconds } = await new ParallelMap(analyse, subjects).dryRun();
   * ```
   */
  async dryRun(options: Pick<ComputeMapOptions, "python"> = {}): Promise<DryRunReport> {
    checkOptions(["python"], options);
    return dryRun(this.#trialDefinition(options.python));
  }

  /**
   * Estimates the map's time and memory by running a few calls in a local worker process, discarding the results.
   *
   * @throws what a call throws; ArgumentError if the inputs are lazy
   * @example
   * ```ts
   * const { memoryPerTask, coreHours } = await pmap.estimate({ sample: 3 });
   * await pmap.compute({ memPerWorker: Math.ceil(1.2 * memoryPerTask) });
   * ```
   */
  async estimate(options: EstimateOptions = {}): Promise<MapEstimate> {
    checkOptions(estimateOptionNames, options);
    return estimateMap(this.#trialDefinition(options.python), options);
  }

  #trialDefinition(python = this.#earlierRun?.options.python) {
    const { cwd, program: earlier } = this.#earlierRun ?? {};
    const program = programState(earlier);
    return { fn: this.#fn, inputs: this.#inputs, cwd, program, options: { python } };
  }

  /** Builds the map's definition from a copy of its current inputs and options. */
  #buildDefinition(
    rawOptions: WithPerCall<ComputeMapOptions>,
    resumeContext?: ResumeContext,
    isHere = false,
  ) {
    const fn = this.#fn;
    const saved = copyInputs(fn, this.#inputs, isHere);
    const resumed =
      this.#earlierRun &&
      resumedOptions(this.#earlierRun.options, rawOptions, resumeContext, saved.requests);
    let split: ReturnType<typeof splitPerCall>;
    try {
      split = splitPerCall(resumed?.options ?? rawOptions, saved);
    } catch (error) {
      throw adaptErrorToFrontend(error, rawOptions.advice);
    }
    const { options, requests } = split;
    const inputs = { ...saved, requests };
    const { client, signal, onProgress, lines, ...data } = options;
    const { update, acceptChanges } = options.resume ?? {};
    // Cached, since each job size may request the estimate.
    let estimate: Promise<MapEstimate> | undefined;
    return {
      fn,
      inputs,
      // A program may change its directory while the cluster starts.
      cwd: this.#earlierRun?.cwd ?? (options.advice === undefined ? process.cwd() : undefined),
      program: programState(this.#earlierRun?.program, Boolean(update || acceptChanges)),
      note: resumed?.note,
      delayedStart: { hasCome: false },
      keepsJobOptions: resumed !== undefined && rawOptions.jobOptions === undefined,
      options: { ...new SavedValues().take(data), client, signal, onProgress, lines },
      estimateMemory: async () => {
        estimate ??= estimateMap({ ...this.#trialDefinition(data.python), inputs }, {});
        return (await estimate).memoryPerTask;
      },
      onContainer: (container: string | undefined) => {
        this.#resultsContainer = container;
      },
    };
  }
}
