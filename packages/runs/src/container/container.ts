// Writes the container `<f>.h5`, the file through which users read a run's results. While the run is in progress,
// it links to the per-call files (`beginContainer`, `linkResults`). `endContainer` replaces the links with copies,
// unless the results should not be stored twice. `containerTree` lays out the contents: the results, the inputs,
// each call's seeds and resource usage, and the attributes.

import { taskIdAt } from "@acme/changes";
import {
  type Attributes,
  dataset,
  externalLink,
  type FileSummary,
  file,
  type GroupNode,
  group,
  Hdf5Error,
  type Member,
  publishFile,
  textWidth,
  type VirtualDatasetNode,
  virtualDataset,
} from "@acme/hdf5";
import { ArgumentError, release } from "@acme/protocol";
import { seed31Of, seedOf } from "@acme/runtime/values";
import { OutputExistsError } from "../errors.js";
import type { WrittenResult } from "../files/result-files.js";
import { payloadFile, separateOutputs } from "../files/result-names.js";
import { commonDtype, type ResultLayout } from "../files/result-values.js";
import { raggedLengths } from "../files/stacked-arrays.js";
import type { CallInputs } from "../inputs/call-layout.js";
import { inputsGroup } from "../inputs/given-arguments.js";
import { storageLimits } from "../limits.js";
import type { RunFile } from "../records/run-file.js";
import { buildMembers, type ContainerContent, type WrittenResults } from "./container-results.js";
import { type CollectedFields, collectFields } from "./field-collector.js";
import { addFieldGroups } from "./field-groups.js";
import { ownName } from "./fields.js";
import { leftOutGroup, leftOutText } from "./left-out.js";
import { hasGaps, storageOf } from "./missing-integers.js";

/**
 * Writes the initial container of a run, with links to the files of all calls, finished or not.
 *
 * @throws OutputExistsError if the file already exists, Hdf5Error for attributes that cannot be stored
 */
export async function beginContainer(content: ContainerContent): Promise<void> {
  const { container } = content.paths;
  const { tree } = await containerTree({ ...content, results: undefined }, "begun");
  // The name need not survive a power failure: whoever finds the run unfinished writes the container anew.
  const options = { syncsFolder: false, checksums: false, guard: content.guard };
  const { published } = await publishFile(container, tree, options);
  if (!published) throw new OutputExistsError(container);
}

/** Rewrites the container of an unfinished run, with links to the results so far. */
export async function linkResults(content: ContainerContent): Promise<void> {
  await replaceContainer(content, "begun");
}

/**
 * Copies all results into the container, however large they are.
 *
 * @returns whether it holds every call's result, so that the per-call files are no longer needed
 */
export const copyResults = (content: ContainerContent): Promise<boolean> =>
  replaceContainer(content, "copied");

/**
 * What a container holds:
 * - `begun`: only links.
 * - `linked`: links, and the fields of returned objects except for large arrays.
 * - `copied`: all results.
 */
type ContainerForm = "begun" | "linked" | "copied";

async function replaceContainer(content: ContainerContent, form: ContainerForm): Promise<boolean> {
  const { tree, isComplete } = await containerTree(content, form);
  const { paths, guard, copied } = content;
  if (form === "copied" && copied) await copied.publish(tree);
  else await publishFile(paths.container, tree, { replace: true, checksums: false, guard });
  return isComplete;
}

export type LinkReason = "asked" | "disk-full" | "too-large";

interface EndOptions {
  /** Whether to copy the results however large they are. */
  readonly holds?: boolean;
  /** Makes room and writes again, if the disk is full and it can. */
  readonly withRoom?: (write: () => Promise<boolean>) => Promise<boolean>;
}

/**
 * Replaces the container at the end of a run.
 *
 * @returns whether it holds every call's result, and the reason if it has only links
 */
