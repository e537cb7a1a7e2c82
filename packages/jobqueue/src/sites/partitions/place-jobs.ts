// `placeJobs` finds the SLURM partition in which the worker jobs will run, since its limits determine their size.
// It also decides whether the job script names that partition. Submit plugins and reservations choose a partition
// only for jobs that name none, and some sites refuse jobs that name one. So unless the user has chosen a
// partition, acme names one only if the jobs could not run otherwise.
import { lastValue } from "../../drivers/slurm/sbatch-options.js";
import { parseMemory } from "../memory-request.js";
import type { Setup } from "../setup-options.js";
import { genericSite, type Site } from "../site.js";
import { choosePartition } from "./choose-partition.js";
import type { Partition } from "./partitions.js";
import type { TestAnswer } from "./test-submission.js";

export interface Placement {
  /** The partition whose limits and defaults size the jobs. */
  readonly partition: Partition;
  /** The partition that acme writes into the job script. Undefined if it leaves the choice to others. */
  readonly queue?: string | undefined;
  /** True if SLURM did not say where the jobs go, so that messages must not claim to know. */
  readonly isGuess?: boolean;
  /** SLURM's answer, if it was asked about the jobs as they are now placed. */
  readonly answer?: TestAnswer;
  readonly warning?: string;
}

export interface PlacementContext {
  /** The partitions that `sinfo` shows. */
  readonly partitions: readonly Partition[];
  /** Lists the hidden partitions too. */
  listAll(): Promise<readonly Partition[]>;
  /** The `queue` of the configuration. */
  readonly configured: string | null;
  /** Tests a job that asks only for what the user has specified. */
  test(): Promise<TestAnswer>;
}

/** @throws JobOptionError if the named partition is not available, or none is suitable */
export async function placeJobs(
  setup: Setup,
  site: Site,
  context: PlacementContext,
): Promise<Placement> {
  const { partitions } = context;
  const excluded = site.excludedPartitions ?? genericSite.excludedPartitions;
  const choose = (wanted: string) =>
    choosePartition(partitions, {
      wanted,
      needMib: setup.estimateMib ?? parseMemory(setup.memPerWorker),
      excluded,
      sizeInName: site.sizeInName ?? null,
      marginMib: setup.marginMib,
    });
  const explicitPlacement = (partition: Partition) => ({ partition, queue: partition.name });
  if (setup.partition !== null) return explicitPlacement(choose(setup.partition));

  // Returns a partition named in a comma-separated list, looking among the hidden ones if necessary.
  const find = async (list: string | null | undefined) => {
    const isListed = ({ name }: Partition) => list?.split(",").includes(name);
    return list
      ? (partitions.find(isListed) ?? (await context.listAll()).find(isListed))
      : undefined;
  };
  const defaultPartition = partitions.find(({ isDefault }) => isDefault);
  const fallback = () => choose(defaultPartition?.name ?? "auto");
  const directiveQueue = lastValue(setup.cluster.jobExtraDirectives ?? [], ["--partition", "-p"]);
  const requestedQueue = directiveQueue ?? setup.cluster.queue ?? context.configured;
  const userPartition = await find(requestedQueue);
  // One configuration file may serve several clusters.
  if (requestedQueue !== null && directiveQueue === undefined && userPartition === undefined)
    return {
      ...explicitPlacement(fallback()),
      warning: `the configured queue ${requestedQueue} does not exist here`,
    };

  const answer = await context.test();
  const reported = await find(answer.partition);
  if (reported !== undefined) {
    const isExcluded = requestedQueue === null && excluded.includes(reported.name);
    return isExcluded ? explicitPlacement(choose("auto")) : { partition: reported, answer };
  }
  if (requestedQueue === null && defaultPartition === undefined && mayLackPartition(answer))
    return explicitPlacement(fallback());
  return { partition: userPartition ?? fallback(), isGuess: userPartition === undefined, answer };
}

/** Whether the test job may have failed for naming no partition. A timeout counts, since few sites choose one. */
const mayLackPartition = ({ failure }: TestAnswer): boolean =>
  failure !== undefined && (failure.timedOut || /partition|queue/i.test(failure.stderr));
