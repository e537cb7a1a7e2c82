// Refuses a `--dependency` on an array index, such as `afterok:123_4`, if job 123 is not an array. The job that
// `acme sbatch --parsable` prints is not one. SLURM would assume that `123_4` ended long ago, and start the
// dependent job at once.
import { MapUsageError } from "../errors.js";
import type { Directives } from "./directives.js";
import { queryJob } from "./slurm-commands.js";

/** @throws MapUsageError */
export async function rejectMissingIndices(directives: Directives): Promise<void> {
  const dependency = directives.get("dependency") ?? "";
  const cluster = directives.has("clusters") ? `;${directives.get("clusters")}` : "";
  const indicesByJob = new Map(
    Array.from(dependency.matchAll(/(\d+)_(\d+)/g), ([, job, index]) => [job, index]),
  );
  for (const [job, index] of indicesByJob) {
    if ((await queryJob(`${job}${cluster}`, "%K")) !== "N/A") continue;
    throw new MapUsageError(
      `--dependency=${dependency} cannot be used, since job ${job} is no array, and SLURM would not wait ` +
        `for ${job}_${index}. The job of acme sbatch --parsable stands for all indices: depend on ${job}`,
    );
  }
}
