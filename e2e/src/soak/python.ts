// Python programs on our scheduler while their workers and nannies are killed, many times over:
// right results and nothing else.
import { installShared } from "../harness/python-environments.js";
import { killDuring, survivorWorks, type Victim } from "../python/kills.js";
import { Random } from "../sim/random.js";
import type { Findings, SoakOptions } from "./findings.js";

const usualMinutes = 20;
const victims: readonly Victim[] = ["worker", "nannied worker", "nanny"];
const mostKills = 4;
/** Kills come after shares of the work between these. */
const share = { least: 0.02, most: 0.88 };

export async function python(findings: Findings, { minutes }: SoakOptions): Promise<void> {
  const seed = Date.now() % 1_000_000;
  findings.note("seed", seed);
  const chance = new Random(seed);
  const random = () => chance.between(0, 1);
  const shared = { python: installShared("python").python, size: 256, workers: 3, random };
  const untilMs = performance.now() + (minutes ?? usualMinutes) * 60_000;
  const all = { rounds: 0, kills: 0 };
  for (; performance.now() < untilMs; all.rounds++) {
    const work = survivorWorks[all.rounds % survivorWorks.length]!;
    const victim = victims[Math.floor(all.rounds / survivorWorks.length) % victims.length]!;
    const shares = Array.from({ length: 1 + Math.floor(random() * mostKills) }, () =>
      chance.between(share.least, share.most),
    );
    // The first worker to be busy is the one that unfolds the graph.
    const first = work === "unfold" ? [0] : [];
    const after = [...first, ...shares.toSorted((a, b) => a - b)];
    const name = `round ${all.rounds + 1}, ${work}, kills of a ${victim}`;
    await findings.part(name, async () => {
      const { found, right, kills } = await killDuring({ ...shared, work, victim, after });
      all.kills += kills;
      findings.check(found === right, `${name}, after ${after}: ${found}, not ${right}`);
    });
  }
  findings.note("all", all);
}
