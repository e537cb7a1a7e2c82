// Builds the members of a container (a run's combined HDF5 file) that holds copies of the results instead
// of links. Such a container opens quickly, allows any number of readers, and can be shared without other
// files. Small results come from the workers' reports, and the rest from their files.
//
// Start at `buildMembers`. `EarlyGroups` does part of its work while the run is still in progress. `ContainerContent`
// is the input of all functions that write a container.

import { type CallList, taskIdAt } from "@acme/changes";
import {
  type Attributes,
  arrayOfBytes,
  asArray,
  copyDataset,
  type DatasetSummary,
  dataset,
  type FileDraft,
  type FilledGroupNode,
  type FilledValue,
  filledGroup,
  type GroupNode,
  group,
  inspectFile,
  type Member,
  type NDArray,
  streamedDataset,
  textWidth,
} from "@acme/hdf5";
import { isGone, systemErrorCode } from "@acme/runtime/files";
import { getOrInsert } from "@acme/runtime/values";
import type { WrittenResult } from "../files/result-files.js";
import { separateOutputs } from "../files/result-names.js";
import type { FileOutputKind, ResultLayout } from "../files/result-values.js";
import {
  type ElementSource,
  elementsInFile,
  restoreSmallArray,
  type SmallArray,
  stackedShape,
  toElementSource,
} from "../files/stacked-arrays.js";
import { inspectStored, type StoredFile, storedFile } from "../files/stored-files.js";
import { type ArgumentColumn, inputAttributes, inputValues } from "../inputs/given-arguments.js";
import { storageLimits } from "../limits.js";
import { forEachFile, type RunPaths } from "../records/run-paths.js";
import type { UsageColumns } from "../records/usage-columns.js";
import type { EarlyFields } from "./field-collector.js";
import { returnedTypeAttribute, stackWithFill } from "./missing-integers.js";

/** The result of each call that is done. */
export type WrittenResults = readonly (WrittenResult | undefined)[];

/** The information from which a run's container is written. */
export interface ContainerContent {
  readonly paths: RunPaths;
  readonly layout: ResultLayout | null;
  readonly kind: FileOutputKind;
  readonly count: number;
  /** Maps positions to call numbers. Other lists here are indexed by position. */
  readonly calls: CallList;
  /** Returns the seed that the run had when it computed a call. */
  readonly runSeedAt: (position: number) => number;
  /** The numbers of the calls whose result files are outdated. */
  readonly outdated?: ReadonlySet<number> | undefined;
  readonly attributes: Attributes;
  /** The calls' arguments. Undefined if they are no longer available. */
  readonly inputs?: readonly ArgumentColumn[] | undefined;
  /** One entry per call. Undefined at the start of a run, when any call may still produce a result. */
  readonly results?: WrittenResults | undefined;
  readonly usages?: UsageColumns | undefined;
  /** The results that were already encoded during the run. */
  readonly early?: EarlyGroups | undefined;
  /** The large results that were already copied during the run. */
  readonly copied?: CopiedResults | undefined;
  readonly earlyFields?: EarlyFields | undefined;
  /** True if the user asked for links to the results instead of copies. */
  readonly isLinked?: boolean | undefined;
  /** Throws if the old container must not be replaced any more, because the run has another owner. */
  readonly guard?: (() => void) | undefined;
}

/** What writing a container needs of an `EarlyCopy`. */
export interface CopiedResults {
  readonly draft: FileDraft;
  resultAt(at: number): DiskResult | undefined;
  /** Completes the copy, and makes it the container. */
  publish(tree: GroupNode): Promise<void>;
  drop(): Promise<void>;
}

/** Members of a container, and the calls whose files could not be read. */
interface ContainerMembers {
  readonly members: Map<string, Member>;
  readonly lost: ReadonlySet<number>;
  /** Attributes for the root of the container. */
  readonly notes?: Attributes | undefined;
}

/** Builds the groups `comp_<i>/result_<k>`, and `result_0` if results are stacked. */
export async function buildMembers(
  content: ContainerContent,
  results: WrittenResults,
): Promise<ContainerMembers> {
  const { layout, early } = content;
  const members = new Map<string, Member>();
  const diskResults = await loadResultArrays(content, results);
  const stack = layout && buildStackedDataset(layout, diskResults);
  if (stack) members.set("result_0", stack.member);
  const groupBuilder = new CallGroupBuilder(content);
  const lost = new Set<number>();
  for (let i = 0; i < results.length; i++) {
    const result = diskResults[i];
    if (result === undefined && results[i]?.shapes !== undefined && !early?.groupOf(i)) lost.add(i);
    const member = early?.groupOf(i) ?? (result && groupBuilder.buildMember(i, result));
    if (member !== undefined) members.set(`comp_${i}`, "type" in member ? member : await member);
  }
  return { members, lost, notes: stack?.notes };
}

