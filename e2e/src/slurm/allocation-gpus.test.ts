// However an allocation has asked for its GPUs, each call gets one of its own.
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { allocationPlace } from "./in-allocation.js";

beforeAll(() => void vi.stubEnv("ACME_FARM_GPUS", "2"));
afterAll(() => void vi.unstubAllEnvs());

const all = ["a 0", "a 1", "b 0", "b 1"];

it.for<[string, string[]]>([
  ["--ntasks-per-node=2 --gres=gpu:2", all],
  ["--ntasks-per-node=2 --gpus-per-node=fake:2", all],
  ["--ntasks-per-node=2 --gpus=4", all],
  ["--ntasks-per-node=2 --gpus-per-task=1", all],
  ["--gpus=4 --cpus-per-gpu=1 --mem-per-gpu=1000", all],
  ["--exclusive --mem=0", all],
  ["--ntasks-per-node=2 --gpus=3", ["a 0", "a 1", "b 0"]],
])(
  "runs a call on each GPU of salloc -N2 %s",
  { timeout: 120_000 },
  async ([request, gpus], context) => {
    const { inside, mapOf, results } = await allocationPlace(context);
    // Each call waits for all others. A worker that finds no GPU in its step would make up numbers.
    const script = `mkdir -p began/$1; until set -- began/*; [ $# = ${gpus.length} ]; do sleep 0.2; done
    echo -n "$SLURMD_NODENAME \${SLURM_GPUS_ON_NODE:+$CUDA_VISIBLE_DEVICES}"`;
    mapOf(script, "");
    const map = `acme map --command './call.sh {0}' --input 0:${gpus.length} -o out --allocation`;
    const salloc = ["salloc", "-N2", ...request.split(" ")];
    const { exitCode, stderr } = await inside(salloc, `${map} --gpus-per-call 1 --time-limit 40`);
    expect(exitCode, stderr).toBe(0);
    const seen = (await results()) as string[];
    const fuller = seen.find((one) => one.endsWith(" 1"))?.split(" ")[0] as string;
    expect(seen.map((one) => one.replace(fuller, "a").replace(/node\d+/, "b")).sort()).toEqual(
      gpus,
    );
  },
);
