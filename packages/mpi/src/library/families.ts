// The ABIs of the two families of MPI libraries, MPICH and Open MPI: their file names, and the constants
// that C programs get from `mpi.h`.

/** Maps our datatype names to the suffixes of Open MPI's symbols. */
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
export interface Abi {
  /** The C type of handles such as `MPI_Comm`: an int in MPICH, and a pointer in Open MPI. */
  readonly handle: "int" | "intptr_t";
  readonly world: number;
  readonly errorsReturn: number;
  readonly types: Readonly<Record<TypeName, number>>;
  readonly ops: Readonly<Record<OpName, number>>;
  readonly anySource: number;
  /** The indices of the source and the tag in an `MPI_Status` viewed as an Int32Array. */
  readonly statusSource: number;
  readonly statusTag: number;
}

export const anyTag = -1;
/** `MPI_UNDEFINED`, the color of a rank that joins no part of a split. */
export const undefinedColor = -32766;

/** MPICH, Intel MPI, MVAPICH and others of the MPICH ABI initiative. */
export const mpichAbi: Abi = {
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
 * Returns the ABI of Open MPI, whose handles are the addresses of objects in the library.
 *
 * @param addressOf - returns the address of an exported symbol
 */
export function openMpiAbi(addressOf: (symbol: string) => number): Abi {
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

/** Returns the library names to try, starting with the family that matches the launcher. */
export const libraryNames = (isOpenMpi: boolean): readonly string[] => [
  ...(isOpenMpi ? openMpiNames : mpichNames),
  ...(isOpenMpi ? mpichNames : openMpiNames),
  "libmpi.so",
];
