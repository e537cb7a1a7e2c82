// The scheduler's whole state: that of the engine, and the fields of every feature.
import type { ExtensionRequest } from "@acme/protocol";
import { EngineState } from "../engine/state.js";
import type { Features, Turn as TurnOf } from "../engine/turn.js";
import type { RequestId } from "../events.js";
import type { SchedulerOptions } from "../limits.js";
import type { MetadataLevel } from "./coordination/metadata.js";
import { TopicEvents } from "./coordination/topics.js";
import { type MemoryManager, Samplers } from "./data/memory.js";
import { Activities } from "./observe/activities.js";
import { FailureRecord } from "./observe/failures.js";
import { Histories } from "./observe/history.js";
import { Outcomes } from "./observe/outcomes.js";
import { Watches } from "./observe/progress.js";
import { CollectedMetadata, type TaskStream } from "./observe/run-records.js";
import { Timeline } from "./observe/timeline.js";
import type { Parked } from "./parked.js";
import type { Overtaking } from "./python/overtaking.js";
import { PythonRequests } from "./python/python-work.js";
import { Shuffles } from "./python/shuffle-layout.js";
import { Extensions, type PendingRequestOf } from "./waiting.js";
import type { RemainingWork } from "./workers/adaptive.js";

/** The engine's state, extended with the state of each feature. */
export class SchedulerState extends EngineState {
  readonly features: Features;
  parked: Map<RequestId, Parked> = new Map();
  calls: Map<number, RequestId> = new Map();
  transfers: Map<number, RequestId> = new Map();
  nextTransfer = 0;
  scatterNext = 0;
  /** Work that is delegated to Python. */
  pythonRequests = new PythonRequests(this.settings.python);
  shuffles = new Shuffles();
  extensions = new Extensions();
  metadata: MetadataLevel = new Map();
  metadataBytes = 0;
  topics = new TopicEvents();
  collected = new CollectedMetadata();
  /** Dask's task stream records. Null until a client first requests them. */
  taskStream: TaskStream | null = null;
  timeline = new Timeline();
  histories = new Histories();
  failures = new FailureRecord();
  activities = new Activities();
  outcomes = new Outcomes();
  memoryManager: MemoryManager = {
    isRunning: this.settings.managesMemory,
    nextMs: Number.POSITIVE_INFINITY,
  };
  samplings = new Samplers();
  watches = new Watches();
  remaining: RemainingWork = new Map();
  retried: Overtaking["retried"] = [];
  answers: Overtaking["answers"] = [];
  overtakenMs = Number.POSITIVE_INFINITY;
  nannyPlugins: Map<string, Uint8Array> = new Map();

  constructor(options: SchedulerOptions, features: Features) {
    super(options);
    this.features = features;
  }
}

export type Turn = TurnOf<SchedulerState>;

/** A table with a handler for each request of Dask's extensions. `Rest` types the handlers' further arguments. */
export type Extension<Rest extends unknown[]> = {
  [O in ExtensionRequest["op"]]: (turn: Turn, pending: PendingRequestOf<O>, ...rest: Rest) => void;
};