export async function endContainer(
  content: ContainerContent,
  { holds = content.kind === "single", withRoom = (write) => write() }: EndOptions = {},
): Promise<{ readonly isWhole: boolean; readonly linkedBecause?: LinkReason }> {
  // What was prepared during the run serves only one attempt.
  let prepared = content;
  const attempt = () => {
    const written = copyResults(prepared);
    prepared = { ...content, early: undefined, copied: undefined };
    return written;
  };
  const copy = () =>
    content.copied === undefined
      ? withRoom(attempt)
      : attempt().catch(async () => {
          await content.copied?.drop();
          return withRoom(attempt);
        });
  // Always copy packed results. They share files, and HDF5 cannot link to a part of a file.
  if (content.kind === "packed") return { isWhole: await copy() };
  let linkedBecause: LinkReason = content.isLinked ? "asked" : "too-large";
  if (holds || (!content.isLinked && shouldCopyResults(content))) {
    try {
      return { isWhole: await copy() };
    } catch (error) {
      // If the disk is full, fall back to links, which need almost no space.
      if (!isDiskFull(error) || content.kind === "single") throw error;
      linkedBecause = "disk-full";
    }
  }
  await content.copied?.drop();
  await replaceContainer(content, "linked").catch((error: unknown) => {
    if (!isDiskFull(error)) throw error;
    linkedBecause = "disk-full";
    return linkResults(content);
  });
  return { isWhole: false, linkedBecause };
}

const isDiskFull = (error: unknown): boolean =>
  error instanceof Hdf5Error && error.code === "disk-full";

/** Whether these results will be copied into the container without the user asking for it. */
export function isCopied(
  run: RunFile,
  results: readonly WrittenResult[],
  isLinked: boolean,
): boolean {
  const arrays = results.filter(({ shapes }) => shapes !== undefined);
  // The fields of object results are always copied, even into a container that otherwise has links.
  if (arrays.length < results.length || run.output === "packed") return true;
  if (isLinked) return false;
  if (run.resultShape !== null && (run.count ?? arrays.length) > storageLimits.viewFiles)
    return true;
  const bytes = arrays.reduce((sum, result) => sum + result.bytes, 0);
  return arrays.length <= storageLimits.componentsHeld && bytes <= storageLimits.containerBytes;
}

/** Predicts whether the container will hold a copy of large results that have this size in all. */
export function copiesResultsOf(content: ContainerContent, bytes: number): boolean {
  const { kind, isLinked, layout, count } = content;
  if (kind === "packed") return true;
  if (isLinked) return false;
  return (layout !== null && !isSafeView(count)) || bytes <= storageLimits.containerBytes;
}

/** Whether to copy the results into the container: either they are small enough, or a virtual dataset is unsafe. */
function shouldCopyResults({ layout, count, results = [] }: ContainerContent): boolean {
  const arrays = results.filter((result) => result?.shapes !== undefined) as WrittenResult[];
  let totalBytes = 0;
  let smallResultBytes = 0;
  for (const { bytes, shapes = [] } of arrays) {
    totalBytes += bytes;
    if (bytes <= storageLimits.smallBytes) smallResultBytes += countElements(shapes) * elementBytes;
  }
  if (layout !== null && !isSafeView(count, results)) return true;
  if (layout === null && arrays.length > storageLimits.componentsHeld) return false;
  return (
    totalBytes <= storageLimits.containerBytes && smallResultBytes <= storageLimits.componentsBytes
  );
}

/**
 * Whether a virtual dataset can present the results. It silently shows NaN for files beyond the reader's
 * limit on open files, and HDF5 does not support it for text.
 */
export const isSafeView = (count: number, results: WrittenResults = []): boolean =>
  count <= storageLimits.viewFiles && !results.some(isText);

const isText = (result: WrittenResult | undefined): boolean =>
  textWidth(result?.dtype ?? "float64") !== undefined;

/** An estimate of the size of an element. Complex numbers are larger, but precision does not matter here. */
const elementBytes = 8;

const countElements = (shapes: readonly (readonly number[])[]): number =>
  shapes.reduce((sum, shape) => sum + shape.reduce((product, size) => product * size, 1), 0);

