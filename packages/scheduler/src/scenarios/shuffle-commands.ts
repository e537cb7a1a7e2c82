// Scenario commands for P2P shuffles: requests from worker plugins, and Python's layout replies. Other
// requests are in request-commands.ts.
import { Pickled, type WorkerAddress } from "@acme/protocol";
import type { CoreRequest } from "../core/index.js";
import type { Handler, World } from "./world.js";

const addressOf = (name: string): WorkerAddress => `tcp://${name}:1` as WorkerAddress;

function sendRequest(world: World, request: CoreRequest): void {
  world.events.push({ type: "request", requestId: world.request(), link: 0, request });
}

export const shuffleCommands: Record<string, Handler> = {
  "shuffle-get"(world, { words: [id = "", worker = ""] }) {
    sendRequest(world, { op: "shuffle_get", id, worker: addressOf(worker) });
  },
  "shuffle-create"(world, { words: [shuffle_id = "", key = "", worker = ""] }) {
    sendRequest(world, { op: "shuffle_get_or_create", shuffle_id, key, worker: addressOf(worker) });
  },
  "shuffle-restrict"(world, { words: [id = "", run = "0", key = "", worker = ""] }) {
    const address = addressOf(worker);
    sendRequest(world, {
      op: "shuffle_restrict_task",
      id,
      run_id: Number(run),
      key,
      worker: address,
    });
  },
  "shuffle-barrier"(world, { words: [id = "", run = "0", consistent] }) {
    const request = { op: "shuffle_barrier" as const, id, run_id: Number(run) };
    sendRequest(world, { ...request, consistent: consistent !== "inconsistent" });
  },
  /** `plan 1 w1 w2` answers request 1 with these participants. `plan 1 error=why` fails it. */
  plan(world, { words: [pythonRequestId = "0", ...workers], options }) {
    const error = options.get("error");
    const layout =
      error === undefined
        ? {
            runSpec: Pickled.of(new Uint8Array(1)),
            workerFor: new Uint8Array(1),
            participants: workers.map(addressOf),
          }
        : { error };
    world.events.push({
      type: "shuffle-planned",
      pythonRequestId: Number(pythonRequestId),
      layout,
    });
  },
  "call-refused"(world, { words: [callId = "0"] }) {
    const message = "disk full";
    world.events.push({ type: "call-failed", callId: Number(callId), message, answered: true });
  },
};
