// Public API of this package; nothing else is reachable from outside.

export { type ConvertOptions, convert } from "./arrays/convert.js";
export {
  type Dtype,
  type NDArray,
  type NumericDtype,
  parseDtype,
  type TypedArray,
  textWidth,
} from "./arrays/dtype.js";
export {
  type ArrayInput,
  type AsArrayOptions,
  asArray,
  type NDArrayLike,
  type Nested,
} from "./arrays/ndarray.js";
export { isStorableText } from "./encode/elements.js";
export { missingElement } from "./encode/encode-datasets.js";
export { encodeFile, FileDraft, Stencil } from "./encode/encode-file.js";
export { type ErrorFields, Hdf5Error, type Hdf5ErrorCode } from "./errors.js";
export { RANK_MAX, SHARED_MIN_BYTES, VIRTUAL_SOURCES_SAFE_MAX } from "./limits.js";
/**
 * A small HDF5 writer: datasets, groups, links, virtual datasets, durable publication.
 *
 * Files are read by h5py, h5dump, MATLAB and everything else on HDF5 1.8 (1.10 when they hold
 * compressed or virtual datasets). Only files of this writer can be read here, and none is changed.
 *
 * @packageDocumentation
 * @example
 * import { dataset, externalLink, file, publishFile, virtualDataset } from "@acme/hdf5";
 *
 * for (const i of [0, 1, 2]) {
 *   const result = Float64Array.of(i, i * i);
 *   await publishFile(`out/f_${i}.h5`, file({
 *     attributes: { task_id: BigInt(i), host: "node7" },
 *     members: { result_0: dataset(result, { gzip: 4 }) },
 *   }), { attempt: 1 });
 * }
 * const sources = [0, 1, 2].map((i) => ({
 *   file: `out/f_${i}.h5`, dataset: "result_0", start: [i, 0], count: [1, 2],
 * }));
 * const { bytes, crc32 } = await publishFile("f.h5", file({
 *   members: {
 *     result_0: virtualDataset({ shape: [3, 2], dtype: "float64", sources }),
 *     comp_0: externalLink("out/f_0.h5", "/"),
 *   },
 * }));
 * console.log(bytes, crc32);
 */
export { joinBlocks } from "./publish/block-copies.js";
export { type FileRange, readInto } from "./publish/file-range.js";
export { syncFolder } from "./publish/file-steps.js";
export { PartialFile } from "./publish/partial-file.js";
export { PublishBatch, type PublishBatchOptions } from "./publish/publish-batch.js";
export {
  type PublishedFile,
  type PublishOptions,
  publishBytes,
  publishFile,
  writeFile,
} from "./publish/publish-file.js";
export { isTemporaryName, temporaryStem } from "./publish/temporary-files.js";
export { writeError } from "./publish/write-errors.js";
export { type HeldLayout, heldLayout, type PartHolder } from "./publish/write-with-holder.js";
export {
  type DatasetSummary,
  type EmbeddedFile,
  type FileSummary,
  type GroupIndex,
  indexGroups,
  inspectFile,
  isCompleteFile,
} from "./read/inspect-file.js";
export { arrayOfBytes, copyDataset, readDataset } from "./read/read-dataset.js";
export { SmallFiles } from "./read/small-files.js";
export {
  type Attributes,
  type DatasetNode,
  type DatasetOptions,
  type Draft,
  dataset,
  type ExternalLinkNode,
  externalLink,
  type FileOptions,
  type FilledGroupNode,
  type FilledValue,
  file,
  filledGroup,
  type GroupNode,
  type GroupOptions,
  group,
  type Member,
  type Members,
  type RepeatedDatasetNode,
  repeatedDataset,
  type SoftLinkNode,
  type StreamedDatasetNode,
  type StreamedDatasetOptions,
  softLink,
  streamedDataset,
  type VirtualDatasetNode,
  type VirtualDatasetOptions,
  type VirtualSource,
  virtualDataset,
  type WrittenNode,
} from "./tree.js";
