// Maintains the record of a run's input and code files during a session. Records the file versions of the
// plan, hashes them while the cluster starts, tells workers which files to watch, and finally detects
// changes made during the calls.

import { join } from "node:path";
import { filesOf, hashFile, observationOff, readDeclared, type WatchRules } from "@acme/calls";
import {
  FileRecord,
  type FileStamp,
  type FileVersion,
  type HashFiles,
  hasSameContent,
  isOlderRun,
  type MatchedCalls,
  mergeObservations,
  Observations,
  type ObservedLine,
  plan,
  type ResultInfo,
  readSource,
  type Source,
  storedSource,
  taskIdAt,
} from "@acme/runs";
import type { Client } from "../../client.js";
import { commandSpec } from "../../command/command.js";
import { getPythonInfo } from "../../python/python-function.js";
import { displayPath } from "../rerun/call-files.js";
import { commandCodeFiles } from "../rerun/code-files.js";
import { pathsPerCall, unobservableReason } from "../rerun/observation.js";
import { runsStoredModules } from "../rerun/python-files.js";
import { inspectFiles, loadObservations, type RunFiles } from "../rerun/run-files.js";
import type { OwnedRun } from "./open-run.js";
import type { MapOnDisk } from "./plan-run.js";

/** Hashes files one at a time in this process. */
export const hashLocally: HashFiles = async (paths) => {
  const stamps = [];
  for (const path of paths) stamps.push(await hashFile(path));
  return stamps;
};

export const hashOnWorkers =
  (client: Client): HashFiles =>
  async (paths) => {
    // The tasks are not pure, since the same path may have different content next time.
    const futures = client.map(hashFile, [paths], { pure: false });
    try {
      return await Promise.all(futures.map((future) => future.result().catch(() => undefined)));
    } finally {
      for (const future of futures) future.release();
    }
  };

const storedSources = ({ paths }: OwnedRun["storedRun"], { watched }: FileRecord): Source[] =>
  (watched?.sources ?? []).map(([path, sha256]) => storedSource(paths, path, sha256));

export class SessionFiles {
  readonly record: FileRecord;
  /** The sources of the user's modules that the calls run. */
  readonly sources: readonly Source[];
  readonly #map: MapOnDisk;
  readonly #run: OwnedRun;
  /** Hashes the small files while the cluster starts, and resolves to the paths of the large files. */
  readonly #smallFileHashing: Promise<readonly string[]>;
  /** The hashing of large files. Undefined until calls are about to be sent. */
  #largeFileHashing: Promise<void> | undefined;

  private constructor(
    map: MapOnDisk,
    run: OwnedRun,
    record: FileRecord,
    sources: readonly Source[],
  ) {
    this.#map = map;
    this.#run = run;
    this.record = record;
    this.sources = sources;
    const { survey } = run.planned?.compared.files ?? {};
    const isTracked = (path: string) => record.table.latest(path) !== undefined;
    this.#smallFileHashing = survey?.hashRest(isTracked) ?? Promise.resolve([]);
  }

  /** Nothing is written before {@link save}. @throws NoRunError if a coordinator lacks a stored module */
  static async create(map: MapOnDisk, run: OwnedRun): Promise<SessionFiles> {
    const { storedRun, planned } = run;
    if (planned === undefined) {
      const record = await FileRecord.read(storedRun, map.cwd);
      return new SessionFiles(map, run, record, storedSources(storedRun, record));
    }
    const { record, files, codeFiles, plan, lookedMs } = planned.compared;
    const { survey, dependencies, fileState } = files;
    const acceptVersion = (path: string) =>
      record.table.accept(
        path,
        {
          ...(survey.present.get(path) as FileVersion),
          isHarmless: plan.harmless.has(path) || undefined,
        },
        storedRun.run.revision ?? 0,
      );
    for (const path of plan.newVersions) acceptVersion(path);
    for (const path of codeFiles.scripts) {
      const latest = record.table.latest(path);
      const now = survey.present.get(path);
      if (now !== undefined && !(latest && hasSameContent(latest, now))) acceptVersion(path);
    }
    const modules = new Set([...codeFiles.modules, ...fileState.observations.modulePaths()]);
    const sources = runsStoredModules(map)
      ? storedSources(storedRun, record)
      : [...modules].flatMap((path) => readSource(path) ?? []);
    const isOnDask = getPythonInfo(map.fn) !== undefined && typeof map.options.python !== "string";
    const programScripts = commandSpec(map.fn) === undefined ? [] : codeFiles.scripts;
    const scripts = programScripts.filter((path) => !codeFiles.rewritten?.includes(path));
    const hasCalls = plan.pending.length > 0 || map.inputs.isLazy;
    const isObservable = !isOnDask && (commandSpec(map.fn) ?? getPythonInfo(map.fn)) !== undefined;
    // Compile the library here, because the nodes may have no compiler.
    const isObservationOff =
      isObservable && hasCalls && unobservableReason(map.options) === observationOff;
    record.watched = isOnDask
      ? undefined
      : {
          ...(isObservable && { observedSinceMs: record.watched?.observedSinceMs ?? lookedMs }),
          ...(isObservationOff && { isObservingOff: true }),
          ...dependencies.perCall,
          lookedMs: hasCalls ? lookedMs : (record.watched?.lookedMs ?? lookedMs),
          scripts: scripts.map((path) => [path, survey.present.get(path) as FileStamp]),
          sources: sources.map(({ path, sha256 }) => [path, sha256]),
        };
    return new SessionFiles(map, run, record, sources);
  }

