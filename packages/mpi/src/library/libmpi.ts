// Binds the C functions of the system's MPI library through the FFI package koffi, which is loaded on
// demand.

import { CommunicatorError } from "../communicator.js";
import { MpiStartError } from "../errors.js";
import { type Abi, libraryNames, mpichAbi, openMpiAbi } from "./families.js";

type Memory = ArrayBufferView | null;
type Call<A extends readonly unknown[]> = (...args: A) => number;

/** The MPI functions, which all return an error code. Handles such as `comm` are numbers for MPICH and Open MPI. */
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

/** The argument types of each function: `h` for a handle, `i` for an int and `m` for a pointer to memory. */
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
  /** The first line of the library's version string. */
  readonly version: string;
  readonly calls: Functions;
  /** Checks a return code. @throws CommunicatorError with the library's error message */
  check(code: number): void;
  /** Allocates memory into which a function can write a handle. */
  newHandle(): BigInt64Array | Int32Array;
}

const versionBytes = 8192;
const errorBytes = 1024;

/**
 * Loads the MPI library.
 *
 * @param isOpenMpi - whether to try Open MPI before MPICH
 * @param path - a specific library to load instead of searching by name
 * @throws MpiStartError if koffi or the library is missing
 */
export async function loadLibmpi(isOpenMpi: boolean, path: string | undefined): Promise<Libmpi> {
  const koffi = await loadKoffi();
  const names = path === undefined ? libraryNames(isOpenMpi) : [path];
  // Load the symbols globally, because Open MPI's plugins look them up in the global namespace.
  const library = loadFirstAvailable(names, (name) =>
    koffi.load(name, { global: true, lazy: true }),
  );
  const versionBuffer = Buffer.alloc(versionBytes);
  const length = new Int32Array(1);
  library.func("MPI_Get_library_version", "int", ["void *", "void *"])(versionBuffer, length);
  const [version = ""] = versionBuffer.toString("latin1", 0, length[0]).split(/[\n\0]/);
  const addressOf = (symbol: string) => Number(koffi.address(library.symbol(symbol)));
  const abi = /Open MPI/.test(version) ? openMpiAbi(addressOf) : mpichAbi;
  const types = { h: abi.handle, i: "int", m: "void *" };
  const calls = Object.fromEntries(
    Object.entries(signatures).map(([name, signature]) => {
      const argumentTypes = [...signature].map((letter) => types[letter as keyof typeof types]);
      return [name, library.func(`MPI_${name}`, "int", argumentTypes)];
    }),
  ) as unknown as Functions;
  const errorString = library.func("MPI_Error_string", "int", ["int", "void *", "void *"]);
  return {
    abi,
    version,
    calls,
    check(code) {
      if (code === 0) return;
      const messageBuffer = Buffer.alloc(errorBytes);
      errorString(code, messageBuffer, length);
      throw new CommunicatorError(`MPI says: ${messageBuffer.toString("latin1", 0, length[0])}`);
    },
    newHandle: () => (abi.handle === "int" ? new Int32Array(1) : new BigInt64Array(1)),
  };
}

type Koffi = typeof import("koffi");

async function loadKoffi(): Promise<Koffi> {
  try {
    const koffiModule = await import("koffi");
    return (koffiModule as unknown as { default?: Koffi }).default ?? koffiModule;
  } catch (cause) {
    throw new MpiStartError(
      "The package koffi is missing, through which node calls MPI\n" +
        "  what to do: npm install koffi, where @acme/acme is installed; if pip has installed " +
        "acme, install it again from its repository, on this kind of machine",
      cause,
    );
  }
}

function loadFirstAvailable<T>(names: readonly string[], load: (name: string) => T): T {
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
