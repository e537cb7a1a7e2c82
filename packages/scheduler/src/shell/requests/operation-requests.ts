// Handlers for administrative requests, such as logs, profiles, plugins and dumps. They read the
// scheduler's state, query workers, or pass changes to the state machine in ../core. Requests that need
// Python inside the scheduler are rejected with an explanation.
//
// `operationHandlers` is the table of ops, which requests.ts merges into its own. In it, `r` is the request and `c`
// its RPC context.

import type { RpcContext, RpcReply } from "@acme/comm";
import { taskKey, type WireValue } from "@acme/protocol";
import { addTo } from "@acme/runtime/values";
import { type CoreRequest, view } from "../../core/index.js";
import { collectReportData } from "../http/detail-pages.js";
import { emptyProfile, mergeProfiles } from "../http/profile-tree.js";
import { renderReport } from "../http/report.js";
import { shellLimits } from "../limits.js";
import {
  askCore,
  durationMs,
  type Handler,
  type Op,
  type Request,
  type ShellContext,
} from "../shell-context.js";
import { clusterState, writeDump } from "./dump-file.js";
import { broadcast, forward, pythonWorkers, selectRecipients } from "./forward.js";
import { encodeInSlices } from "./long-replies.js";
import { addPlugin, addSchedulerPlugin, dropPlugin, dropSchedulerPlugin } from "./plugins.js";
import { NeedsPythonError, PythonNamedError } from "./python-replies.js";

export function operationHandlers(shell: ShellContext) {
  const { state } = shell;
  const passToCore = (request: CoreRequest, context: RpcContext) =>
    askCore(shell, request, context);
  return {
    replicate: passToCore,
    rebalance: passToCore,
    amm_handler: passToCore,
    log_event: passToCore,
    serve_lines: (r, c) => void shell.lineRelay.serve(r.hub, c.takeOver()),
    open_line: (r, c) => void shell.lineRelay.open(r, c.takeOver()),
    get_task_stream_index: passToCore,
    register_worker_plugin: (r, c) => addPlugin(shell, r, c),
    unregister_worker_plugin: (r, c) => dropPlugin(shell, r, c),
    register_nanny_plugin: (r, c) => addPlugin(shell, r, c),
    unregister_nanny_plugin: (r, c) => dropPlugin(shell, r, c),
    register_scheduler_plugin: (r, c) => addSchedulerPlugin(shell, r, c),
    unregister_scheduler_plugin: (r, c) => dropSchedulerPlugin(shell, r.name, c),
    run_function: (r, c) => runFunction(shell, r, c),
    start_performance_report: (_, c) => shell.recordings.begin(c),
    performance_report: (r) => performanceReport(shell, r),
    dump_cluster_state_to_url: (r, c) => writeDump(shell, r, c.signal),
    get_runspec: (r) => runSpec(shell, r),
    get_error_cause: (r) => view.errorCause(state, r.keys),
    feed: (r, c) => feed(shell, r, c),
    call_stack: (r, c) => callStack(shell, r, c),
    profile: (r, c) => profile(shell, r, c),
    get_logs: (r) => logLines(view.notices(state, r.n)),
    logs: (r) => logLines(view.notices(state, r.n)),
    worker_logs: (r, c) => workerLogs(shell, r, c),
    events: ({ topic }, c) =>
      encodeInSlices(
        () => (topic === undefined ? view.allEvents(state) : view.events(state, topic)),
        c.signal,
      ),
    get_task_stream: (r, c) => taskStream(shell, r, c),
    get_task_prefix_states: () => view.taskPrefixStates(state),
    subscribe_worker_status: (_, c) => shell.workerWatch.subscribe(c.connection),
    get_cluster_state: async (r, { signal }) =>
      encodeInSlices(await clusterState(shell, r.exclude ?? [], signal), signal),
    benchmark_hardware: (_, c) => benchmarkHardware(shell, c.signal),
    memory_sampler_start: passToCore,
    memory_sampler_stop: passToCore,
    check_idle: () => view.idleSince(state),
    echo: (r) => (r.data ?? null) as RpcReply,
    dump_state: (r, c) =>
      encodeInSlices(() => view.dump(state, shell.addressInfo(), r.exclude ?? []), c.signal),
  } satisfies { [O in Op]?: Handler<O> };
}

async function runFunction(
  shell: ShellContext,
  request: Request<"run_function">,
  context: RpcContext,
): Promise<RpcReply> {
  const { functions, pickles } = shell;
  const { function: pickled } = request;
  if (pickled instanceof Uint8Array && pickles?.asksMonitorCount(pickled) === true) {
    // This is how Dask starts a performance report. The client later sends the result as `last_count`.
    return { status: "OK", result: await shell.recordings.begin(context) };
  }
  if (functions !== undefined) return functions.ask(request);
  throw new NeedsPythonError("run_on_scheduler", "run the function on the workers with client.run");
}

/** Returns a task's run spec, so that a client can run the task locally. */
function runSpec({ state }: ShellContext, { key }: Request<"get_runspec">): RpcReply {
  const spec = view.runSpec(state, taskKey(key));
  if (spec === null) throw new PythonNamedError("KeyError", String(key));
  return spec;
}

/** Formats log entries as Dask's [level, line]. */
function logLines(notices: ReturnType<typeof view.notices>): [string, string][] {
  return notices.map(({ atMs, level, text }) => {
    const name = level === "warn" ? "WARNING" : level.toUpperCase();
    const time = new Date(atMs).toISOString().replace("T", " ").replace(".", ",").slice(0, 23);
    return [name, `${time} - acme.scheduler - ${name} - ${text}`];
  });
}