  /**
   * The rules for watching files on workers. Undefined on Dask's workers, and for a run detached by an
   * earlier release.
   */
  get rules(): WatchRules | undefined {
    const { fn, options, cwd } = this.#map;
    const { storedRun, calls } = this.#run;
    const { watched } = this.record;
    if (watched === undefined) return undefined;
    return {
      folder: storedRun.paths.observed,
      results: [
        storedRun.paths.container,
        join(storedRun.paths.payload, `${storedRun.paths.name}_`),
      ],
      revision: storedRun.run.revision ?? 0,
      syncs: storedRun.run.fsync,
      replaces: calls.filter(({ newest }) => newest).length > this.#run.kept.size,
      countsAttempts: watched.countsAttempts,
      nativePaths: watched.isObservingOff ? undefined : pathsPerCall(this.#map.inputs.count),
      cwd,
      lookedMs: watched.lookedMs,
      shared: watched.shared,
      folders: new Set(watched.folders),
      sources: new Map(watched.sources),
      command: commandSpec(fn),
      needs: readDeclared(options)?.needs ?? [],
    };
  }

  /** The observations that the owner records, in addition to the workers', when it accepts the plan. */
  get ownerObservations(): ObservedLine[] {
    const { planned, storedRun } = this.#run;
    const { files, plan } = planned?.compared ?? {};
    // Unwatched calls do not record their start, so mark all outdated calls as started now.
    const unwatched = this.record.watched === undefined ? [...(plan?.outdated.values() ?? [])] : [];
    const revision = storedRun.run.revision ?? 0;
    const started = unwatched.flat().map((i) => ({ state: "started", i, revision }) as const);
    return [...(files?.unrecorded ?? []), ...started];
  }

  /** Writes the record, with the hashes of all small files. */
  async save(): Promise<void> {
    const { run, paths } = this.#run.storedRun;
    await this.#smallFileHashing;
    if (!isOlderRun(run) && this.#run.owner.check() === "held") await this.record.save(paths.files);
  }

  /**
   * Starts hashing the large files on workers, or in this process if there is no client. Call this before
   * sending calls.
   */
  begin(client: Client | undefined): void {
    const hash = client === undefined ? hashLocally : hashOnWorkers(client);
    this.#largeFileHashing = (async () => {
      const { survey } = await this.#recheckFiles(this.#run.kept, undefined, this.#run.planned);
      const largePaths = await survey.hashRest(
        (path) => this.record.table.latest(path) !== undefined,
      );
      await survey.hashOnWorkers(largePaths, hash);
      await this.save();
      // Ignore errors. A file without a hash counts as changed if its timestamp changes, which is wasteful
      // but safe.
    })().catch(() => undefined);
  }

