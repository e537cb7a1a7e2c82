// What it costs to store results, in both languages: beside ACME, beside the least that two synced
// copies can cost, and beside joblib. How a map is started and timed is in results.ts.
import { execa } from "execa";
import type { Repetition } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";
import { commandSeconds, mapOnce, type Size } from "./results.js";

const likeAcme = { container: "linked", fsync: false };
const float64Bytes = 8;

const sizeFor = ({ quick }: Repetition, { calls, side }: Size): Size => ({
  calls: quick ? calls / 10 : calls,
  side,
});

/** No system is to wait for the disk because of what another has written or deleted. */
async function mapOnQuietDisk(repetition: Repetition, size: Size, options: object) {
  await execa("sync");
  return mapOnce(repetition, size, options);
}

async function ofPeer(repetition: Repetition, size: Size): Promise<Sample> {
  const { milliseconds, syncedMs } = await mapOnQuietDisk(repetition, { ...size, syncs: true }, {});
  return {
    "returned (s)": milliseconds! / 1000,
    "on disk (s)": (syncedMs ?? milliseconds!) / 1000,
  };
}

/** @param isLarge - also on ACME's terms, and with memory, which small results do not show */
async function ofOurs(repetition: Repetition, size: Size, isLarge: boolean): Promise<Sample> {
  const sample: Record<string, number> = {};
  const resultMb = (size.side ** 2 * float64Bytes) / 1e6;
  const languages = { JavaScript: {}, Python: { python: repetition.python } };
  for (const [language, options] of Object.entries(languages)) {
    const usual = await mapOnQuietDisk(repetition, size, options);
    sample[`${language} (s)`] = usual.milliseconds! / 1000;
    if (!isLarge) continue;
    const linked = await mapOnQuietDisk(repetition, size, { ...options, ...likeAcme });
    sample[`${language}, linked and not synced (s)`] = linked.milliseconds! / 1000;
    const peakMb = Math.max(usual.workerMb!, linked.workerMb!);
    sample[`${language}, a worker's peak above idle (results per slot)`] = peakMb / resultMb;
  }
  return sample;
}

function arrays(name: string, fullSize: Size, { isLarge = false } = {}): Workload {
  const { calls, side } = fullSize;
  const floor = '; "floor" is two Python processes that write and sync every array twice';
  return {
    name,
    measures:
      `${calls} calls that each return ${side} × ${side} float64, with a result shape, on a local ` +
      `cluster of 2 workers that is up. "dask" is ACME${floor}`,
    others: ["dask", "floor"],
    environment: "esi-acme",
    insecure: true,
    run(repetition) {
      const size = sizeFor(repetition, fullSize);
      return repetition.isOurs ? ofOurs(repetition, size, isLarge) : ofPeer(repetition, size);
    },
  };
}

async function fromShell(repetition: Repetition, calls: number, flags?: readonly string[]) {
  await execa("sync");
  const size = sizeFor(repetition, { calls, side: 2 });
  return { "from the shell (s)": await commandSeconds(repetition, size, flags) };
}

const tinyCalls = "calls of a Python function that returns 2 × 2 float64, on 2 workers";

export const largeResults = arrays("storage-50mb", { calls: 30, side: 2_500 }, { isLarge: true });

export const smallResults: readonly Workload[] = [
  arrays("storage-557kb", { calls: 400, side: 264 }),
  {
    name: "storage-tiny",
    measures: `500 ${tinyCalls}, from the shell command to its exit. "dask" is ACME`,
    others: ["dask"],
    environment: "esi-acme",
    insecure: true,
    run: (repetition) => fromShell(repetition, 500),
  },
  {
    name: "storage-files",
    measures:
      `10,000 ${tinyCalls}, each with its own file, from the shell command to its exit. ` +
      '"joblib" is its Parallel with Memory',
    others: ["joblib"],
    environment: "functions",
    insecure: true,
    run: (repetition) => fromShell(repetition, 10_000),
  },
  {
    name: "storage-packed",
    measures:
      `10,000 ${tinyCalls}, with --pack, from the shell command to its exit. ` +
      '"joblib" is its Parallel with Memory',
    others: ["joblib"],
    environment: "functions",
    insecure: true,
    run: (repetition) => fromShell(repetition, 10_000, ["--pack"]),
  },
];
