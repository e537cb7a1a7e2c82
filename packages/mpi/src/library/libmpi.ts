// The system's MPI library, called as a C program calls it. Loads koffi, which does that, only when a
// team starts. Knows functions and their arguments, not what they are good for.
import { CommunicatorError } from "../communicator.js";
import { MpiStartError } from "../errors.js";

type Memory = ArrayBufferView | null;
type Call<A extends readonly unknown[]> = (...args: A) => number;

/** Functions of MPI; each gives its error code. `comm` and other handles are numbers in both families. */
interface Functions {
  Init_thread: Call<[argc: null, argv: null, level: number, provided: Int32Array]>;
  Finalize: Call<[]>;
  Comm_rank: Call<[comm: number, rank: Int32Array]>;
  Comm_size: Call<[comm: number, size: Int32Array]>;
  Comm_set_errhandler: Call<[comm: number, handler: number]>;
  Comm_group: Call<[comm: number, group: Memory]>;
  Group_incl: Call<[group: number, count: number, ranks: Int32Array, newGroup: Memory]>;
  Group_free: Call<[group: Memory]>;
  Comm_create_group: Call<[comm: number, group: number, tag: number, newComm: Memory]>;
  Comm_split: Call<[comm: number, color: number, key: number, newComm: Memory]>;
  Comm_dup: Call<[comm: number, newComm: Memory]>;
  Comm_free: Call<[comm: Memory]>;
  Barrier: Call<[comm: number]>;
  Bcast: Call<[data: Memory, count: number, type: number, root: number, comm: number]>;
  Reduce: Call<
    [data: Memory, out: Memory, count: number, type: number, op: number, root: number, comm: number]
  >;
  Allreduce: Call<
    [data: Memory, out: Memory, count: number, type: number, op: number, comm: number]
  >;
  Send: Call<[data: Memory, count: number, type: number, to: number, tag: number, comm: number]>;
  Recv: Call<
    [
      data: Memory,
      count: number,
      type: number,
      from: number,
      tag: number,
      comm: number,
      status: Memory,
    ]
  >;
  Iprobe: Call<[from: number, tag: number, comm: number, flag: Int32Array, status: Memory]>;
}

/** Argument by argument: a handle, an int, or memory. */
const signatures: Readonly<Record<keyof Functions, string>> = {
  Init_thread: "mmim",
  Finalize: "",
  Comm_rank: "hm",
  Comm_size: "hm",
  Comm_set_errhandler: "hh",
  Comm_group: "hm",
  Group_incl: "himm",
  Group_free: "m",
  Comm_create_group: "hhim",
  Comm_split: "hiim",
  Comm_dup: "hm",
  Comm_free: "m",
  Barrier: "h",
  Bcast: "mihih",
  Reduce: "mmihhih",
  Allreduce: "mmihhh",
  Send: "mihiih",
  Recv: "mihiihm",
  Iprobe: "iihmm",
};

/** A loaded library. */
export interface Libmpi {
  readonly abi: Abi;
  /** First line of what it says of itself. */
  readonly version: string;
  readonly calls: Functions;
  /** @throws CommunicatorError with the library's words if a call has failed */
  check(code: number): void;
  /** Memory for a handle that a call gives. */
  newHandle(): BigInt64Array | Int32Array;
}

const versionBytes = 8192;
const errorBytes = 1024;

/**
 * @param isOpenMpi - which family to look for first
 * @param path - a library to take in place of those known by name
 * @throws MpiStartError if there is no koffi or no library
 */
export async function loadLibmpi(isOpenMpi: boolean, path: string | undefined): Promise<Libmpi> {
  const koffi = await loadKoffi();
  const names = path === undefined ? libraryNames(isOpenMpi) : [path];
  // Parts of OpenMPI that it loads itself look for the library's symbols among all.
  const library = firstOf(names, (name) => koffi.load(name, { global: true, lazy: true }));
  const text = Buffer.alloc(versionBytes);
  const length = new Int32Array(1);
  library.func("MPI_Get_library_version", "int", ["void *", "void *"])(text, length);
  const [version = ""] = text.toString("latin1", 0, length[0]).split(/[\n\0]/);
  const addressOf = (symbol: string) => Number(koffi.address(library.symbol(symbol)));
  const abi = /Open MPI/.test(version) ? openMpiAbi(addressOf) : mpichAbi;
  const types = { h: abi.handle, i: "int", m: "void *" };
  const calls = Object.fromEntries(
    Object.entries(signatures).map(([name, signature]) => {
      const given = [...signature].map((letter) => types[letter as keyof typeof types]);
      return [name, library.func(`MPI_${name}`, "int", given)];
    }),
  ) as unknown as Functions;
  const errorString = library.func("MPI_Error_string", "int", ["int", "void *", "void *"]);
  return {
    abi,
    version,
    calls,
    check(code) {
      if (code === 0) return;
      const words = Buffer.alloc(errorBytes);
      errorString(code, words, length);
      throw new CommunicatorError(`MPI says: ${words.toString("latin1", 0, length[0])}`);
    },
    newHandle: () => (abi.handle === "int" ? new Int32Array(1) : new BigInt64Array(1)),
  };
}

