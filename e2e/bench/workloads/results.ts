// Maps whose results are large arrays, beside ACME and beside the least that writing them can cost.
// How processes are started is not known here.
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { repository } from "#e2e/harness/circumstances.js";
import { type Repetition, workMs } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const file = join(repository, "e2e/bench/python/matrix-map.py");

export interface Size {
  readonly calls: number;
  readonly side: number;
  /** ACME's program also reports how long it takes until its files are on the disk. */
  readonly syncs?: true;
}

/** With new processes, and without the results of the run before, which the disk may still be writing. */
export async function mapOnce(
  repetition: Repetition,
  size: Size,
  options: object,
): Promise<Sample> {
  const folder = mkdtempSync(join(repetition.folder, "results-"));
  const parameters = { ...size, options, folder, ...("python" in options && { file }) };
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

/** From the command in a shell to the finished container. @param flags - further flags of `acme map` */
export async function commandSeconds(
  repetition: Repetition,
  size: Size,
  flags: readonly string[] = [],
): Promise<number> {
  const folder = mkdtempSync(join(repetition.folder, "results-"));
  const { calls, side } = size;
  const words = [
    ...[join(repetition.checkout, "packages/acme/bin/acme.js"), "map", `${file}#matrix`],
    ...["-i", `0:${calls}`, "-s", `${side}`, "--result-shape", `_,${side},${side}`],
    ...["--python", repetition.python, "--local", "-w", "2", "-o", "out", ...flags],
  ];
  const command = repetition.isOurs
    ? { file: process.execPath, args: words }
    : repetition.commandFor("matrix-map", { ...size, folder });
  const startMs = performance.now();
  // Without a line to wait for, the script of ACME goes straight through.
  await repetition.measure(() => execa(command.file, command.args, { cwd: folder, input: "" }));
  const seconds = (performance.now() - startMs) / 1000;
  rmSync(folder, { recursive: true });
  return seconds;
}

function ofPython(name: string, { calls, side }: Size): Workload {
  return {
    name,
    measures:
      `a Python function that returns ${side} × ${side} float64, ${calls} times, with a result shape, on 2 ` +
      'workers: on a cluster that is up, and from the shell to the end of the process. "dask" is ACME',
    others: ["dask"],
    environment: "esi-acme",
    insecure: true,
    async run(repetition) {
      const size = { calls: repetition.quick ? calls / 10 : calls, side };
      const seconds = async (options: object) =>
        (await mapOnce(repetition, size, options)).milliseconds! / 1000;
      return {
        "time (s)": await seconds({ python: repetition.python }),
        ...(repetition.isOurs && { "the same in JavaScript (s)": await seconds({}) }),
        "with start-up (s)": await commandSeconds(repetition, size),
      };
    },
  };
}

export const pythonResults: readonly Workload[] = [
  ofPython("function-tiny", { calls: 500, side: 2 }),
  ofPython("function-557kb", { calls: 400, side: 264 }),
  ofPython("function-50mb", { calls: 30, side: 2_500 }),
];

export const results: readonly Workload[] = [
  matrices("results-557kb", { calls: 400, side: 264 }),
  matrices("results-50mb", { calls: 30, side: 2_500 }),
  matrices("results-15gb", { calls: 300, side: 2_500 }, true),
];