  /**
   * Checks the results against the state of the files after the calls.
   *
   * @param results - the results by position
   * @param options - `waits` is true to wait for the hashes of large files
   * @returns warnings about the results, or undefined if no call was sent
   */
  async end(
    results: ReadonlyMap<number, ResultInfo>,
    { waits }: { readonly waits: boolean },
  ): Promise<readonly string[] | undefined> {
    const { storedRun } = this.#run;
    // A detached run's coordinator checks even if it sent no call, since earlier coordinators may have run
    // them all.
    const hadCalls = this.#largeFileHashing !== undefined || this.#run.planned === undefined;
    if (!hadCalls || isOlderRun(storedRun.run)) return undefined;
    if (waits) await this.#largeFileHashing;
    const observations = await loadObservations(storedRun, this.#map.cwd);
    const files = await this.#recheckFiles(results, observations, undefined);
    const { survey, dependencies, fileState, ofMap, unrecorded } = files;
    const readPaths = new Set(
      [...observations.reads(), ...observations.namedReads()].map(([path]) => path),
    );
    // Skip hashing after Ctrl-C. The next plan hashes the files that are still unchanged.
    if (waits) await survey.hashRest((path) => readPaths.has(path));
    const outputs = [...dependencies.products].flatMap(([at, all]) => (results.has(at) ? all : []));
    for (const pattern of new Map(outputs.map((one) => [one.path, one])).values()) {
      const matchedFiles = filesOf(pattern) ?? [];
      if (matchedFiles[0] !== pattern.path)
        this.record.products.set(pattern.path, matchedFiles.length);
    }
    // Ignore write errors, since a full disk is reported when a result cannot be written.
    await mergeObservations(this.#run.owner, storedRun.paths, unrecorded).catch(() => undefined);
    await this.save().catch(() => undefined);
    const { sha256: version = "", doubt } = storedRun.run.code.at(-1) ?? {};
    const state = {
      revision: storedRun.run.revision ?? 0,
      accepted: storedRun.calls,
      hasNoFileTable: false,
    };
    const { warnings } = plan(
      { ...state, results: this.#keyByTaskId(results), files: fileState },
      {
        ...ofMap,
        missingProducts: new Map(),
        count: this.#map.inputs.isLazy ? 0 : this.#map.inputs.count,
        calls: this.#unchangedCalls,
        code: { version, change: undefined, doubt },
        update: false,
        acceptsNewCode: false,
        isReview: true,
        redo: new Set(),
      },
    );
    return [...this.#changedScriptWarnings(files), ...warnings];
  }

  /**
   * Warns about scripts that changed without pausing the calls. That happens if the program writes the
   * script, or if calls run in this process.
   */
  #changedScriptWarnings({ survey }: RunFiles): string[] {
    const { fn, isHere, cwd } = this.#map;
    const watchedScripts = new Map(isHere ? [] : this.record.watched?.scripts);
    return commandCodeFiles(fn).scripts.flatMap((path) => {
      if (watchedScripts.has(path)) return [];
      survey.hashOf(path);
      const before = this.record.table.latest(path);
      const now = survey.present.get(path);
      if (!before || !now || hasSameContent(before, now)) return [];
      return `${displayPath(path, cwd)} changed while calls ran: results may come from either version`;
    });
  }

  get #unchangedCalls(): MatchedCalls {
    const noChanges = {
      added: new Set<number>(),
      returned: new Map<number, number>(),
      dropped: [],
    };
    return { ...this.#run.storedRun.calls, ...noChanges, firstChanged: undefined };
  }

  #keyByTaskId(results: ReadonlyMap<number, ResultInfo>): Map<number, ResultInfo> {
    const { calls } = this.#run.storedRun;
    return new Map([...results].map(([at, result]) => [taskIdAt(calls, at), result]));
  }

  /**
   * Checks the run's files again.
   *
   * @param observations - the file accesses that calls recorded; undefined before the calls have run, when
   *   only the files named in their arguments matter
   */
  async #recheckFiles(
    results: ReadonlyMap<number, ResultInfo>,
    observations: Observations | undefined,
    planned: OwnedRun["planned"],
  ): Promise<RunFiles> {
    await this.#smallFileHashing;
    if (planned !== undefined) return planned.compared.files;
    const map = this.#map;
    const { storedRun } = this.#run;
    const code = this.#run.planned?.compared.codeFiles ?? commandCodeFiles(map.fn);
    return inspectFiles({
      map,
      storedRun,
      calls: this.#unchangedCalls,
      results: this.#keyByTaskId(results),
      record: this.record,
      observations: observations ?? new Observations(),
      code,
      activeUntilMs: Number.POSITIVE_INFINITY,
      hasUnwatchedCalls: observations !== undefined,
      hashOnWorkers: undefined,
    });
  }
}
