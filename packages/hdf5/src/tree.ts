// Describes the contents of an HDF5 file as a tree of plain objects, which `publishFile` or `encodeFile` then
// writes. The node types and options come first. Their constructors follow: start with `file`, `group` and
// `dataset`.
import type { NDArray, TypedArray } from "./arrays/dtype.js";
import { type ArrayInput, asArray } from "./arrays/ndarray.js";
import type { FileRange } from "./publish/file-range.js";

/** Attributes by name. Strings become UTF-8 text, numbers float64; use {@link asArray} for more. */
export type Attributes = Readonly<Record<string, ArrayInput | NDArray>>;

/** A group's members by name. Use a Map to keep their order if names may be integers, which objects list first. */
export type Members = Readonly<Record<string, Member>> | ReadonlyMap<string, Member>;

export type Member =
  | GroupNode
  | DatasetNode
  | StreamedDatasetNode
  | VirtualDatasetNode
  | FilledGroupNode
  | WrittenNode
  | RepeatedDatasetNode
  | ExternalLinkNode
  | SoftLinkNode;

/** A partly encoded file; see `FileDraft`. */
export interface Draft {
  add(member: FilledGroupNode | StreamedDatasetNode): WrittenNode;
}

export interface GroupNode {
  readonly type: "group";
  /** Used only on the root group. */
  readonly draft?: Draft | undefined;
  readonly members: Members;
  readonly attributes: Attributes;
}

export interface DatasetNode {
  readonly type: "dataset";
  readonly array: NDArray;
  readonly attributes: Attributes;
  readonly gzip: number;
  readonly shuffle: boolean;
  readonly fill: number | bigint | boolean | undefined;
  readonly dimensions: readonly string[] | undefined;
  readonly isScale: boolean;
  readonly copiedTo: number;
}

export interface RepeatedDatasetNode {
  readonly type: "repeated-dataset";
  readonly array: NDArray;
  readonly shape: readonly number[];
  readonly dimensions: readonly string[] | undefined;
}

export interface StreamedDatasetOptions {
  readonly shape: readonly number[];
  /** The numpy name of a numeric type, or a datatype returned by {@link inspectFile}. */
  readonly dtype: string | Uint8Array;
  /**
   * Called once to produce the elements in C order, little-endian, in pieces of any size. Each piece is
   * written before the next is requested, so all can reuse `buffer`. A piece may also be a range of another
   * file, which the kernel copies if it can.
   */
  readonly blocks: (
    buffer: Uint8Array,
  ) => AsyncIterable<Uint8Array | FileRange> | Iterable<Uint8Array | FileRange>;
  readonly attributes?: Attributes;
  /** As in {@link DatasetOptions}. */
  readonly dimensions?: readonly string[] | undefined;
}

export interface StreamedDatasetNode extends StreamedDatasetOptions {
  readonly type: "streamed-dataset";
  readonly attributes: Attributes;
}

export interface VirtualDatasetNode extends VirtualDatasetOptions {
  readonly type: "virtual-dataset";
}

export interface FilledGroupNode {
  readonly type: "filled-group";
  readonly template: GroupNode;
  readonly values: readonly FilledValue[];
}

/** A member that has already been encoded into a draft. */
export interface WrittenNode {
  readonly type: "written";
  readonly address: number;
}

/**
 * A value for a template: a typed array, a list of numbers (float64), a list of fixed-width strings, or one
 * variable-length string. Undefined keeps the template's value.
 */
export type FilledValue = TypedArray | readonly number[] | readonly string[] | string | undefined;

export interface ExternalLinkNode {
  readonly type: "external-link";
  readonly file: string;
  readonly path: string;
}

export interface SoftLinkNode {
  readonly type: "soft-link";
  readonly path: string;
}

export interface FileOptions extends GroupOptions {
  /** The groups encoded in advance. A draft can be used for only one file. */
  readonly draft?: Draft | undefined;
}

