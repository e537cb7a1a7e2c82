// The container of a run while this process computes it: begun so that results can be looked at early, and
// finished from the results that there are in the end. Knows nothing of the journal or of failures.

import { type Attributes, inspectFile, syncFolder } from "@acme/hdf5";
import {
  beginContainer,
  type ContainerContent,
  type ContainerFields,
  callsIn,
  EarlyFields,
  EarlyGroups,
  endContainer,
  fieldsIn,
  holdsNothing,
  isSafeView,
  type LinkReason,
  linkResults,
  type TakenArguments,
  takenColumns,
  type WrittenResult,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import type { CallUsages } from "../report/call-usages.js";
import { cleansUp, type OwnedRun } from "./open-run.js";
import type { MapOnDisk } from "./plan-run.js";

/** What a container is made from, besides the run. */
interface Contents {
  readonly attributes: Attributes;
  readonly usages: CallUsages;
  /** The results by position; it grows while calls run. */
  readonly done: ReadonlyMap<number, WrittenResult>;
  /** Of inputs that come only when they are read. */
  readonly taken: TakenArguments | undefined;
  readonly inputs: ContainerContent["inputs"];
}

export class SessionContainer {
  /** Why it has only links to the results; undefined if it has them, or is not finished. */
  linkedBecause: LinkReason | undefined;
  /** What it has, once finished, of the objects that calls returned. */
  fields: ContainerFields | undefined;
  /** It is the first container of its run. */
  isBegunHere = false;
  /** The files of the calls go once it has everything. */
  readonly replacesFiles: boolean;
  readonly #run: OwnedRun;
  readonly #done: Contents["done"];
  readonly #taken: Contents["taken"];
  #content: ContainerContent;
  #elementsKept = 0;
  #holdsNothing: (result: WrittenResult) => boolean = () => false;

  constructor(map: MapOnDisk, run: OwnedRun, contents: Contents) {
    const { attributes, usages, inputs } = contents;
    const { paths, rules, calls } = run.storedRun;
    const { layout, kind = "files" } = rules;
    const count = Number.isFinite(map.inputs.count) ? map.inputs.count : 0;
    const isLinked = map.options.container === "linked";
    const outdated = idsWithOtherFiles(run);
    const content = {
      paths,
      layout,
      kind,
      count,
      calls,
      outdated,
      usages,
      attributes,
      inputs,
      isLinked,
    };
    const hasGroups =
      kind !== "serialized" && layout === null && count <= storageLimits.componentsHeld;
    const early = inputs && hasGroups && !isLinked ? new EarlyGroups(content) : undefined;
    const earlyFields = new EarlyFields(paths.payload, { copiesLarge: !isLinked });
    this.#content = { ...content, early, earlyFields };
    this.#run = run;
    this.#done = contents.done;
    this.#taken = contents.taken;
    this.replacesFiles = cleansUp(map, run.storedRun.run);
  }

  /** Undefined where there is none: with `"serialized"`. */
  get path(): string | undefined {
    return this.#content.kind === "serialized" ? undefined : this.#content.paths.container;
  }

  get isPacked(): boolean {
    return this.#content.kind === "packed";
  }

  /** Of each call, by its position. */
  get results(): (WrittenResult | undefined)[] {
    return Array.from({ length: this.#content.count }, (_, i) => this.#done.get(i));
  }

  /** @param recorded - the records of the session, which must be on disk before the container changes */
  async begin(recorded: Promise<unknown>): Promise<void> {
    if (this.#content.kind !== "files" || this.#run.isInside) return;
    if (!this.#run.isNew) {
      await recorded;
      return linkResults(this.#contentOf(this.#content.count || callsIn(this.#done)));
    }
    await beginContainer(this.#content, recorded);
    this.isBegunHere = true;
  }

  /** With the results that there are now; of inputs that come as they are read, also their number. */
  #contentOf(count: number): ContainerContent {
    const attributes = { ...this.#content.attributes, n_inputs: BigInt(count) };
    const inputs = this.#taken ? takenColumns(this.#taken.taken, count) : this.#content.inputs;
    const results = Array.from({ length: count }, (_, i) => this.#done.get(i));
    return { ...this.#content, count, attributes, inputs, results };
  }

  /** @returns the result as it is to be remembered: with its small values only while they are of use and fit */
  add(index: number, written: WrittenResult): WrittenResult {
    const { small, content, ...withoutValues } = written;
    this.#content.earlyFields?.add(index, withoutValues, content);
    if (small === undefined) return withoutValues;
    if (this.#content.early?.add(index, written) === true) return withoutValues;
    for (const { values } of small.arrays) this.#elementsKept += values.length;
    return this.#elementsKept <= storageLimits.elementsKept ? written : withoutValues;
  }

  /** @returns whether it has the results of all calls, so that their files are not needed */
  async finish(count: number): Promise<boolean> {
    const { isInside, isSettled, kept } = this.#run;
    const { early, results, ...content } = this.#contentOf(count);
    const { paths } = content;
    this.#content = content;
    // An earlier session may have been stopped while it removed files.
    let isWhole = isInside && this.#done.size === kept.size;
    if (!isInside && !isSettled) {
      await syncFolder(paths.payload);
      if (content.kind !== "serialized") {
        const holds = this.replacesFiles;
        const ended = await endContainer({ ...content, results, early }, { holds });
        isWhole = ended.isWhole;
        this.linkedBecause = ended.linkedBecause;
      }
    }
    this.#holdsNothing = await holdsNothing();
    if (this.fallbacks.length > 0) this.fields = fieldsIn(await inspectFile(paths.container, []));
    return isWhole;
  }

  /**
   * Files of values that are in another form than was asked for, `.msgpack` and `.pickle`; once it is
   * finished, without those that have none.
   */
  get fallbacks(): readonly string[] {
    const usual = this.#content.kind === "serialized" ? ".msgpack" : ".h5";
    return this.results.flatMap((result) => {
      if (result === undefined || this.#holdsNothing(result)) return [];
      return result.file.endsWith(usual) ? (result.apart ?? []) : [result.file];
    });
  }

  /** It is linked, and has no `result_0` although a shape was given. */
  get lacksView(): boolean {
    const { isLinked, layout, count } = this.#content;
    return isLinked === true && layout !== null && !isSafeView(count, this.results);
  }

  /** Rows and columns of what a call returned that may have been meant as a matrix. */
  get rows(): readonly [number, number] | undefined {
    const shapes = this.results.find((result) => result?.isRows)?.shapes;
    return shapes && [shapes.length, shapes[0]?.[0] as number];
  }
}

/** The calls whose file in the payload folder may not be their result, so that no link must lead to it. */
function idsWithOtherFiles({ storedRun, state, calls }: OwnedRun): Set<number> {
  const ids = new Set(
    storedRun.calls.pending?.filter((id) => state.payload.fileOf(id) !== undefined),
  );
  for (const { id, newest } of calls) if (newest && newest.place !== "payload") ids.add(id);
  return ids;
}
