// Pushes updates to subscribed connections: `Feeds` sends progress, and `WorkerWatch` sends the arrivals and
// departures of workers.
//
// Dask's progress bars subscribe by sending Python functions to run periodically on the scheduler (`feed`). The
// scheduler recognizes these functions instead of running them, and computes the same results itself.
import type { Connection, RpcReply } from "@acme/comm";
import { type Outbox, type SchedulerEvent, type SchedulerState, view } from "../core/index.js";
import { shellLimits } from "./limits.js";
import { PythonNamedError } from "./requests/python-replies.js";

type WatchRequest = Extract<SchedulerEvent, { type: "watched" }>["request"];

/** The connections that receive progress reports. */
export class Feeds {
  readonly #connections = new Map<number, Connection>();
  readonly #post: (event: SchedulerEvent) => void;
  #lastWatchId = 0;

  constructor(post: (event: SchedulerEvent) => void) {
    this.#post = post;
  }

  begin(request: WatchRequest, connection: Connection): void {
    this.#lastWatchId += 1;
    const watchId = this.#lastWatchId;
    this.#connections.set(watchId, connection);
    this.#post({ type: "watched", watchId, request });
    void connection.closed.then(() => {
      if (this.#connections.delete(watchId)) this.#post({ type: "unwatched", watchId });
    });
    // Read only to detect when the client disconnects. Any message from it is ignored.
    void connection.read().catch(() => {});
  }

  sendProgress(reports: Outbox["progress"]): void {
    for (const { watchId, report } of reports) {
      const connection = this.#connections.get(watchId);
      if (connection?.isOpen) connection.send(report);
    }
  }
}

type WorkerChange = ["add", { workers: Map<string, unknown> }] | ["remove", string];

/** Serves `subscribe_worker_status`. A subscriber gets all current workers, and then changes until it disconnects. */
export class WorkerWatch {
  readonly #state: SchedulerState;
  readonly #addressInfo: () => view.SchedulerAddress;
  readonly #watchers = new Set<Connection>();
  /** The workers as last reported to the watchers. */
  #reportedWorkers: ReturnType<WorkerWatch["currentWorkers"]> = new Map();
  #version = -1;

  constructor(state: SchedulerState, getAddress: () => view.SchedulerAddress) {
    this.#state = state;
    this.#addressInfo = getAddress;
  }

  subscribe(connection: Connection): RpcReply {
    if (this.#watchers.size >= shellLimits.workerWatchers) {
      throw new PythonNamedError("RuntimeError", "too many clients are watching the workers");
    }
    // Bring the existing watchers up to date first, so that all share the same baseline.
    this.sendChanges();
    if (this.#watchers.size === 0) this.#reportedWorkers = this.currentWorkers();
    this.#version = this.#state.workersVersion;
    this.#watchers.add(connection);
    void connection.closed.then(() => this.#watchers.delete(connection));
    const identity = view.identity(this.#state, this.#addressInfo());
    for (const worker of identity.workers.values()) removeVolatileFields(worker);
    return identity;
  }

  /** Sends worker changes to the watchers after each step. Returns at once if there is nothing to send. */
  sendChanges(): void {
    if (this.#watchers.size === 0 || this.#version === this.#state.workersVersion) return;
    this.#version = this.#state.workersVersion;
    const workersNow = this.currentWorkers();
    const changes: WorkerChange[] = [];
    for (const [address, worker] of this.#reportedWorkers) {
      if (workersNow.get(address) !== worker) changes.push(["remove", address]);
    }
    for (const [address, worker] of workersNow) {
      if (this.#reportedWorkers.get(address) === worker) continue;
      const identity = view.workerIdentity(worker);
      removeVolatileFields(identity);
      changes.push(["add", { workers: new Map([[address, identity]]) }]);
    }
    this.#reportedWorkers = workersNow;
    if (changes.length === 0) return;
    for (const connection of this.#watchers) if (connection.isOpen) connection.send(changes);
  }

  currentWorkers() {
    return new Map([...this.#state.workers].map(([address, worker]) => [String(address), worker]));
  }
}

/** Removes the fields that would be out of date immediately. */
function removeVolatileFields(identity: Map<string, unknown>): void {
  identity.delete("metrics");
  identity.delete("last_seen");
}
