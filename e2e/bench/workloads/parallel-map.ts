// ParallelMap with files, against the program it is named after: ACME on the Dask that it accepts.
// How processes are started is not known here.
import { readFileSync } from "node:fs";
import { type Repetition, workMs } from "../repetition.js";
import type { Workload } from "../workload.js";

const calls = 500;
const hdf5Signature = "\x89HDF\r\n\x1a\n";

/** All processes anew: the second map of one cluster finds its code compiled. */
async function mapMs(repetition: Repetition, otherwise: object = {}): Promise<number> {
  await repetition.stop();
  const command = repetition.commandFor("parallel-map", { calls, fsync: true, ...otherwise });
  // ACME writes into its working directory what it was not asked to write.
  const program = repetition.startProgram({ ...command, cwd: repetition.folder });
  await program.line("ready", workMs);
  const { figures } = await repetition.work(program);
  const container = String(figures.container);
  const begins = readFileSync(container).subarray(0, hdf5Signature.length).toString("latin1");
  if (begins !== hdf5Signature) throw new Error(`${container} is no HDF5 file`);
  return figures.milliseconds!;
}

export const parallelMap: Workload = {
  name: "parallel-map",
  measures:
    "ParallelMap of 500 tiny calls on a local cluster of 2 workers that is up, an HDF5 file per " +
    'call and a container, each synced to the disk; "dask" is ACME from its newest release, which ' +
    'never syncs, and "node" two processes that only write such files; warm: the tenth map',
  others: ["dask", "node"],
  environment: "esi-acme",
  insecure: true,
  async run(repetition) {
    const synced = await mapMs(repetition);
    const neverSyncs = repetition.system === "dask";
    const unsynced = neverSyncs ? synced : await mapMs(repetition, { fsync: false });
    return {
      "time (ms/call)": synced / calls,
      "unsynced (ms/call)": unsynced / calls,
      "a first map of two calls (ms)": await mapMs(repetition, { calls: 2 }),
      ...(repetition.isOurs && {
        "warm (ms/call)": (await mapMs(repetition, { roundsBefore: 9 })) / calls,
      }),
    };
  },
};