async function containerTree(
  content: ContainerContent,
  form: ContainerForm,
): Promise<{ readonly tree: GroupNode; readonly isComplete: boolean }> {
  const { layout, count, attributes, inputs = [], paths } = content;
  const holds = form === "copied";
  const results = content.results ?? new Array<undefined>(count).fill(undefined);
  const { members, lost, notes } = holds
    ? await buildMembers(content, results)
    : { members: linkedMembers(content), lost: new Set<number>(), notes: {} };
  const fields =
    form === "begun"
      ? undefined
      : await collectFields(paths.payload, results, {
          copiesLarge: holds,
          early: content.earlyFields,
        });
  const dimension = nameDimensions(members, content);
  const dimensions = [dimension];
  const shapes = results.map((result) => result?.shapes?.[0]);
  const lengths = layout === null ? undefined : raggedLengths(layout, shapes);
  if (lengths !== undefined) {
    const data = BigInt64Array.from(lengths, BigInt);
    members.set("result_0_lengths", dataset(data, { dimensions }));
  }
  const completed = new Uint8Array(results.length).map((_, i) =>
    Number(results[i] !== undefined && !lost.has(i) && !fields?.lost.has(i)),
  );
  const mask = { data: completed, shape: [count], dtype: "bool" };
  members.set("completed", dataset(mask, { dimensions }));
  if (inputs.length > 0) members.set("inputs", inputsGroup(inputs, count, dimension));
  if (form !== "begun" && content.usages) members.set("usage", usageGroup(content, dimension));
  addCallColumns(members, content, dimension);
  const fieldAttributes = fields && addFields(members, fields, content, { dimension, completed });
  const isComplete = !completed.includes(0);
  const completeMarker = isComplete ? { [completeAttribute]: 1n } : {};
  const location = holds
    ? completeMarker
    : { results_are_in: linksText(content, members.has("result_0")) };
  const draft = holds ? (content.copied ?? content.early)?.draft : undefined;
  const tree = file({
    draft,
    members,
    attributes: { ...attributes, ...location, ...notes, ...fieldAttributes },
  });
  return { tree, isComplete };
}

/** Adds each call's seeds, and its number unless the dimension of the calls has that name. */
function addCallColumns(
  members: Map<string, Member>,
  content: ContainerContent,
  dimension: string,
) {
  const { count, calls, runSeedAt } = content;
  const usedNames = new Set(members.keys());
  const add = (name: string, data: Int32Array | Uint32Array) =>
    members.set(ownName(name, usedNames), dataset(data, { dimensions: [dimension] }));
  const ids = new Int32Array(count).map((_, at) => taskIdAt(calls, at));
  if (dimension !== "call") add("call", ids);
  add(
    "seed",
    new Uint32Array(ids).map((id, at) => seedOf(runSeedAt(at), id)),
  );
  add(
    "seed31",
    ids.map((id, at) => seed31Of(runSeedAt(at), id)),
  );
}

/** @returns the container's attributes about the fields */
function addFields(
  members: Map<string, Member>,
  { columns, leftOut }: CollectedFields,
  { calls, paths }: ContainerContent,
  axis: Parameters<typeof addFieldGroups>[2],
): Attributes {
  const attributes = {
    result_fields: JSON.stringify(addFieldGroups(members, columns, axis)),
    fields_left_out: JSON.stringify([...leftOut.keys()]),
  };
  if (leftOut.size === 0) return attributes;
  const place = { calls, folder: paths.payloadName };
  members.set(ownName("left_out", new Set(members.keys())), leftOutGroup(leftOut, place));
  return { ...attributes, [leftOutAttribute]: leftOutText(leftOut, place) };
}

const leftOutAttribute = "acme_left_out";

/** Builds the `usage` group, with NaN for values that were not measured. */
function usageGroup({ usages, count, calls }: ContainerContent, dimension: string): GroupNode {
  const column = (name: string, values: readonly number[] = [], unit = 1): [string, Member] => {
    const at = (_: unknown, i: number) => (values[taskIdAt(calls, i)] ?? Number.NaN) / unit;
    return [name, dataset(new Float64Array(count).map(at), { dimensions: [dimension] })];
  };
  const members = new Map([
    column("seconds", usages?.ms, 1e3),
    column("cpu_seconds", usages?.cpuMs, 1e3),
    column("peak_bytes", usages?.peakBytes),
  ]);
  const covers = usages?.inThread
    ? "CPU time of the calling thread; peak memory of the worker process up to the end of the call"
    : "the process of the call and all that it started";
  return group({ members, attributes: { covers } });
}