function buildStackedDataset(
  layout: ResultLayout,
  diskResults: readonly (DiskResult | undefined)[],
) {
  const sources = diskResults.map((result) => result?.arrays[0]?.elements);
  const { returnedType, ...stack } = stackWithFill(layout, sources);
  return {
    member: streamedDataset({ shape: stackedShape(layout, sources), ...stack }),
    notes: returnedType === stack.dtype ? undefined : { [returnedTypeAttribute]: returnedType },
  };
}

/** Encodes the HDF5 groups of finished calls during the run, so that the final container is quicker to write. */
export class EarlyGroups {
  readonly draft: FileDraft;
  readonly #groups = new Map<number, Member>();
  readonly #groupBuilder: CallGroupBuilder;

  constructor(content: ContainerContent, draft: FileDraft) {
    this.draft = draft;
    this.#groupBuilder = new CallGroupBuilder(content);
  }

  /** Encodes a small result. Returns false if the result is too large. */
  add(index: number, result: WrittenResult): boolean {
    if (result.small === undefined || result.small.arrays.length > patternMembersMax) return false;
    const member = this.#groupBuilder.buildMember(index, smallResult(result)) as FilledGroupNode;
    this.#groups.set(index, this.draft.add(member));
    return true;
  }

  groupOf(index: number): Member | undefined {
    return this.#groups.get(index);
  }
}

/** The maximum number of members in a group that is built from a pattern. */
const patternMembersMax = 32;

/** Builds one HDF5 group per call. Groups that differ only in their values share a pattern, which is encoded once. */
class CallGroupBuilder {
  readonly #content: ContainerContent;
  readonly #inputs: readonly ArgumentColumn[];
  readonly #patterns = new Map<string, GroupNode>();

  constructor(content: ContainerContent) {
    this.#content = content;
    this.#inputs = content.inputs ?? [];
  }

  /** Returns a call's group, or undefined if the stacked array already holds its whole result. */
  buildMember(index: number, result: DiskResult): Member | Promise<Member> | undefined {
    const firstOutput = this.#content.layout === null ? 0 : 1;
    const own =
      firstOutput === 0 ? result : { ...result, arrays: result.arrays.slice(firstOutput) };
    const { arrays } = own;
    if (firstOutput > 0 && arrays.length === 0 && result.apart === undefined) return undefined;
    const cached = arrays.map((array) => array.cached);
    if (
      arrays.length > patternMembersMax ||
      cached.includes(undefined) ||
      result.apart !== undefined
    ) {
      return this.#buildWithoutPattern(index, own);
    }
    return this.#buildFromPattern(index, own, cached as readonly CachedElements[]);
  }