export interface GroupOptions {
  readonly members?: Members;
  readonly attributes?: Attributes;
}

export interface DatasetOptions {
  /** Convert the elements to this dtype first; a lossy conversion is refused. */
  readonly dtype?: string;
  readonly attributes?: Attributes;
  /**
   * Deflate level 1 to 9; 0 (the default) stores plain. Scalars, empty arrays, text of variable
   * length and arrays above 1 GiB are always stored plain.
   */
  readonly gzip?: number;
  /** Whether to apply HDF5's shuffle filter before deflating. Default true. Ignored without `gzip`. */
  readonly shuffle?: boolean;
  /** The fill value recorded in the file, for readers that extend the dataset. */
  readonly fill?: number | bigint | boolean;
  /**
   * The names of the dimensions, as shown by xarray, netCDF and h5py's `dims`. Each must name a dataset in
   * the root that has `isScale`.
   */
  readonly dimensions?: readonly string[] | undefined;
  /** Marks a vector in the root as a dimension scale, which other datasets can list in `dimensions`. */
  readonly isScale?: boolean;
  /**
   * Byte offset of these elements in a larger dataset into which they will be copied. A large array is
   * placed so that the two files can share its blocks. Default 0.
   */
  readonly copiedTo?: number;
}

export interface VirtualDatasetOptions {
  /** Present size; one dimension may grow, see `maxShape`. */
  readonly shape: readonly number[];
  /** Largest size, `Infinity` for unlimited. Default: `shape`. */
  readonly maxShape?: readonly number[];
  /** Element type of the view; sources of other numeric types are converted while reading. */
  readonly dtype: string;
  /** Shown where a source is missing. Default NaN for floats and complex, 0 for the rest. */
  readonly fill?: number | bigint | boolean;
  readonly sources: readonly VirtualSource[];
  readonly attributes?: Attributes;
  /** As in {@link DatasetOptions}. */
  readonly dimensions?: readonly string[] | undefined;
}

/** One piece of a virtual dataset. */
export interface VirtualSource {
  /** Path of the source file relative to the folder of this file, with "/" between its parts. */
  readonly file: string;
  /** Path of the dataset inside the source file. */
  readonly dataset: string;
  /** Where the piece begins in the view, one entry per dimension. */
  readonly start: readonly number[];
  /** Size of the piece in the view; `Infinity` along an unlimited dimension. */
  readonly count: readonly number[];
  /** The part of the source to show. Default: all of it; required when `count` has `Infinity`. */
  readonly selection?: { readonly start: readonly number[]; readonly count: readonly number[] };
}

/**
 * Creates the root group of a file.
 *
 * @param options - the root's `members` and `attributes`, and the `draft` if there is one
 * @example
 * const tree = file({ members: { result_0: dataset([1, 2, 3]) }, attributes: { host: "node7" } });
 */
export function file(options: FileOptions = {}): GroupNode {
  const { draft } = options;
  return draft === undefined ? group(options) : { ...group(options), draft };
}

/**
 * A group: a folder inside the file. Readers that follow creation order list the members in the
 * order given here: h5py does so for groups (the root too, when opened as `f["/"]`).
 *
 * @param options - `members` and `attributes` of the group
 * @example
 * group({ members: { comp_0: externalLink("f_payload/f_0.h5", "/") } });
 */
export function group(options: GroupOptions = {}): GroupNode {
  return { type: "group", members: options.members ?? {}, attributes: options.attributes ?? {} };
}

/**
 * Creates a group from a template. The template is encoded only once per file, so this is ten times faster
 * to write than {@link group}.
 *
 * @param template - a group of at most 32 small, uncompressed datasets; pass the same object for all copies
 * @param values - one for each dataset and attribute, in tree order with a group's members before its
 *   attributes. Arrays must have the same byte size as in the template. Undefined keeps the template's
 *   value.
 * @example
 * const template = group({ members: { x: dataset([0, 0]) }, attributes: { task: 0, host: "node7" } });
 * const members = { comp_0: filledGroup(template, [Float64Array.of(1, 2), Float64Array.of(3), undefined]) };
 */
