// The package's size and count limits, with the reason for each. They follow from the format or the kernel,
// and are not configurable.

/** One header message holds at most this many bytes (a 16-bit length): HDF5's attribute limit. */
export const MESSAGE_MAX_BYTES = 65_535;

/** The most links stored in a group's header. Readers search these linearly, so larger groups use a B-tree. */
export const COMPACT_LINKS_MAX = 32;

/** A group that shrinks below this many links may be turned back to compact by libhdf5. */
export const DENSE_LINKS_MIN = 24;

/** HDF5's limit for the block that holds the links of a large group: some 20 million links. */
export const LINK_BLOCK_MAX_BYTES = 2 ** 31;

/** One global heap collection counts its objects with 16 bits; index 0 is its free space. */
export const HEAP_OBJECTS_MAX = 65_535;

/** A collection is closed above this size: readers load whole collections to fetch one string. */
export const HEAP_COLLECTION_BYTES = 1 << 20;

/** HDF5 refuses collections smaller than this. */
export const HEAP_COLLECTION_MIN_BYTES = 4096;

/** HDF5's own limit for dimensions. */
export const RANK_MAX = 32;

/** Larger arrays are stored without compression: one chunk is deflated in one piece in memory. */
export const GZIP_MAX_BYTES = 2 ** 30;

/** Blocks below this size are copied into a shared buffer. Larger blocks are written without copying. */
export const COALESCE_BELOW_BYTES = 16_384;

/** Linux takes at most 1024 pieces per writev. */
export const WRITE_PIECES_MAX = 1024;

/**
 * Linux stops one write near 2 GiB and macOS refuses it. No call asks for more than this, which
 * also bounds how long computing the checksum of one batch holds up the event loop (about 0.1 s).
 */
export const WRITE_CALL_MAX_BYTES = 2 ** 28;

/** The size of the reused buffer for streamed datasets. Allocating per piece would cause page faults. */
export const STREAM_BUFFER_BYTES = 2 ** 22;

/** Bytes written between background flushes of a large file, which let disk I/O overlap with writing. */
export const FLUSH_AHEAD_BYTES = 2 ** 24;

/**
 * A batch starts to flush a file of this size as soon as it is written, so that the disk works during the
 * next call. For smaller files the cost is in the number of flushes, so they are flushed together.
 */
export const EAGER_FLUSH_MIN_BYTES = 2 ** 21;

/** The usual block size of XFS and Btrfs. Two files can share data that has the same offset within a block. */
export const SHARED_BLOCK_BYTES = 4096;

/** Arrays of at least this size are block-aligned, which costs under 2 % of space, and are copied by the kernel. */
export const SHARED_MIN_BYTES = 2 ** 18;

/** Node 20 cannot view more than 4 GiB as bytes, so larger arrays become several blocks. */
export const BLOCK_MAX_BYTES = 2 ** 30;

/** How many names to try for a temporary file. An earlier process with the same id may have left stale files. */
export const TEMPORARY_NAMES_MAX = 16;

/**
 * More virtual sources than this can make a reader run out of open files (usual soft limit 1024),
 * upon which HDF5 silently shows the fill value. Callers should warn above it.
 */
export const VIRTUAL_SOURCES_SAFE_MAX = 900;

/** The most links to read from one group, to bound memory use. */
export const INSPECTED_LINKS_MAX = 10_000_000;

/** The size of the first read when inspecting a file. It covers a result's headers, and its array if that is small. */
export const INSPECT_READ_BYTES = 16_384;

/** The size of the buffers from which `joinBlocks` cuts short copies. */
export const COPY_POOL_BYTES = 2 ** 18;