type Koffi = typeof import("koffi");

async function loadKoffi(): Promise<Koffi> {
  try {
    const loaded = await import("koffi");
    return (loaded as unknown as { default?: Koffi }).default ?? loaded;
  } catch (cause) {
    throw new MpiStartError(
      "The package koffi is missing, through which node calls MPI\n" +
        "  what to do: npm install koffi, where @acme/acme is installed",
      cause,
    );
  }
}

function firstOf<T>(names: readonly string[], load: (name: string) => T): T {
  const problems: string[] = [];
  for (const name of names) {
    try {
      return load(name);
    } catch (error) {
      problems.push(`  ${name}: ${(error as Error).message}`);
    }
  }
  throw new MpiStartError(
    `No MPI library can be loaded:\n${problems.join("\n")}\n` +
      "  what to do: install OpenMPI or MPICH, or load its module (`module load openmpi`); a library in " +
      "a place of its own is found through LD_LIBRARY_PATH",
  );
}

// The two families of MPI libraries as their binaries want them: names to load, and the values that C
// programs get from `mpi.h`. Loads nothing.

/** Names as `mpi.h` has them, without their prefix. */
const typeNames = {
  BYTE: "byte",
  INT8: "int8_t",
  UINT8: "uint8_t",
  INT16: "int16_t",
  UINT16: "uint16_t",
  INT32: "int32_t",
  UINT32: "uint32_t",
  INT64: "int64_t",
  UINT64: "uint64_t",
  FLOAT: "float",
  DOUBLE: "double",
} as const;

export type TypeName = keyof typeof typeNames;
export type OpName = "SUM" | "PROD" | "MIN" | "MAX";

/** What differs between the families. */
interface Abi {
  /** Handles (`MPI_Comm` and others) are ints, or addresses. */
  readonly handle: "int" | "intptr_t";
  readonly world: number;
  readonly errorsReturn: number;
  readonly types: Readonly<Record<TypeName, number>>;
  readonly ops: Readonly<Record<OpName, number>>;
  readonly anySource: number;
  /** Where an `MPI_Status` of int32 has them. */
  readonly statusSource: number;
  readonly statusTag: number;
}

export const anyTag = -1;
/** The colour of who is in no part of a split. */
export const undefinedColor = -32766;

/** MPICH, Intel MPI, MVAPICH and others of the MPICH ABI initiative. */
const mpichAbi: Abi = {
  handle: "int",
  world: 0x44000000,
  errorsReturn: 0x54000001,
  types: {
    BYTE: 0x4c00010d,
    INT8: 0x4c000137,
    UINT8: 0x4c00013b,
    INT16: 0x4c000238,
    UINT16: 0x4c00023c,
    INT32: 0x4c000439,
    UINT32: 0x4c00043d,
    INT64: 0x4c00083a,
    UINT64: 0x4c00083e,
    FLOAT: 0x4c00040a,
    DOUBLE: 0x4c00080b,
  },
  ops: { SUM: 0x58000003, PROD: 0x58000004, MIN: 0x58000002, MAX: 0x58000001 },
  anySource: -2,
  statusSource: 2,
  statusTag: 3,
};

/**
 * OpenMPI, whose handles are the addresses of objects in the library.
 *
 * @param addressOf - of an exported symbol
 */
function openMpiAbi(addressOf: (symbol: string) => number): Abi {
  const types = Object.entries(typeNames).map(([name, symbol]) => [
    name,
    addressOf(`ompi_mpi_${symbol}`),
  ]);
  const ops = ["SUM", "PROD", "MIN", "MAX"].map((name) => [
    name,
    addressOf(`ompi_mpi_op_${name.toLowerCase()}`),
  ]);
  return {
    handle: "intptr_t",
    world: addressOf("ompi_mpi_comm_world"),
    errorsReturn: addressOf("ompi_mpi_errors_return"),
    types: Object.fromEntries(types) as Abi["types"],
    ops: Object.fromEntries(ops) as Abi["ops"],
    anySource: -1,
    statusSource: 0,
    statusTag: 1,
  };
}

const openMpiNames = ["libmpi.so.40", "libmpi.40.dylib"];
const mpichNames = ["libmpich.so.12", "libmpi.so.12", "libmpi.12.dylib"];

/** Names of libraries, the one first that fits whoever started this process. */
const libraryNames = (isOpenMpi: boolean): readonly string[] => [
  ...(isOpenMpi ? openMpiNames : mpichNames),
  ...(isOpenMpi ? mpichNames : openMpiNames),
  "libmpi.so",
];