export function filledGroup(template: GroupNode, values: readonly FilledValue[]): FilledGroupNode {
  return { type: "filled-group", template, values };
}

/**
 * An array stored in the file. Its elements are not copied until they are written.
 *
 * @param value - whatever {@link asArray} accepts; a scalar becomes a scalar dataspace
 * @param options - dtype, compression, fill value, attributes
 * @throws Hdf5Error as {@link asArray} does
 * @example
 * dataset({ data: new Float32Array(6), shape: [2, 3] }, { gzip: 4, attributes: { unit: "mV" } });
 */
export function dataset(value: ArrayInput | NDArray, options: DatasetOptions = {}): DatasetNode {
  return {
    type: "dataset",
    array: asArray(value, options.dtype === undefined ? {} : { dtype: options.dtype }),
    attributes: options.attributes ?? {},
    gzip: options.gzip ?? 0,
    shuffle: options.shuffle ?? true,
    fill: options.fill,
    dimensions: options.dimensions,
    isScale: options.isScale ?? false,
    copiedTo: options.copiedTo ?? 0,
  };
}

/**
 * Creates a dataset whose elements are all the same number, which is stored only once.
 *
 * @param value - a single number
 * @param shape - the shape of the dataset
 * @param options - as for {@link dataset}
 * @example
 * repeatedDataset(0.5, [1000]);
 */
export function repeatedDataset(
  value: ArrayInput | NDArray,
  shape: readonly number[],
  options: Pick<DatasetOptions, "dtype" | "dimensions"> = {},
): RepeatedDatasetNode {
  const array = asArray(value, options.dtype === undefined ? {} : { dtype: options.dtype });
  return { type: "repeated-dataset", array, shape, dimensions: options.dimensions };
}

/**
 * An array whose elements are made while the file is written, so that it may be larger than memory.
 *
 * @param options - shape, dtype and where the elements come from
 * @example
 * async function* zeros() {
 *   for (let row = 0; row < 1000; row++) yield new Uint8Array(8 * 1000);
 * }
 * streamedDataset({ shape: [1000, 1000], dtype: "float64", blocks: zeros });
 */
export function streamedDataset(options: StreamedDatasetOptions): StreamedDatasetNode {
  return { type: "streamed-dataset", ...options, attributes: options.attributes ?? {} };
}

/**
 * A dataset whose elements stay in other files. Readers show the fill value, silently, for
 * sources that are missing, corrupt, or beyond their limit of open files.
 *
 * @param options - shape, dtype and sources; file names are relative, so the folder can be moved
 * @example
 * virtualDataset({
 *   shape: [2, 3],
 *   dtype: "float64",
 *   sources: [0, 1].map((i) => ({
 *     file: `f_payload/f_${i}.h5`, dataset: "result_0", start: [i, 0], count: [1, 3],
 *   })),
 * });
 */
export function virtualDataset(options: VirtualDatasetOptions): VirtualDatasetNode {
  return { type: "virtual-dataset", ...options };
}

/**
 * A link to an object in another file, looked up when it is followed.
 *
 * @param file - path relative to the folder of the file that holds the link
 * @param path - path of the object inside that file, "/" for its root
 * @example
 * externalLink("f_payload/f_0.h5", "/");
 */
export function externalLink(file: string, path = "/"): ExternalLinkNode {
  return { type: "external-link", file, path };
}

/**
 * A link to a path in the same file, which may be absent.
 *
 * @param path - absolute, or relative to the group that holds the link
 * @example
 * softLink("/comp_0/result_0");
 */
export function softLink(path: string): SoftLinkNode {
  return { type: "soft-link", path };
}