/** Which fields of the objects returned by the calls are stored in the container. */
export interface ContainerFields {
  /** Fields stored as datasets in the group `results`. */
  readonly stored: readonly string[];
  /** Fields that, for some or all calls, are only in the per-call files. */
  readonly leftOut: readonly string[];
  /** Names the first of those fields, with their calls and files. */
  readonly leftOutText?: string;
}

/** Reads a container's field lists. Undefined if no call returned an object, or the fields are not collected yet. */
export function fieldsIn(container: FileSummary | undefined): ContainerFields | undefined {
  const [stored, leftOut] = ["result_fields", "fields_left_out"].map((name) => {
    const text = container?.attributes.get(name);
    return typeof text === "string" ? (JSON.parse(text) as string[]) : undefined;
  });
  // A stored container may have only the names.
  const text = container?.attributes.get(leftOutAttribute);
  return (
    stored && leftOut && { stored, leftOut, ...(typeof text === "string" && { leftOutText: text }) }
  );
}

function linksText({ paths }: ContainerContent, hasView: boolean): string {
  const missing = hasView ? "; where one is missing, result_0 shows NaN or an extreme integer" : "";
  return (
    `the files of ${paths.payloadName}/, which have to stay beside this one${missing}. ` +
    "To have them in this file: acme results FOLDER --consolidate"
  );
}

/** Builds links to the per-call files, and a virtual dataset over their `result_0`. */
function linkedMembers(content: ContainerContent): Map<string, Member> {
  const members = new Map<string, Member>();
  // In a very large map, link only finished calls. Writing all links would delay the first call.
  const isHuge = content.count > storageLimits.linksAhead;
  // If the links are permanent, omit a virtual dataset that might wrongly show NaN.
  const hasView = !isHuge && (!content.isLinked || isSafeView(content.count, content.results));
  const results = content.results ?? (isHuge ? [] : undefined);
  const visibleContent = { ...content, layout: hasView ? content.layout : null, results };
  if (visibleContent.layout !== null)
    members.set("result_0", buildVirtualDataset(content, visibleContent.layout));
  for (let i = 0; i < content.count; i++) {
    const member = linkToCall(visibleContent, i);
    if (member !== undefined) members.set(`comp_${i}`, member);
  }
  return members;
}

/** Links to a call's whole file, or to its other outputs if `result_0` is stacked. */
function linkToCall(content: ContainerContent, i: number): Member | undefined {
  const { layout, results } = content;
  const outputCount = results?.[i]?.shapes?.length;
  if (results !== undefined && outputCount === undefined) return undefined;
  const source = resultFilePath(content, i);
  if (layout === null) return externalLink(source, "/");
  if (outputCount === undefined || outputCount < 2) return undefined;
  const separateFiles = separateOutputs(results?.[i]?.apart);
  const count = outputCount + Object.keys(separateFiles).length;
  const names = Array.from({ length: count - 1 }, (_, k) => `result_${k + 1}`);
  const links = names
    .filter((name) => !Object.hasOwn(separateFiles, name))
    .map((name): [string, Member] => [name, externalLink(source, `/${name}`)]);
  return group({ members: new Map(links) });
}

function buildVirtualDataset(content: ContainerContent, layout: ResultLayout): VirtualDatasetNode {
  const { count, results = [] } = content;
  const { slot, stackAt } = layout;
  const arrayResults = results.filter((result) => result?.shapes !== undefined);
  // HDF5 converts types on reading, so a provisional dtype is fine while there are no results.
  const sharedDtype =
    layout.dtype ?? commonDtype(arrayResults.map((result) => result?.dtype ?? "float64"));
  // HDF5 has no virtual datasets of text, so reading this one fails until the run has ended.
  const dtype = textWidth(sharedDtype) === undefined ? sharedDtype : "float64";
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  const shapes = Array.from({ length: count }, (_, at) => results[at]?.shapes?.[0]);
  const lengths = raggedLengths(layout, shapes);
  const longest = (lengths ?? []).reduce((most, length) => Math.max(most, length), 0);
  const withCalls = (size: number, sizes: readonly number[]) => sizes.toSpliced(stackAt, 0, size);
  const currentSlot = slot.map((size, at) => (at === growsAt ? longest : size));
  const zeros = slot.map(() => 0);
  const selection = growsAt < 0 ? {} : { selection: { start: zeros, count: slot } };
  return virtualDataset({
    shape: withCalls(count, currentSlot),
    maxShape: withCalls(count, slot),
    ...storageOf(dtype, hasGaps(layout, shapes)),
    // Leave out outdated results, whose files still exist.
    sources: Array.from({ length: count }, (_, i) => i)
      .filter((i) => results[i] || !content.outdated?.has(taskIdAt(content.calls, i)))
      .map((i) => ({
        file: resultFilePath(content, i),
        dataset: "result_0",
        start: withCalls(i, zeros),
        count: withCalls(1, slot),
        ...selection,
      })),
  });
}

