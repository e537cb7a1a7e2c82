// Detects from environment variables that a map which starts its own cluster would leave the enclosing
// SLURM allocation idle.
import { type Frontend, pluralize, spellingFor } from "@acme/runtime/text";

interface MapContext {
  readonly local?: boolean | undefined;
  readonly advice?: Frontend;
}

/** Returns the warning, or undefined if there is no allocation or it is being used. */
export function idleAllocationWarning(
  { local, advice }: MapContext,
  env: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const { SLURM_JOB_ID: jobId, SLURMD_NODENAME: ownNode } = env;
  // If a call of another map started this program, that map is already using the job.
  if (!jobId || env.ACME_WORKER_JOB === jobId) return undefined;
  // Several tasks mean that srun has started copies of this program, which already use the allocation.
  if (Number(env.SLURM_STEP_NUM_TASKS) > 1) return undefined;
  const nodeCount = Number(env.SLURM_JOB_NUM_NODES ?? 1);
  // Check that this process is on an allocated node, since salloc may open its shell on the login node.
  const isOnNode = local === true && ownNode !== undefined;
  if (isOnNode && nodeCount === 1) return undefined;
  const idleNodesText = isOnNode
    ? pluralize(nodeCount - 1, "other node")
    : pluralize(nodeCount, "node");
  const spell = spellingFor(advice);
  const insteadOfLocalText = local ? ` instead of ${spell("local: true", "--local")}` : "";
  return (
    `this map leaves the ${idleNodesText} of SLURM allocation ${jobId} idle; to run in the allocation, give ` +
    `${spell("allocation: true", "--allocation")}${insteadOfLocalText}`
  );
}
