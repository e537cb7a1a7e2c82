// What the actors of a run share. It names no actor, so that they do not import each other through
// the world that holds them all.
import type { TaskKey } from "@acme/protocol";
import type { Catalogue } from "./catalogue.js";
import type { Clock } from "./clock.js";
import type { Coverage } from "./coverage.js";
import type { Materializer } from "./materializer.js";
import type { Network } from "./network.js";
import type { Plan } from "./plan.js";
import type { Random } from "./random.js";
import type { Trace } from "./trace.js";

export interface Surroundings {
  readonly plan: Plan;
  readonly clock: Clock;
  readonly random: Random;
  readonly trace: Trace;
  readonly network: Network;
  readonly catalogue: Catalogue;
  readonly materializer: Materializer;
  readonly coverage: Coverage;
  readonly clients: readonly {
    readonly id: string;
    readonly held: ReadonlyMap<TaskKey, unknown>;
  }[];
  readonly orphans: TaskKey[];
  workerDeaths: number;
  isTimeToValidate(): boolean;
}