  #buildFromPattern(index: number, result: DiskResult, arrays: readonly CachedElements[]): Member {
    const pattern = this.#patternOf(index, result, arrays);
    const values: FilledValue[] = arrays.map((array) => array.values);
    // Write the 64-bit id as two 32-bit halves, which is faster than using a `BigInt64Array`.
    const id = taskIdAt(this.#content.calls, index);
    const taskId = new Uint32Array([id % 2 ** 32, Math.floor(id / 2 ** 32)]);
    // The order is that of `#attributes`. `host`, `run_id` and `code_hash` keep the pattern's values.
    values.push(taskId, undefined, undefined, undefined, ...inputValues(this.#inputs, index));
    return filledGroup(pattern, values);
  }

  #patternOf(index: number, result: DiskResult, arrays: readonly CachedElements[]): GroupNode {
    let key = `${result.host} ${result.codeHash}`;
    for (const { dtype, shape } of arrays) {
      key += ` ${dtype}`;
      for (const size of shape) key += `,${size}`;
    }
    return getOrInsert(this.#patterns, key, () => {
      const members = result.arrays.map((array) => [array.name, array.copy() as Member] as const);
      return group({ members: new Map(members), attributes: this.#attributes(index, result) });
    });
  }

  async #buildWithoutPattern(index: number, result: DiskResult): Promise<Member> {
    const members = new Map<string, Member>();
    for (const array of result.arrays) {
      const arrayCopy = await array.copy();
      if (arrayCopy !== undefined) members.set(array.name, arrayCopy);
    }
    return group({ members, attributes: this.#attributes(index, result) });
  }

  /** Returns the attributes of a call's group: those of its result file, plus its arguments. */
  #attributes(index: number, { host, codeHash, apart }: DiskResult): Attributes {
    const { attributes, paths, kind } = this.#content;
    return {
      task_id: asArray(BigInt(taskIdAt(this.#content.calls, index))),
      host,
      run_id: String(attributes.run_id),
      code_hash: codeHash ?? String(attributes.code_hash),
      ...inputAttributes(this.#inputs, index),
      ...separateOutputs(apart, kind === "packed" ? "" : `${paths.payloadName}/`),
    };
  }
}

/** One array of a result. */
export interface ResultArray {
  readonly name: string;
  /** The type, shape and elements of a small array that is in memory. float64 values may be a plain list. */
  readonly cached?: CachedElements | undefined;
  /** The source of the elements. Undefined if they cannot be stacked. */
  readonly elements: ElementSource | undefined;
  /** Returns a copy of the array to write into another file. */
  copy(): Member | undefined | Promise<Member | undefined>;
}

export interface CachedElements {
  readonly dtype: string;
  readonly shape: readonly number[];
  readonly values: Exclude<FilledValue, string | undefined>;
}

/** A result as it is on disk. */
export interface DiskResult {
  readonly host: string;
  /** The hash of the code that computed the result, if recorded. */
  readonly codeHash: string | undefined;
  /** Files of outputs that HDF5 cannot hold. */
  readonly apart?: readonly string[] | undefined;
  readonly arrays: readonly ResultArray[];
}

/** Returns the arrays of each HDF5 result. The entry is undefined for other formats, and if it is encoded or lost. */
async function loadResultArrays(
  { paths, early, copied }: ContainerContent,
  results: WrittenResults,
): Promise<(DiskResult | undefined)[]> {
  const diskResults = new Array<DiskResult | undefined>(results.length);
  const budget = { bytes: storageLimits.stackBytes };
  const filePositions: number[] = [];
  for (const [at, result] of results.entries()) {
    if (result?.shapes === undefined || early?.groupOf(at)) continue;
    diskResults[at] = result.small ? smallResult(result) : copied?.resultAt(at);
    if (diskResults[at] === undefined) filePositions.push(at);
  }
  await forEachFile(filePositions.reverse(), async (at) => {
    diskResults[at] = await readDiskResult(paths.payload, results[at] as WrittenResult, budget);
  });
  return diskResults;
}

/**
 * Finds the arrays in a result's HDF5 file. Returns undefined if it is missing or damaged.
 *
 * @param budget - how many more bytes of small arrays may stay in memory
 */
export async function readDiskResult(
  payload: string,
  result: WrittenResult,
  budget = { bytes: 0 },
): Promise<DiskResult | undefined> {
  const file = storedFile(payload, result);
  const { path } = file;
  const summary = await (file.part ? inspectPacked(file) : inspectFile(path));
  if (summary === undefined) return undefined;
  const [host, codeHash] = ["host", "code_hash"].map((name) => summary.attributes.get(name));
  const arrays = summary.datasets.map((one) => {
    budget.bytes -= one.elements?.length ?? 0;
    return arrayInFile(path, budget.bytes > 0 ? one : withoutElements(one));
  });
  return { host: String(host ?? ""), codeHash: codeHash as string, apart: result.apart, arrays };
}

/** Inspects a packed result. Like `inspectFile`, returns undefined if it is missing or damaged. */
async function inspectPacked(file: StoredFile) {
  try {
    return await inspectStored(file);
  } catch (error) {
    if (systemErrorCode(error) === undefined || isGone(error)) return undefined;
    throw error;
  }
}

function withoutElements({ elements: _, ...summary }: DatasetSummary): DatasetSummary {
  return summary;
}

/** Builds a result from the small arrays in a worker's report. */
function smallResult({ small, shapes, codeHash }: WrittenResult): DiskResult {
  const { host, arrays } = small as NonNullable<WrittenResult["small"]>;
  const memoryArrays = arrays.map((one, k) => {
    const shape = shapes?.[k] ?? [];
    const { dtype, values } = one;
    return new MemoryArray(`result_${k}`, { shape, dtype, values }, () =>
      restoreSmallArray(one, shape),
    );
  });
  return { host, codeHash, arrays: memoryArrays };
}

/** An array in memory. Conversions are lazy, because there may be a hundred thousand instances. */
class MemoryArray implements ResultArray {
  readonly name: string;
  readonly #small: SmallArray & { readonly shape: readonly number[] };
  readonly #array: () => NDArray;

  constructor(
    name: string,
    small: SmallArray & { readonly shape: readonly number[] },
    array: () => NDArray,
  ) {
    this.name = name;
    this.#small = small;
    this.#array = array;
  }

  get cached(): CachedElements {
    const { dtype, shape, values } = this.#small;
    // A report has each 64-bit integer as two halves, which are its bytes already.
    if (dtype.endsWith("int64") && Array.isArray(values))
      return { dtype, shape, values: new Uint32Array(values) };
    const isPlain = dtype === "float64" || textWidth(dtype) !== undefined;
    return {
      dtype,
      shape,
      values: (isPlain ? values : this.#array().data) as CachedElements["values"],
    };
  }

  get elements(): ElementSource {
    return toElementSource(this.#array());
  }

  copy(): Member {
    return dataset(this.#array());
  }
}

function arrayInFile(path: string, summary: DatasetSummary): ResultArray {
  const { name, shape, elements, contiguous } = summary;
  const dtype = summary.dtype ?? summary.textType;
  if (elements !== undefined && dtype !== undefined) {
    const array = arrayOfBytes(elements, dtype, shape);
    return new MemoryArray(name, { dtype, shape, values: array.data as never }, () => array);
  }
  const copy = () => copyDataset(path, summary);
  if (contiguous === undefined || dtype === undefined) return { name, elements: undefined, copy };
  return { name, elements: elementsInFile(path, contiguous.at ?? 0, { shape, dtype }), copy };
}
