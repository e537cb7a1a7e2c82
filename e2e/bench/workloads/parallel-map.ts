// ParallelMap with files, against the program it is named after: ACME on the dask it accepts.
// How processes are started is not known here.
import { readFileSync } from "node:fs";
import { measureCpu } from "../cpu-meter.js";
import type { Repetition } from "../repetition.js";
import { type Sample, times, type Workload } from "../workload.js";

const withinMs = 120_000;
const calls = 500;
const hdf5Signature = "\x89HDF\r\n\x1a\n";

interface Outcome {
  readonly milliseconds: number;
  /** Of ACME alone. */
  readonly picklesMilliseconds?: number;
}

async function run(repetition: Repetition): Promise<Sample> {
  const synced = await mapOnce(repetition);
  const { milliseconds: twoCallsMillis } = await mapOnce(repetition, { calls: 2 });
  const millisPerCall = synced.milliseconds / calls;
  const pickles = synced.picklesMilliseconds;
  if (repetition.system === "dask") {
    // ACME never syncs: there is one time to compare both of ours with.
    const more = pickles === undefined ? {} : { picklesPerCall: pickles / calls };
    return { millisPerCall, twoCallsMillis, unsyncedPerCall: millisPerCall, ...more };
  }
  const unsynced = await mapOnce(repetition, { fsync: false });
  const warm = repetition.system === "acme" && (await mapOnce(repetition, { roundsBefore: 9 }));
  return {
    ...(warm && { warmPerCall: warm.milliseconds / calls }),
    millisPerCall,
    twoCallsMillis,
    unsyncedPerCall: unsynced.milliseconds / calls,
  };
}

/** All processes anew: the second map of one cluster finds its code compiled. */
async function mapOnce(repetition: Repetition, otherwise: object = {}): Promise<Outcome> {
  await repetition.endAll();
  const { folder, site, system } = repetition;
  const command = repetition.commands.program("parallel-map", {
    calls,
    folder,
    fsync: true,
    ...otherwise,
  });
  if (system === "dask") {
    if (site.esiAcme === undefined) throw new Error("esi-acme is not installed");
    // Where tasks look for the function, and where ACME writes what it was not asked to write.
    Object.assign(command, { file: site.esiAcme.python, cwd: folder });
  }
  const program = repetition.start(command);
  await program.line("ready", withinMs);
  const end = measureCpu([program.group]);
  program.send("go");
  const { container, ...outcome } = JSON.parse(await program.line("done", withinMs));
  repetition.disturbedBy(end());
  const begins = readFileSync(container).subarray(0, hdf5Signature.length).toString("latin1");
  if (begins !== hdf5Signature) throw new Error(`${container} is no HDF5 file`);
  return outcome;
}

export const parallelMap: Workload = {
  name: "parallel-map",
  measures:
    "ParallelMap of 500 tiny calls on a local cluster of 2 workers that is up, an HDF5 file per " +
    "call and a container, each synced to the disk; then the same with fresh processes and unsynced, " +
    'as ACME writes; "dask" is ACME from its newest release, on the dask that it accepts, and "node" ' +
    "two processes that do nothing but write such files; warm: the tenth map of a cluster; " +
    "two calls: a first map that has no more",
  figures: [
    {
      name: "millisPerCall",
      unit: "ms/call",
      better: "less",
      must: [times(3, "dask")],
      moonshot: [times(10, "dask")],
    },
    {
      name: "unsyncedPerCall",
      unit: "ms/call",
      better: "less",
      must: [times(3, "dask")],
      moonshot: [times(10, "dask")],
    },
    { name: "twoCallsMillis", unit: "ms", better: "less" },
    { name: "warmPerCall", unit: "ms/call", better: "less" },
    { name: "picklesPerCall", unit: "ms/call", better: "less" },
  ],
  systems: ["acme", "dask", "node"],
  schemes: ["tcp"],
  bound:
    "code that runs for the first time: see the map of two calls, which opens the folder, loads what stores " +
    "results into the workers, and writes records and containers",
  next: "run less code on the whole way, since both cores are busy",
  run,
};
