// Commands of scenario files that are rpc requests, scatter included.
// Graphs, messages and connections are in commands.ts.
import { clientId, type TaskKey, type WorkerAddress } from "@acme/protocol";
import type { CoreRequest } from "../core/index.js";
import { pairs } from "./graph-command.js";
import type { Handler, World } from "./world.js";

const addressOf = (name: string): WorkerAddress => `tcp://${name}:1` as WorkerAddress;

function sendRequest(world: World, request: CoreRequest): void {
  world.events.push({ type: "request", requestId: world.request(), link: 0, request });
}

export const requestCommands: Record<string, Handler> = {
  heartbeat(world, { words, options }) {
    const executing = pairs(options.get("executing"));
    const server = options.get("server");
    sendRequest(world, {
      op: "heartbeat_worker",
      address: addressOf(words[0] ?? ""),
      now: 0,
      metrics: new Map(),
      ...(executing === undefined ? {} : { executing }),
      ...(server === undefined ? {} : { server_id: server }),
    });
  },
  retire(world, { words, options }) {
    sendRequest(world, {
      op: "retire_workers",
      workers: words.map(addressOf),
      close_workers: options.get("close") === "yes",
      remove: options.get("remove") !== "no",
      drain: options.get("drain") === "yes",
      together: options.get("together") === "yes",
      untaken: (options.get("untaken") ?? "stay") as "stay",
    });
  },
  "retire-some"(world, { words }) {
    sendRequest(world, { op: "retire_workers", n: Number(words[0]) });
  },
  restart(world, { options }) {
    sendRequest(world, { op: "restart", timeout: Number(options.get("timeout") ?? 10) });
  },
  "restart-workers"(world, { words }) {
    sendRequest(world, { op: "restart_workers", workers: words.map(addressOf), timeout: 10 });
  },
  retry(world, { words, options }) {
    const client = options.get("client");
    sendRequest(world, { op: "retry", keys: words, ...(client === undefined ? {} : { client }) });
  },
  unregister(world, { words }) {
    sendRequest(world, { op: "unregister", address: addressOf(words[0] ?? "") });
  },
  restrict(world, { words: [key = "", ...workers] }) {
    const wanted = workers[0] === "nobody" ? null : workers;
    sendRequest(world, { op: "set_restrictions", worker: new Map([[key, wanted]]) });
  },
  "set-resources"(world, { words: [worker = "", amounts] }) {
    const resources = pairs(amounts) ?? new Map();
    sendRequest(world, { op: "set_resources", worker: addressOf(worker), resources });
  },
  "expect-workers"(world, { words: [cluster = "", coming], options }) {
    const reason = options.get("why")?.replaceAll("_", " ") ?? "";
    const never = options.get("never") === "yes";
    sendRequest(world, {
      op: "expect_workers",
      cluster,
      coming: Number(coming),
      why: reason,
      never,
    });
  },
  "running-jobs"(world, { words: jobs, options }) {
    const job = options.get("job");
    const started = options.get("started")?.split(",") ?? [];
    sendRequest(world, {
      op: "running_jobs",
      jobs,
      ...(job === undefined ? {} : { job, started }),
    });
  },
  "set-metadata"(world, { words: [value, ...keys] }) {
    sendRequest(world, { op: "set_metadata", keys, value });
  },
  "update-data"(world, { words: [client = "", key = "", ...workers] }) {
    const who_has = new Map([[key, workers.map(addressOf)]]);
    sendRequest(world, { op: "update_data", who_has, nbytes: new Map([[key, 100]]), client });
  },
  "place-data"(world, { words: [client = "", ...keys], options }) {
    const to = options.get("to")?.split(",");
    const broadcast = options.get("broadcast");
    sendRequest(world, {
      op: "place_data",
      client,
      nbytes: new Map(keys.map((key) => [key, 100])),
      except: (options.get("except")?.split(",") ?? []).map(addressOf),
      ...(to === undefined ? {} : { workers: to.map(addressOf) }),
      ...(broadcast === undefined ? {} : { broadcast: broadcast === "all" || Number(broadcast) }),
    });
  },
  scatter(world, { words: [client = "", ...keys], options }) {
    const to = options.get("to")?.split(",");
    const broadcast = options.get("broadcast");
    world.events.push({
      type: "scatter-requested",
      requestId: world.request(),
      client: clientId(client),
      sizes: new Map(keys.map((key) => [key as TaskKey, 100])),
      ...(to === undefined ? {} : { workers: to.map(addressOf) }),
      ...(broadcast === undefined ? {} : { broadcast: broadcast === "all" || Number(broadcast) }),
      timeoutMs: 5000,
    });
  },
  transferred(world, { words: [id = "0", outcome] }) {
    const transferId = Number(id);
    const parked = [...world.state.parked.values()].flatMap((one) =>
      one.kind === "scatter" ? (one.transfers.get(transferId) ?? []) : [],
    );
    const worker = parked[0]?.worker ?? addressOf("nobody");
    world.events.push({ type: "transferred", transferId, worker, ok: outcome === "ok" });
  },
  "call-done"(world, { words }) {
    world.events.push({ type: "call-done", callId: Number(words[0]), reply: "OK" });
  },
  "call-failed"(world, { words }) {
    world.events.push({ type: "call-failed", callId: Number(words[0]), message: "no answer" });
  },
  "missing-data"(world, { words: [worker = "", ...keys] }) {
    const address = addressOf(worker);
    world.events.push({ type: "missing-data", address, keys: keys as TaskKey[] });
  },
  "request-gone"(world, { words }) {
    world.events.push({ type: "request-gone", requestId: Number(words[0]) });
  },
};
