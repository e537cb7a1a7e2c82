// Maps a function that returns a square matrix on a local cluster that is up, and watches the memory of
// client and workers. The Python program of the same name does the same with ACME.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type ComputeMapOptions,
  LocalCluster,
  ParallelMap,
  python,
  range,
  readResults,
} from "@acme/client";
import { idlePythonMb, megabytes, watchPythonPeaks } from "./process-memory.js";
import { answer, check, parametersOf } from "./serve.js";

const { calls, side, folder, options, file } = parametersOf<{
  calls: number;
  side: number;
  folder: string;
  options: ComputeMapOptions<"files">;
  /** Of the same function in Python, which is then called instead. */
  file?: string;
}>();
const cluster = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1 });
const client = await Client.connect(cluster);
await client.waitForWorkers(2);
const workers = Object.keys((await client.schedulerInfo()).workers).map((worker) =>
  client.submit(() => process.pid, [], { workers: [worker], pure: false }),
);
const pids = await client.gather(workers);
const pythonIdleMb = typeof options.python === "string" ? idlePythonMb(options.python) : 0;
await answer(mapOnce);

function matrix(i: number, n: number) {
  return { data: new Float64Array(n * n).fill(i), shape: [n, n] };
}

async function mapOnce(): Promise<object> {
  const outputDir = join(mkdtempSync(join(folder, "map-")), "files");
  const all = [process.pid, ...pids];
  const idle = all.map((pid) => megabytes(pid, "VmRSS"));
  const pythonPeaks = file ? watchPythonPeaks(pids) : undefined;
  const startMs = performance.now();
  const map = new ParallelMap(
    file ? python<typeof matrix>(`${file}:matrix`) : matrix,
    range(calls),
    side,
  );
  await map.compute({ outputDir, client, resultShape: [null, side, side], ...options });
  const milliseconds = performance.now() - startMs;
  const [clientMb, ...workerMb] = all.map((pid, k) => megabytes(pid, "VmHWM") - idle[k]!);
  // The sum of two peaks, which need not coincide, is an upper bound.
  const pythonMb = pythonPeaks?.().map((peakMb) => Math.max(0, peakMb - pythonIdleMb));
  const withPythonMb = workerMb.map((ownMb, k) => ownMb + (pythonMb?.[k] ?? 0));
  const last = await (await readResults(map)).value<{ data: Float64Array }>(calls - 1);
  check(last.data.length === side * side && last.data.at(-1) === calls - 1, "matrix");
  return { milliseconds, clientMb, workerMb: Math.max(...withPythonMb) };
}