const resultFilePath = ({ paths, calls }: ContainerContent, i: number): string =>
  `${paths.payloadName}/${payloadFile(paths.name, taskIdAt(calls, i))}`;

/** The user's options for the container. */
interface ContainerOptions {
  readonly attributes?: Attributes | undefined;
  readonly resultDims?: readonly string[] | undefined;
  readonly units?: string | undefined;
}

const reservedAttributes = [
  ...["run_id", "user", "host", "command", "code_hash", "inputs_hash", "git_commit", "run_seed"],
  ...["holds_all", "results_are_in", "result_fields", "fields_left_out"],
];

/**
 * Returns the container attributes that describe the map, other than its provenance.
 *
 * @throws ArgumentError if the user's attributes use a reserved name
 */
export function ownAttributes(
  fn: { readonly name: string },
  { count }: Pick<CallInputs, "count">,
  { attributes = {}, resultDims, units }: ContainerOptions,
): Attributes {
  const baseAttributes: Attributes = {
    function: fn.name || "anonymous",
    n_inputs: BigInt(Number.isFinite(count) ? count : 0),
    started: new Date().toISOString(),
    acme_version: release,
    node_version: process.versions.node,
    ...(resultDims === undefined ? {} : { result_dims: resultDims }),
    ...(units === undefined ? {} : { result_units: units }),
  };
  const isReserved = (name: string) =>
    Object.hasOwn(baseAttributes, name) || reservedAttributes.includes(name);
  const reservedInUse = Object.keys(attributes).filter(isReserved);
  if (reservedInUse.length === 0) return { ...baseAttributes, ...attributes };
  throw new ArgumentError(
    `attributes: ${reservedInUse.join(", ")} is written by acme, use another name`,
  );
}

/**
 * Sets the dimension names and units of `result_0`, and adds a dimension scale for each dimension.
 *
 * @returns the name of the call dimension
 */
function nameDimensions(
  members: Map<string, Member>,
  { layout, count, attributes, calls }: ContainerContent,
): string {
  const userDims = attributes.result_dims as readonly string[] | undefined;
  const defaultName = (_: unknown, at: number) => (at === stackAt ? "call" : `dim_${at}`);
  const stackAt = layout?.stackAt ?? 0;
  const names = userDims ?? Array.from({ length: (layout?.slot.length ?? 0) + 1 }, defaultName);
  const call = names[stackAt] as string;
  const sizes = new Map([[call, count]]);
  const stackedDataset = members.get("result_0");
  if (layout !== null && stackedDataset !== undefined && "shape" in stackedDataset) {
    for (const [at, name] of names.entries()) sizes.set(name, stackedDataset.shape[at] as number);
    const { result_units: units } = attributes;
    const own = {
      ...(stackedDataset as VirtualDatasetNode).attributes,
      ...(units !== undefined && { units }),
    };
    members.set("result_0", { ...stackedDataset, dimensions: names, attributes: own } as Member);
  }
  for (const [name, length] of sizes) {
    const indexes = new Int32Array(length).map((_, i) => (name === call ? taskIdAt(calls, i) : i));
    members.set(name, dataset(indexes, { isScale: true }));
  }
  return call;
}

/** The attribute that marks a container which holds the results of all calls. */
export const completeAttribute = "holds_all";
