// A run records the files that its results depend on. `SessionFiles` maintains that record during one session (a
// start or resume). `create` adds what the plan has found, and hashes small files while the cluster starts. `rules`
// tells workers what to observe, and `begin` starts hashing large files. After the calls, `end` warns about files
// that changed while they ran.

import { VariableLostError, type WatchRules } from "@acme/calls";
import type { MapSettings } from "@acme/changes";
import {
  displayPath,
  type FileStamp,
  firstOf,
  hasHash,
  hasSameContent,
  isFileDependency,
  type MatchedCalls,
  machineId,
  type Observations,
  type ObservedLine,
  plan,
  type ResultInfo,
  readSource,
  reasonTexts,
  rerunLimits,
  type Source,
  snapshotOf,
  taskIdAt,
} from "@acme/changes";
import type { Client } from "@acme/futures";
import { FileRecord, isOlderRun, mergeObservations, storedSource, storeSources } from "@acme/runs";
import { recordLimits } from "@acme/runs/limits";
import { commandSpec } from "../command/command.js";
import { acmeFileTest } from "../dependencies/acme-files.js";
import { commandCodeFiles, withFormerScripts } from "../dependencies/code-files.js";
import { isParsedFile, MapConfigs } from "../dependencies/configs.js";
import { ignoreMatcher } from "../dependencies/ignore.js";
import { listNearMap } from "../dependencies/nearby-files.js";
import { expectedGap, isObservationOn, runsOnDask } from "../dependencies/observation.js";
import { runsStoredModules } from "../dependencies/python-files.js";
import { type ProgramState, programState } from "../options/program-state.js";
import { changedResults, makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { withStoredInputs } from "../rerun/config-arguments.js";
import { hashLocally, hashOnWorkers } from "../rerun/hash-files.js";
import { spellChoices } from "../rerun/refusal.js";
import { inspectFiles, type RunFiles } from "../rerun/run-files.js";
import { indexOutputs } from "../status/run-index.js";
import { StageWarnings } from "../status/stages/stage-warnings.js";
import type { OwnedRun } from "./planning/open-run.js";
import type { MapOnDisk } from "./planning/plan-run.js";
import { recordListings, recordPlan, textsToKeep } from "./planning/record-plan.js";
import { watchRules } from "./watch-rules.js";

const storedSources = ({ paths }: OwnedRun["storedRun"], { watched }: FileRecord): Source[] =>
  (watched?.sources ?? []).map(([path, sha256]) => storedSource(paths, path, sha256));

/**
 * Throws if a command uses an environment variable whose value was lost. A command's variables are known from its
 * text. A function's are not, so its calls fail when they read such a variable.
 */
function assertNoLostVariable({ fn, program }: MapOnDisk, { entries }: MapSettings): void {
  // A batch script checks what it has inherited itself.
  if (commandSpec(fn)?.script) return;
  const lost = entries.find(([kind, name]) => kind === "variable" && program?.lost.includes(name));
  if (lost !== undefined) throw new VariableLostError(lost[1]);
}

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

  /** What is known of the run's files: from the plan, and then from the end of the calls. */
  #latestFiles: RunFiles | undefined;
  readonly #stageWarnings = new StageWarnings();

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
    const { files, plan: planned } = run.planned?.compared ?? {};
    this.#latestFiles = files;
    // Without calls, no later step hashes what an interrupted session or a migration has left.
    const isLeft = (path: string) =>
      planned?.pending.length === 0 && !hasHash(files?.survey.present.get(path) as FileStamp);
    const accepted = new Set(
      record.acceptances.flatMap(({ states }) => states.map(([, path]) => path)),
    );
    const needsHash = (path: string) =>
      record.table.latest(path) !== undefined || accepted.has(path) || isLeft(path);
    this.#smallFileHashing = files?.survey.hashRest(needsHash) ?? Promise.resolve([]);
  }

  /** Nothing is written before {@link save}. @throws NoRunError if a coordinator lacks a stored module */
  static async create(map: MapOnDisk, run: OwnedRun): Promise<SessionFiles> {
    const { storedRun, planned } = run;
    if (planned === undefined) {
      const record = await FileRecord.read(storedRun, map.cwd);
      return new SessionFiles(map, run, record, storedSources(storedRun, record));
    }
    const {
      record,
      files,
      codeFiles,
      plan: { pending, staleOutputs },
      lookedMs,
    } = planned.compared;
    if (pending.length > 0) assertNoLostVariable(map, files.settings);
    recordPlan(map, planned.compared, storedRun.run.revision ?? 0);
    const modules = new Set([...codeFiles.modules, ...files.evidence.observations.modulePaths()]);
    const sources = [
      ...(runsStoredModules(map)
        ? storedSources(storedRun, record).filter((one) => !isParsedFile(one.path))
        : [...modules].flatMap((path) => readSource(path) ?? [])),
      ...planned.compared.configs.sources.filter((one) => isParsedFile(one.path)),
    ];
    const programScripts =
      commandSpec(map.fn) === undefined ? [] : [...codeFiles.scripts, ...(codeFiles.helpers ?? [])];
    const isOutput = (path: string) =>
      codeFiles.helpers?.includes(path) && files.evidence.observations.outputs.has(path);
    const scripts = programScripts.filter(
      (path) => !codeFiles.rewritten?.includes(path) && !isOutput(path),
    );
    for (const path of scripts) files.survey.hashOf(path);
    const hasCalls = pending.length > 0 || map.inputs.isLazy;
    // Compile the library here, because the nodes may have no compiler.
    const gap = hasCalls ? expectedGap(map) : undefined;
    record.watched = {
      observedSinceMs: record.watched?.observedSinceMs,
      ...(!isObservationOn(map.options) && { isObservingOff: true }),
      ...(hasCalls && { expectsGaps: gap !== undefined || files.evidence.observations.hasGaps() }),
      lookedMs: hasCalls ? lookedMs : (record.watched?.lookedMs ?? lookedMs),
      machine: machineId(),
      searchPath: files.settings.searchPath,
      staleOutputs,
      shared: files.named.sharedFiles,
      scripts: scripts.map((path) => [path, files.survey.present.get(path) as FileStamp]),
      sources: runsOnDask(map) ? [] : sources.map(({ path, sha256 }) => [path, sha256]),
    };
    return new SessionFiles(map, run, record, sources);
  }

  /** The module texts to store with the plan, and those of earlier plans that stay. */
  get texts(): { sources: readonly Source[]; earlierTexts: ReadonlySet<string> } {
    const { compared } = this.#run.planned ?? {};
    const others = [compared?.codeFiles.mainSource ?? [], compared?.configs.sources ?? []].flat();
    const earlierTexts = compared ? textsToKeep(compared) : new Set<string>();
    return { sources: [...new Set([...this.sources, ...others])], earlierTexts };
  }

  get program(): ProgramState {
    return this.#map.program ?? programState();
  }

  /** The rules for observing calls on workers. Undefined on Dask's workers, and if nothing is watched. */
  get rules(): WatchRules | undefined {
    const { watched } = this.record;
    if (watched === undefined || runsOnDask(this.#map)) return undefined;
    return watchRules(this.#map, this.#run, watched, this.program);
  }

  /** The observations that the owner records, in addition to the workers', when it accepts the plan. */
  get ownerObservations(): ObservedLine[] {
    const { planned, storedRun } = this.#run;
    const { files, plan } = planned?.compared ?? {};
    // Dask's workers do not record the start of a call, so mark all outdated calls as started now.
    const unwatched = runsOnDask(this.#map) ? [...(plan?.outdated.values() ?? [])] : [];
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
   * Saves the record, and starts hashing the large files on workers, or in this process if there is no client.
   * Call this just before sending calls.
   */
  async begin(client: Client | undefined): Promise<void> {
    const { planned, kept } = this.#run;
    const { expectsGaps, startedMs } = this.record.watched ?? {};
    // A coordinator that takes over goes on with what its predecessor has recorded.
    const isFirstStart = expectsGaps !== undefined && startedMs === undefined;
    let files = planned?.compared.files;
    if (isFirstStart && files === undefined && commandSpec(this.#map.fn)?.script) {
      files = await this.#inspect(kept, false);
      recordListings(this.record, files, this.#run.storedRun.run.revision ?? 0);
    }
    if (isFirstStart) this.#beginSnapshot(expectsGaps);
    await this.save();
    const hash = client === undefined ? hashLocally : hashOnWorkers(client);
    this.#largeFileHashing = (async () => {
      const { survey } = files ?? (await this.#inspect(kept, false));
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
   * Takes the snapshot for calls that may not be fully observed. That is left until now, because an earlier job
   * of a pipeline may have written their inputs since the plan.
   */
  #beginSnapshot(expectsGaps: boolean): void {
    const { record } = this;
    const { run, paths } = this.#run.storedRun;
    const { fn, cwd } = this.#map;
    const current = record.revisions.get(run.revision ?? 0);
    if (record.watched === undefined || !current) return;
    record.watched = { ...record.watched, startedMs: Date.now() };
    if (!expectsGaps && commandSpec(fn) === undefined) return;
    const listing = listNearMap(this.#map, this.#codeFiles, {
      paths,
      isIgnored: ignoreMatcher(run.ignore, cwd),
      isAcmes: acmeFileTest(this.#map, paths, this.#codeFiles),
      timeLimitMs: expectsGaps ? undefined : rerunLimits.spareSnapshotMs,
    });
    if (listing === undefined && !expectsGaps) return;
    record.revisions.set(current.revision, {
      ...current,
      snapshot: { ...snapshotOf(listing), isOpen: true },
    });
  }

  /**
   * Checks the results against the state of the files after the calls.
   *
   * @param results - the results by position
   * @param options - `waits` is true to wait for the hashes of large files
   * @returns warnings about the results, and the positions of the damaged ones; undefined if no call was sent
   */
  async end(
    results: ReadonlyMap<number, ResultInfo>,
    { waits }: { readonly waits: boolean },
  ): Promise<{ warnings: readonly string[]; damaged: readonly number[] } | undefined> {
    const { storedRun, planned, owner } = this.#run;
    // A detached run's coordinator checks even if it sent no call, since earlier coordinators may have run
    // them all.
    const hadCalls = this.#largeFileHashing !== undefined || planned === undefined;
    if (!hadCalls || isOlderRun(storedRun.run)) return undefined;
    if (waits) await this.#largeFileHashing;
    const files = await this.#inspect(results, true);
    const { evidence, unrecorded } = files;
    this.#latestFiles = files;
    // Skip hashing after Ctrl-C. The next plan hashes the files that are still unchanged.
    if (waits) await this.#hashObserved(files);
    // Ignore write errors, since a full disk is reported when a result cannot be written.
    await mergeObservations(owner, storedRun.paths, unrecorded, recordLimits.unmergedFiles).catch(
      () => undefined,
    );
    await this.save().catch(() => undefined);
    await this.#storeFoundModules(evidence.observations).catch(() => undefined);
    const { blocking, blockingCode, doubtful } = this.#review(results, files);
    const { update, redoDoubtful } = spellChoices(this.#map);
    const nameCalls = makeCallsFormatter(
      scriptArrayIndices(this.#map),
      storedRun.calls,
      this.#map.options.advice,
    );
    const warn = (state: string, reasons: typeof doubtful, option: string) =>
      reasons.size === 0
        ? []
        : [
            `${changedResults} ${state} (${firstOf(reasonTexts(reasons, nameCalls), "; ")}): ` +
              `${option} computes them again`,
          ];
    const damaged = [...results].flatMap(([at, { revision }]) =>
      evidence.observations.isDamaged(taskIdAt(storedRun.calls, at), revision) ? at : [],
    );
    const warnings = [
      ...this.#changedScriptWarnings(files),
      ...warn("outdated", new Map([...blockingCode, ...blocking]), update),
      ...warn("doubtful", doubtful, redoDoubtful),
    ];
    return { warnings, damaged };
  }

  /** Returns the warnings about outdated earlier stages that this session has not given yet. */
  stageWarnings(): Promise<string[]> {
    return this.#stageWarnings.next(this.#run.storedRun, this.#latestFiles);
  }

  /** Notes in the list of runs where the calls have written. Not awaited, since the home folder may be slow. */
  indexOutputs(): void {
    const { observations } = this.#latestFiles?.evidence ?? {};
    if (observations) void indexOutputs(this.#run.storedRun, observations);
  }

  /** Returns the numbers of the results whose dependencies are no longer as they were. */
  async changedCalls(results: ReadonlyMap<number, ResultInfo>): Promise<Set<number>> {
    const { blocking, doubtful } = this.#review(results, await this.#inspect(results, false));
    return new Set([...blocking.values(), ...doubtful.values()].flat());
  }

  /** Plans the run again without applying the plan, to learn which results are now outdated or doubtful. */
  #review(results: ReadonlyMap<number, ResultInfo>, { evidence, ofMap }: RunFiles) {
    const { storedRun } = this.#run;
    const { revision = 0, code } = storedRun.run;
    return plan(
      {
        revision,
        accepted: storedRun.calls,
        hasNoFileTable: false,
        replaced: new Map(),
        results: this.#keyByTaskId(results),
        evidence,
      },
      {
        ...ofMap,
        ...{
          update: false,
          acceptsNewCode: false,
          accepts: "nothing",
          redoesDoubtful: false,
          isReview: true,
        },
        missingProducts: new Map(),
        count: this.#map.inputs.isLazy ? undefined : this.#map.inputs.count,
        calls: this.#unchangedCalls,
        code: { version: code.at(-1)?.sha256 ?? "", change: undefined },
        gap: undefined,
        redo: new Set(),
      },
    );
  }

  /** Hashes what the calls have read, and with the rest of the budget what they have written. */
  async #hashObserved({ survey, evidence: { observations } }: RunFiles): Promise<void> {
    const { opened, outputs } = observations;
    await survey.hashRest((path) => opened.has(path));
    await survey.hashRest((path) => outputs.has(path) || !this.record.table.latest(path));
    await survey.hashInSpareTime((path) => opened.has(path) || outputs.has(path));
    const startMs = this.record.watched?.lookedMs ?? Infinity;
    for (const entry of observations.entries())
      if (isFileDependency(entry)) survey.hashEarlier(entry[1], entry[2], startMs);
    for (const [path, { stamp }] of outputs) if (stamp) survey.hashEarlier(path, stamp, startMs);
  }

  /** Stores the modules that only calls have found, so that a later edit can be compared with them. */
  #storeFoundModules(observations: Observations): Promise<void> {
    const { run, paths } = this.#run.storedRun;
    const stored = new Set(this.record.watched?.sources.map(([, sha256]) => sha256));
    const found = observations.modulesOf(run.revision ?? 0).filter(([, one]) => !stored.has(one));
    return storeSources(
      paths,
      found.flatMap(([path]) => readSource(path) ?? []),
    );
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

  #keyByTaskId(results: ReadonlyMap<number, ResultInfo>): ReadonlyMap<number, ResultInfo> {
    const { calls } = this.#run.storedRun;
    // Until an update moves calls, their numbers are their positions.
    if (calls.ids === undefined) return results;
    return new Map([...results].map(([at, result]) => [taskIdAt(calls, at), result]));
  }

  get #codeFiles() {
    return (
      this.#run.planned?.compared.codeFiles ??
      withFormerScripts(commandCodeFiles(this.#map.fn), this.record)
    );
  }

  /** @param results - by position */
  async #inspect(
    results: ReadonlyMap<number, ResultInfo>,
    hasEndedCalls: boolean,
  ): Promise<RunFiles> {
    await this.#smallFileHashing;
    const { storedRun, kept } = this.#run;
    return inspectFiles({
      map: this.#map,
      withArguments: kept.size > 0 ? await withStoredInputs(this.#map, storedRun) : undefined,
      storedRun,
      calls: this.#unchangedCalls,
      results: this.#keyByTaskId(results),
      record: this.record,
      code: this.#codeFiles,
      configs: new MapConfigs(this.#map, storedRun, this.#codeFiles, this.record),
      activeUntilMs: Number.POSITIVE_INFINITY,
      hasEndedCalls,
      hashOnWorkers: undefined,
    });
  }
}