/** Fetches call stacks from all Python workers, or from the workers running tasks for these keys. */
async function callStack(
  shell: ShellContext,
  { keys }: Request<"call_stack">,
  { signal }: RpcContext,
): Promise<RpcReply> {
  const { pool } = shell;
  const keysByWorker =
    keys === undefined
      ? new Map(pythonWorkers(shell).map((address) => [address, null] as const))
      : view.runningByWorker(shell.state, keys);
  const answers = await Promise.all(
    [...keysByWorker].map(async ([address, workerKeys]) => {
      const request = { op: "call_stack", keys: workerKeys };
      const recipient = new Map([[address, address]]);
      return [...(await broadcast(request, recipient, { pool, signal, onError: "ignore" }))];
    }),
  );
  return new Map(answers.flat().filter(([, stack]) => stack instanceof Map && stack.size > 0));
}

async function profile(
  shell: ShellContext,
  request: Request<"profile">,
  { signal }: RpcContext,
): Promise<RpcReply> {
  // The scheduler is not a Python process, so it has no Dask profile.
  if (request.scheduler === true) return emptyProfile();
  const { start = null, stop = null, key = null, server = false, workers } = request;
  const profiles = await broadcast(
    { op: "profile", start, stop, key, server },
    selectRecipients(shell, "profile", { workers }),
    { pool: shell.pool, signal, onError: "ignore" },
  );
  return request.merge_workers === false ? profiles : mergeProfiles([...profiles.values()]);
}

/** Returns the report's HTML, which the client writes to a file. */
async function performanceReport(
  shell: ShellContext,
  { start = 0, last_count: recording = 0, code = "" }: Request<"performance_report">,
): Promise<RpcReply> {
  const sinceMs = shell.recordings.end(recording) ?? start * 1000;
  const startMs = Math.max(sinceMs, shell.state.settings.startedMs);
  return renderReport(
    await collectReportData(shell, { title: "Performance report", startMs, code }),
  );
}

function workerLogs(
  shell: ShellContext,
  { n, workers, nanny }: Request<"worker_logs">,
  { signal }: RpcContext,
): Promise<RpcReply> {
  const request = { op: "get_logs", n: n ?? null };
  const recipients = selectRecipients(shell, request.op, { workers, nanny });
  return broadcast(request, recipients, { pool: shell.pool, signal, onError: "raise" });
}

/** Returns task stream records. Recording starts with the first request. */
async function taskStream(
  shell: ShellContext,
  { start, stop, count, start_index: startIndex }: Request<"get_task_stream">,
  context: RpcContext,
): Promise<RpcReply> {
  await askCore(shell, { op: "get_task_stream_index" }, context);
  const { nowMs } = shell.state;
  const toEpochSeconds = (at: number | string | undefined) =>
    typeof at === "string" ? (nowMs - (durationMs(at) ?? 0)) / 1000 : at;
  const query = { startS: toEpochSeconds(start), stopS: toEpochSeconds(stop), count, startIndex };
  return encodeInSlices(() => view.taskStream(shell.state, query), context.signal);
}

// Averages the workers' disk, memory and network benchmarks, like Dask's benchmark_hardware. Only Python
// workers support them.
async function benchmarkHardware(shell: ShellContext, signal: AbortSignal): Promise<RpcReply> {
  const { pool } = shell;
  const addresses = pythonWorkers(shell);
  const allRecipients = new Map(addresses.map((address) => [address, address]));
  const options = { pool, signal, onError: "raise" } as const;
  const disk = await broadcast({ op: "benchmark_disk" }, allRecipients, options);
  const memory = await broadcast({ op: "benchmark_memory" }, allRecipients, options);
  const pairs = randomPairs(addresses);
  const network = await Promise.all(
    pairs.map(([one, other]) =>
      forward({ op: "benchmark_network", address: other }, one, { pool, signal }),
    ),
  );
  return {
    disk: averages([...disk.values()]),
    memory: averages([...memory.values()]),
    network: averages(network),
  };
}

/** Pairs workers at random, because neighbors in the list are often on the same machine. */
function randomPairs(addresses: readonly string[]): [string, string][] {
  const unpaired = [...addresses];
  const pairs: [string, string][] = [];
  while (unpaired.length >= 2) {
    const [first] = unpaired.splice(Math.floor(Math.random() * unpaired.length), 1);
    const [second] = unpaired.splice(Math.floor(Math.random() * unpaired.length), 1);
    pairs.push([first as string, second as string]);
  }
  return pairs;
}

/** Averages several {size: value} maps into {size: mean}. */
function averages(results: readonly WireValue[]): Map<string, number> {
  const values = new Map<string, number[]>();
  for (const measurement of results) {
    if (!(measurement instanceof Map)) continue;
    for (const [size, value] of measurement as Map<unknown, unknown>) {
      addTo(values, String(size), Number(value));
    }
  }
  return new Map(
    [...values].map(([size, all]) => [size, all.reduce((sum, one) => sum + one, 0) / all.length]),
  );
}

/** Subscribes a Dask progress bar to periodic updates (see watchers.ts), and rejects any other feed. */
function feed(
  shell: ShellContext,
  { setup, interval }: Request<"feed">,
  context: RpcContext,
): RpcReply {
  const request = setup instanceof Uint8Array ? (shell.pickles?.progressWish(setup) ?? null) : null;
  if (request === null) {
    throw new NeedsPythonError(
      "feed",
      "only dask's own progress bars are answered; run a function on the workers with client.run, or " +
        "follow events with client.subscribe_topic",
    );
  }
  const { feedMinMs, feedMaxMs } = shellLimits;
  const everyMs = Math.min(Math.max(durationMs(interval) ?? 1_000, feedMinMs), feedMaxMs);
  const keys = request.keys.map((key) => taskKey(key));
  shell.feeds.begin({ ...request, keys, everyMs }, context.takeOver());
  return null;
}
