// Runs one workload: every system in turn, then every system again, until there are enough
// repetitions that nobody disturbed. How a repetition runs and how figures are compared is not known here.
import { type Spread, spreadOf } from "#e2e/harness/statistics.js";
import type { SystemName } from "./repetition.js";
import type { Sample } from "./workload.js";

/** Above this share of the machine, what others did is part of the figure. */
const foreignShareLimit = 0.2;
/** How many repetitions are tried for each that is wanted, before disturbed ones are taken. */
const triesPerRepetition = 2;

export interface Taken {
  readonly sample: Sample;
  readonly foreignShare: number;
}

export interface Result {
  readonly systems: readonly SystemName[];
  /** By figure, then by system. */
  readonly figures: Record<string, Partial<Record<SystemName, Spread>>>;
  readonly failures: readonly string[];
  /** Says where disturbed repetitions are among the figures. */
  readonly notes: readonly string[];
}

const isClean = ({ foreignShare }: Taken): boolean => foreignShare <= foreignShareLimit;

/** @param wanted - repetitions by system */
export async function takeTurns(
  wanted: ReadonlyMap<SystemName, number>,
  runOnce: (system: SystemName) => Promise<Taken>,
  { repeatsDisturbed = true } = {},
): Promise<Result> {
  const taken = new Map([...wanted.keys()].map((system) => [system, [] as Taken[]]));
  const failures: string[] = [];
  for (let round = 0; ; round++) {
    const open = [...wanted].filter(([system, count]) => {
      const tries = repeatsDisturbed ? count * triesPerRepetition : count;
      return round < tries && taken.get(system)!.filter(isClean).length < count;
    });
    if (open.length === 0) return { ...summaryOf(taken, wanted), failures };
    // No system is always the one that comes first.
    for (const [system] of round % 2 === 0 ? open : open.reverse()) {
      try {
        taken.get(system)!.push(await runOnce(system));
      } catch (error) {
        failures.push(`${system}: ${inShort(error as Error)}`);
      }
    }
  }
}

/** The first line says who failed, the last ones of what it said why. */
function inShort({ message }: Error): string {
  const [what, ...output] = message.split("\n").filter((line) => line.trim() !== "");
  return [what, ...output.slice(-5)].join(" | ");
}

function summaryOf(
  taken: ReadonlyMap<SystemName, readonly Taken[]>,
  wanted: ReadonlyMap<SystemName, number>,
): Omit<Result, "failures"> {
  const figures: Result["figures"] = {};
  const notes: string[] = [];
  for (const [system, all] of taken) {
    const clean = all.filter(isClean);
    const used = clean.length < wanted.get(system)! ? all : clean;
    if (used.length > clean.length) {
      const disturbed = `${all.length - clean.length} of ${all.length}`;
      notes.push(`${system}: other programs disturbed ${disturbed} repetitions`);
    }
    for (const name of Object.keys(used[0]?.sample ?? {})) {
      figures[name] ??= {};
      figures[name][system] = spreadOf(used.flatMap(({ sample }) => sample[name] ?? []));
    }
  }
  return { systems: [...taken.keys()], figures, notes };
}
