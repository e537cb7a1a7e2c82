// Manages the container (the HDF5 file with all results of a run) while a map runs. It is created soon after the
// start, so that results can be read early, and finished with the results that exist at the end. A session calls
// `begin`, `add` for each result, `finish` and `stop`.

import { join } from "node:path";
import { type Attributes, FileDraft, inspectFile, syncFolder } from "@acme/hdf5";
import {
  beginContainer,
  type ContainerContent,
  type ContainerFields,
  callsIn,
  EarlyCopy,
  EarlyFields,
  EarlyGroups,
  endContainer,
  fieldsIn,
  holdsNothing,
  isSafeView,
  type LinkReason,
  linkResults,
  OutputExistsError,
  runSeedOf,
  type WrittenResult,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { existsNow } from "@acme/runtime/files";
import type { CallUsages } from "../report/call-usages.js";
import { deletesPayload, type OwnedRun } from "./planning/open-run.js";
import type { MapOnDisk } from "./planning/plan-run.js";
import type { SessionArguments } from "./session-arguments.js";
import type { SessionRoom } from "./session-room.js";

/** What a container is made from, besides the run. */
interface ContainerSources {
  readonly attributes: Attributes;
  readonly usages: CallUsages;
  /** The results by position; it grows while calls run. */
  readonly done: ReadonlyMap<number, WrittenResult>;
  readonly inputs: SessionArguments;
  readonly room: SessionRoom;
}

export class SessionContainer {
  /** Why the container holds only links. Undefined if it holds the results or is not finished. */
  linkReason: LinkReason | undefined;
  /** The fields of object results that the finished container holds. */
  fields: ContainerFields | undefined;
  /** The files of the finished run's results that fell back to `.msgpack` or `.pickle`, unless they are empty. */
  fallbacks: readonly string[] = [];
  /** Whether this session created the run's first container. */
  wasCreatedHere = false;
  /** Whether the per-call files are deleted once the container holds all results. */
  readonly replacesFiles: boolean;
  readonly #run: OwnedRun;
  readonly #room: SessionRoom;
  readonly #done: ContainerSources["done"];
  readonly #arguments: SessionArguments;
  readonly #copy: EarlyCopy;
  #content: ContainerContent;
  #keptElementCount = 0;
  #firstTimer: NodeJS.Timeout | undefined;
  #firstWritten: Promise<void> | undefined;

  constructor(map: MapOnDisk, run: OwnedRun, contents: ContainerSources) {
    const { attributes, usages } = contents;
    const inputs = contents.inputs.known;
    const { paths, rules, calls } = run.storedRun;
    const { layout, kind = "files" } = rules;
    const count = Number.isFinite(map.inputs.count) ? map.inputs.count : 0;
    const isLinked = map.options.container === "linked";
    const outdated = idsWithStaleFiles(run);
    const content = {
      paths,
      layout,
      kind,
      count,
      calls,
      runSeedAt: (at: number) => runSeedOf(run.storedRun.run, run.kept.get(at)),
      outdated,
      usages,
      attributes,
      inputs,
      isLinked,
      guard: run.owner.refuseUnlessHeld,
    };
    const hasGroups =
      kind !== "serialized" && layout === null && count <= storageLimits.componentsHeld;
    const draft = new FileDraft();
    const early = inputs && hasGroups && !isLinked ? new EarlyGroups(content, draft) : undefined;
    const earlyFields = new EarlyFields(paths.payload, { copiesLarge: !isLinked });
    this.#content = { ...content, early, earlyFields };
    this.#run = run;
    this.#room = contents.room;
    this.#done = contents.done;
    this.#arguments = contents.inputs;
    this.replacesFiles = deletesPayload(map, run.storedRun.run);
    this.#copy = new EarlyCopy(content, draft, this.replacesFiles);
    this.#room.earlyCopy = this.#copy;
  }

  /** The container's path. Undefined for `"serialized"` output, which has no container. */
  get path(): string | undefined {
    return this.#content.kind === "serialized" ? undefined : this.#content.paths.container;
  }

  get isPacked(): boolean {
    return this.#content.kind === "packed";
  }

  /** The file in which users find a result. */
  pathOf({ file, shapes }: WrittenResult): string {
    const { container, payload } = this.#content.paths;
    const isCopied = this.replacesFiles || this.#run.isContainerComplete;
    return this.isPacked || (isCopied && shapes !== undefined) ? container : join(payload, file);
  }

  /** The result of each call, by position. */
  get results(): (WrittenResult | undefined)[] {
    return Array.from({ length: this.#content.count }, (_, i) => this.#done.get(i));
  }

  /**
   * @param startRecorded - resolves when the session's records are on disk, which must happen before the
   *   container changes
   * @throws OutputExistsError
   */
  async begin(startRecorded: Promise<unknown>): Promise<void> {
    await startRecorded;
    if (this.#content.kind !== "files" || this.#run.isContainerComplete) return;
    // The old container may show results that the plan has outdated, so it is replaced at once.
    if (!this.#run.isNew) {
      const content = this.#currentContent(this.#content.count || callsIn(this.#done));
      return this.#room.write(() => linkResults(content));
    }
    const { container } = this.#content.paths;
    if (existsNow(container)) throw new OutputExistsError(container);
    const { firstContainerMs, firstContainerMsPerLink, linksAhead } = storageLimits;
    const links = Math.min(this.#content.count, linksAhead);
    this.#firstTimer = setTimeout(
      () => {
        this.#firstWritten = this.#writeFirst();
      },
      firstContainerMs + links * firstContainerMsPerLink,
    ).unref();
  }

  async #writeFirst(): Promise<void> {
    try {
      await beginContainer(this.#content);
      this.wasCreatedHere = true;
    } catch {
      // The calls do not need it, and `finish` reports a problem that lasts.
    }
  }

  async #forgoFirst(): Promise<void> {
    clearTimeout(this.#firstTimer);
    await this.#firstWritten;
  }

  /** Returns the content with the current results, the call count, and any lazy inputs read so far. */
  #currentContent(count: number): ContainerContent {
    const attributes = { ...this.#content.attributes, n_inputs: BigInt(count) };
    const inputs = this.#arguments.columns(count);
    const results = Array.from({ length: count }, (_, i) => this.#done.get(i));
    return { ...this.#content, count, attributes, inputs, results };
  }

  /**
   * Adds a result, and returns the version to keep in memory. Its inline values are kept only if they are
   * still needed and within the limit.
   *
   * @param callMs - how long the call took
   */
  add(index: number, written: WrittenResult, callMs: number | undefined): WrittenResult {
    const { small, content } = written;
    const withoutValues = { ...written, small: undefined, content: undefined };
    // A second result of one call makes the copy stale.
    if (this.#done.has(index)) void this.#copy.drop();
    this.#copy.add(index, withoutValues, callMs);
    this.#content.earlyFields?.add(index, withoutValues, content);
    if (small === undefined) return withoutValues;
    if (this.#content.early?.add(index, written) === true) return withoutValues;
    for (const { values } of small.arrays) this.#keptElementCount += values.length;
    return this.#keptElementCount <= storageLimits.elementsKept ? written : withoutValues;
  }

  /**
   * Finishes the container. Returns true if it holds all results, so that the per-call files are not needed.
   *
   * @param lateAttributes - attributes that were not known when the session began
   */
  async finish(
    count: number,
    lateAttributes: Attributes,
    { hasLateResults }: { readonly hasLateResults: boolean },
  ): Promise<boolean> {
    await this.#forgoFirst();
    this.#content = {
      ...this.#content,
      attributes: { ...this.#content.attributes, ...lateAttributes },
    };
    const { isContainerComplete, isSettled, kept } = this.#run;
    const { early, results, ...content } = this.#currentContent(count);
    const { paths } = content;
    this.#content = content;
    // Return true for a container that was already complete too, since an earlier session may have been
    // stopped while deleting the per-call files.
    let isWhole = isContainerComplete && this.#done.size === kept.size;
    if (!isContainerComplete && !isSettled) {
      // Workers sync the names of the results that they report, but not of those that were moved or found later.
      const { isNew, storedRun } = this.#run;
      if (!isNew || !storedRun.run.fsync || hasLateResults) await syncFolder(paths.payload);
      if (content.kind !== "serialized") {
        const options = { holds: this.replacesFiles, withRoom: this.#room.write };
        const prepared = await this.#takePrepared(early);
        const endResult = await endContainer({ ...content, results, ...prepared }, options);
        isWhole = endResult.isWhole;
        this.linkReason = endResult.linkedBecause;
      }
    }
    this.fallbacks = this.#findFallbacks(await holdsNothing());
    if (this.fallbacks.length > 0) this.fields = fieldsIn(await inspectFile(paths.container, []));
    return isWhole;
  }

  /** Returns what was encoded and copied while the calls ran. A dropped copy takes their common draft with it. */
  async #takePrepared(early: EarlyGroups | undefined) {
    this.#room.earlyCopy = undefined;
    if (!(await this.#copy.settle())) return {};
    return { early, copied: this.#copy.hasBegun ? this.#copy : undefined };
  }

  /** Deletes what `finish` has not made use of. Call this however the session ends. */
  async stop(): Promise<void> {
    await this.#forgoFirst();
    await this.#copy.drop();
  }

  #findFallbacks(isEmpty: (result: WrittenResult) => boolean): readonly string[] {
    const defaultExtension = this.#content.kind === "serialized" ? ".msgpack" : ".h5";
    return this.results.flatMap((result) => {
      if (result === undefined || isEmpty(result)) return [];
      return result.file.endsWith(defaultExtension) ? (result.apart ?? []) : [result.file];
    });
  }

  /** Whether the container is linked and lacks the stacked `result_0` that `resultShape` requested. */
  get lacksStackedView(): boolean {
    const { isLinked, layout, count } = this.#content;
    return isLinked === true && layout !== null && !isSafeView(count, this.results);
  }

  /** The rows and columns of a list-of-lists result that may have been meant as a matrix. */
  get rows(): readonly [number, number] | undefined {
    const shapes = this.results.find((result) => result?.isRows)?.shapes;
    return shapes && [shapes.length, shapes[0]?.[0] as number];
  }
}

/** Returns the numbers of the calls whose payload file may be stale. The container must not link to those files. */
function idsWithStaleFiles({ storedRun, state, calls }: OwnedRun): Set<number> {
  const ids = new Set(
    storedRun.calls.pending?.filter((id) => state.payload.fileOf(id) !== undefined),
  );
  for (const { id, newest } of calls) if (newest && newest.place !== "payload") ids.add(id);
  return ids;
}
