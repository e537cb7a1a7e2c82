// Keeps the record of a run's files right during one session: enters the versions of its plan, has them
// hashed while the cluster starts, tells workers what to watch, and at the end finds what has changed
// meanwhile. Which results are valid is decided by plans.

import { join } from "node:path";
import { filesOf, hashFile, readDeclared, type WatchRules } from "@acme/calls";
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
  type ResultFacts,
  readSource,
  type Source,
  storedSource,
  taskIdAt,
} from "@acme/runs";
import type { Client } from "../../client.js";
import { commandSpec } from "../../command/command.js";
import { pythonFacts } from "../../python/python-function.js";
import { shownPath } from "../rerun/call-files.js";
import { commandFilesOf } from "../rerun/code-files.js";
import { runsStoredModules } from "../rerun/python-files.js";
import { lookAtFiles, observationsOf, type RunFiles } from "../rerun/run-files.js";
import type { OwnedRun } from "./open-run.js";
import type { MapOnDisk } from "./plan-run.js";

/** One after the other, in this process. */
export const hashHere: HashFiles = async (paths) => {
  const stamps = [];
  for (const path of paths) stamps.push(await hashFile(path));
  return stamps;
};

export const hashOnWorkers =
  (client: Client): HashFiles =>
  async (paths) => {
    // Never by content of the arguments: the same path has another hash the next time.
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
  /** The user's modules as the calls run them. */
  readonly sources: readonly Source[];
  readonly #map: MapOnDisk;
  readonly #run: OwnedRun;
  /** Small files are hashed while the cluster starts. Gives the others. */
  readonly #hashedSmall: Promise<readonly string[]>;
  /** Undefined: no call has been sent. */
  #hashing: Promise<void> | undefined;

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
    const counts = (path: string) => record.table.latest(path) !== undefined;
    this.#hashedSmall = survey?.hashRest(counts) ?? Promise.resolve([]);
  }

  /** Nothing is written before {@link save}. @throws NoRunError if a coordinator lacks a stored module */
  static async of(map: MapOnDisk, run: OwnedRun): Promise<SessionFiles> {
    const { storedRun, planned } = run;
    if (planned === undefined) {
      const record = await FileRecord.read(storedRun, map.cwd);
      return new SessionFiles(map, run, record, storedSources(storedRun, record));
    }
    const { record, files, codeFiles, plan, lookedMs } = planned.compared;
    const { survey, dependencies, facts } = files;
    const enter = (path: string) =>
      record.table.accept(
        path,
        survey.present.get(path) as FileVersion,
        storedRun.run.revision ?? 0,
      );
    for (const path of plan.newVersions) enter(path);
    for (const path of codeFiles.scripts) {
      const latest = record.table.latest(path);
      const now = survey.present.get(path);
      if (now !== undefined && !(latest && hasSameContent(latest, now))) enter(path);
    }
    const modules = new Set([...codeFiles.modules, ...facts.observations.modulePaths()]);
    const sources = runsStoredModules(map)
      ? storedSources(storedRun, record)
      : [...modules].flatMap((path) => readSource(path) ?? []);
    const isOnDask = pythonFacts(map.fn) !== undefined && typeof map.options.python !== "string";
    const ofProgram = commandSpec(map.fn) === undefined ? [] : codeFiles.scripts;
    const scripts = ofProgram.filter((path) => !codeFiles.rewritten?.includes(path));
    const hasCalls = plan.pending.length > 0 || map.inputs.isLazy;
    record.watched = isOnDask
      ? undefined
      : {
          ...dependencies.perCall,
          lookedMs: hasCalls ? lookedMs : (record.watched?.lookedMs ?? lookedMs),
          scripts: scripts.map((path) => [path, survey.present.get(path) as FileStamp]),
          sources: sources.map(({ path, sha256 }) => [path, sha256]),
        };
    return new SessionFiles(map, run, record, sources);
  }

  /** Undefined where calls are not watched: on Dask's workers, and in a run that an earlier version detached. */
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
      cwd,
      lookedMs: watched.lookedMs,
      shared: watched.shared,
      folders: new Set(watched.folders),
      sources: new Map(watched.sources),
      command: commandSpec(fn),
      needs: readDeclared(options)?.needs ?? [],
    };
  }

  /** What the owner adds to the lines of workers when it accepts the plan. */
  get ownLines(): ObservedLine[] {
    const { planned, storedRun } = this.#run;
    const { files, plan } = planned?.compared ?? {};
    // Nobody will say which of these have started.
    const unwatched = this.record.watched === undefined ? [...(plan?.outdated.values() ?? [])] : [];
    const revision = storedRun.run.revision ?? 0;
    const started = unwatched.flat().map((i) => ({ state: "started", i, revision }) as const);
    return [...(files?.unrecorded ?? []), ...started];
  }

  /** Writes the record, with the hashes of all small files. */
  async save(): Promise<void> {
    const { run, paths } = this.#run.storedRun;
    await this.#hashedSmall;
    if (!isOlderRun(run) && this.#run.owner.check() === "held") await this.record.save(paths.files);
  }

  /** Calls are about to be sent. @param client - undefined: they are made in this process */
  begin(client: Client | undefined): void {
    const hash = client === undefined ? hashHere : hashOnWorkers(client);
    this.#hashing = (async () => {
      const { survey } = await this.#lookAgain(this.#run.kept, undefined, this.#run.planned);
      const large = await survey.hashRest((path) => this.record.table.latest(path) !== undefined);
      await survey.hashOnWorkers(large, hash);
      await this.save();
      // Without a hash, a file whose time changes counts as changed: safe, if wasteful.
    })().catch(() => undefined);
  }

  /**
   * Compares the results with the files as they are at the end of the calls.
   *
   * @param results - by position
   * @param options - `waits`: for the hashes of large files
   * @returns what makes results doubtful; undefined if no call was sent
   */
  async end(
    results: ReadonlyMap<number, ResultFacts>,
    { waits }: { readonly waits: boolean },
  ): Promise<readonly string[] | undefined> {
    const { storedRun } = this.#run;
    // A coordinator may find that its predecessors have made all calls.
    const hadCalls = this.#hashing !== undefined || this.#run.planned === undefined;
    if (!hadCalls || isOlderRun(storedRun.run)) return undefined;
    if (waits) await this.#hashing;
    const observations = await observationsOf(storedRun, this.#map.cwd);
    const files = await this.#lookAgain(results, observations, undefined);
    const { survey, dependencies, facts, ofMap, unrecorded } = files;
    const read = new Set(
      [...observations.reads(), ...observations.namedReads()].map(([path]) => path),
    );
    // After Ctrl-C the next plan does it, for the files that are still the same.
    if (waits) await survey.hashRest((path) => read.has(path));
    const made = [...dependencies.products].flatMap(([at, all]) => (results.has(at) ? all : []));
    for (const pattern of new Map(made.map((one) => [one.path, one])).values()) {
      const found = filesOf(pattern) ?? [];
      if (found[0] !== pattern.path) this.record.products.set(pattern.path, found.length);
    }
    // A full disk is reported by the results that do not fit.
    await mergeObservations(storedRun.paths, unrecorded).catch(() => undefined);
    await this.save().catch(() => undefined);
    const { sha256: version = "", doubt } = storedRun.run.code.at(-1) ?? {};
    const state = {
      revision: storedRun.run.revision ?? 0,
      accepted: storedRun.calls,
      hasNoFileTable: false,
    };
    const { warnings } = plan(
      { ...state, results: this.#byId(results), files: facts },
      {
        ...ofMap,
        missingProducts: new Map(),
        count: this.#map.inputs.isLazy ? 0 : this.#map.inputs.count,
        calls: this.#sameCalls,
        code: { version, change: undefined, doubt },
        update: false,
        acceptsNewCode: false,
        isReview: true,
        redo: new Set(),
      },
    );
    return [...this.#mixedScripts(files), ...warnings];
  }

  /** Calls do not wait for a script that the program writes, nor in this process. */
  #mixedScripts({ survey }: RunFiles): string[] {
    const { fn, isHere, cwd } = this.#map;
    const waitedFor = new Map(isHere ? [] : this.record.watched?.scripts);
    return commandFilesOf(fn).scripts.flatMap((path) => {
      if (waitedFor.has(path)) return [];
      survey.hashOf(path);
      const before = this.record.table.latest(path);
      const now = survey.present.get(path);
      if (!before || !now || hasSameContent(before, now)) return [];
      return `${shownPath(path, cwd)} changed while calls ran: results may come from either version`;
    });
  }

  get #sameCalls(): MatchedCalls {
    const none = { added: new Set<number>(), returned: new Map<number, number>(), dropped: [] };
    return { ...this.#run.storedRun.calls, ...none, firstChanged: undefined };
  }

  #byId(results: ReadonlyMap<number, ResultFacts>): Map<number, ResultFacts> {
    const { calls } = this.#run.storedRun;
    return new Map([...results].map(([at, result]) => [taskIdAt(calls, at), result]));
  }

  /** @param observations - undefined before the calls, when only the files that they name matter */
  async #lookAgain(
    results: ReadonlyMap<number, ResultFacts>,
    observations: Observations | undefined,
    planned: OwnedRun["planned"],
  ): Promise<RunFiles> {
    await this.#hashedSmall;
    if (planned !== undefined) return planned.compared.files;
    const map = this.#map;
    const { storedRun } = this.#run;
    const code = this.#run.planned?.compared.codeFiles ?? commandFilesOf(map.fn);
    return lookAtFiles({
      map,
      storedRun,
      calls: this.#sameCalls,
      results: this.#byId(results),
      record: this.record,
      observations: observations ?? new Observations(),
      code,
      activeUntilMs: Number.POSITIVE_INFINITY,
      hasUnwatchedCalls: observations !== undefined,
      hashElsewhere: undefined,
    });
  }
}
