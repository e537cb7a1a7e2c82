// Maps whose results are large arrays, beside ACME and beside the least that writing them can cost.
// How processes are started is not known here.
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Repetition, workMs } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

interface Size {
  readonly calls: number;
  readonly side: number;
}

/** With new processes, and without the results of the run before, which the disk may still be writing. */
async function mapOnce(repetition: Repetition, size: Size, options: object): Promise<Sample> {
  const folder = mkdtempSync(join(repetition.folder, "results-"));
  const parameters = { ...size, options, folder };
  const command =
    repetition.system === "node"
      ? repetition.command("matrix-floor.js", parameters)
      : repetition.commandFor("matrix-map", parameters);
  // ACME writes into its working directory what it was not asked to write.
  const program = repetition.startProgram({ ...command, cwd: folder });
  await program.line("ready", workMs);
  const { figures } = await repetition.work(program);
  await repetition.stop();
  rmSync(folder, { recursive: true });
  return figures;
}

function matrices(name: string, { calls, side }: Size, slow?: true): Workload {
  return {
    name,
    measures:
      `ParallelMap of ${calls} calls that each return ${side} × ${side} float64, with resultShape, on a ` +
      'local cluster of 2 workers that is up. "dask" is ACME, which neither syncs nor copies; "node" is ' +
      "two processes that make the same arrays, and write the same bytes with the same syncs",
    others: ["dask", "node"],
    environment: "esi-acme",
    insecure: true,
    ...(slow && { slow }),
    async run(repetition) {
      const size = { calls: repetition.quick ? calls / 10 : calls, side };
      const usual = await mapOnce(repetition, size, {});
      const likeAcme = { container: "linked", fsync: false };
      const linked =
        repetition.system === "dask" ? usual : await mapOnce(repetition, size, likeAcme);
      return {
        "time (s)": usual.milliseconds! / 1000,
        "linked, unsynced (s)": linked.milliseconds! / 1000,
        ...(repetition.isOurs && {
          "client's peak above idle (MB)": usual.clientMb!,
          "a worker's peak above idle (MB)": usual.workerMb!,
        }),
      };
    },
  };
}

export const results: readonly Workload[] = [
  matrices("results-557kb", { calls: 400, side: 264 }),
  matrices("results-50mb", { calls: 30, side: 2_500 }),
  matrices("results-15gb", { calls: 300, side: 2_500 }, true),
];
