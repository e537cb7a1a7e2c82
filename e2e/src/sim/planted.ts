// Bugs of one line, planted into the compiled cores to see whether the simulator finds them. Each
// is an exact piece of a module as built, and what takes its place; it must occur exactly once.

export interface PlantedBug {
  name: string;
  /** Path of the built module, from the repository's `packages/`. */
  module: string;
  before: string;
  after: string;
  /** Noticed within a few seeds that take little time. */
  quick?: boolean;
}

const scheduler = "scheduler/dist/core";
const worker = "worker/dist/core";
const client = "futures/dist/core";

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "retries are not counted down",
    module: `${scheduler}/engine/peers/worker-messages.js`,
    before: "task.retries -= 1;",
    after: "",
  },
  {
    name: "a copy that is gone still counts",
    module: `${scheduler}/engine/peers/worker-messages.js`,
    before: "    dropReplica(turn, task, worker);\n        runTransitions(turn);",
    after: "    runTransitions(turn);",
  },
  {
    name: "inputs are not released when their last dependent is done",
    module: `${scheduler}/engine/task-states.js`,
    before: "if (!isNeeded(dependency))",
    after: "if (false)",
    quick: true,
  },
  {
    name: "the time that a task would take stays in the books of its worker",
    module: `${scheduler}/engine/processing.js`,
    before: "    addDemand(worker.load, processing.demand, -1);\n    if (processing.steal",
    after: "    if (processing.steal",
  },
  {
    name: "a client that never comes back keeps its keys",
    module: `${scheduler}/engine/peers/clients.js`,
    before: "if (client.reconnectDeadlineMs <= turn.nowMs)",
    after: "if (false)",
  },
  {
    name: "tasks ignore what resources they need",
    module: `${scheduler}/engine/valid-workers.js`,
    before: "if (availableAmount === undefined || availableAmount < amount)",
    after: "if (false)",
  },
  {
    name: "the cache of fitting workers is never renewed",
    module: `${scheduler}/engine/peers/workers.js`,
    before: "turn.state.workersVersion += 1;",
    after: "",
  },
  {
    name: "fetched copies are not announced",
    module: `${worker}/fetching.js`,
    before: `    send(core, { op: "add-keys", keys, stimulus_id: core.stimulusId });`,
    after: "",
    quick: true,
  },
  {
    name: "resources are not given back",
    module: `${worker}/finish.js`,
    before: "    adjustResources(core, execution, -1);\n    task.execution = null;",
    after: "    task.execution = null;",
  },
  {
    name: "spilled values are served as if they were in memory",
    module: `${worker}/values.js`,
    before: "if (awaitValue(core, task, serving))",
    after: "if (false)",
  },
  {
    name: "graphs without an acknowledgement are not sent again",
    module: `${client}/recipes.js`,
    before: "for (const sent of state.unacknowledged.values()) {",
    after: "for (const sent of []) {",
  },
  {
    name: "a new scheduler does not get the graphs of the old one",
    module: `${client}/recipes.js`,
    before: "if (isNewScheduler && state.recipes.size > 0) {",
    after: "if (false) {",
  },
  {
    name: "a nanny does not mend a worker that was killed",
    module: "worker/dist/nanny/core/nanny.js",
    before: "    restartChild(core);\n}",
    after: "}",
  },
];

/** The module with the bug in it. @throws Error if the piece does not occur exactly once */
export function plant(bug: PlantedBug, source: string): string {
  const pieces = source.split(bug.before);
  if (pieces.length !== 2) {
    throw new Error(`"${bug.name}": its place occurs ${pieces.length - 1} times in ${bug.module}`);
  }
  return pieces.join(bug.after);
}
