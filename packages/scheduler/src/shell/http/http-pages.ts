// The scheduler's HTTP routes: the dashboard, its JSON data and Prometheus metrics. Data is read through
// core/view.ts, and http.ts handles authentication.
import type { Ending, Status } from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../../core/index.js";
import { shellLimits } from "../limits.js";
import type { ShellContext } from "../shell-context.js";
import { daskPages } from "./dask-pages.js";
import {
  graphPage,
  type Page,
  parseNumberParams,
  profilePage,
  taskPage,
  workerPage,
} from "./detail-pages.js";
import { dashboardFile, encodeTimeline } from "./report.js";

/** Returns all routes by path. */
export function httpPages(shell: ShellContext): ReadonlyMap<string, Page> {
  const { state } = shell;
  const style = staticPage("dashboard.css", "text/css");
  const script = staticPage("dashboard.js", "text/javascript");
  return new Map<string, Page>([
    ["/status", staticPage("index.html", "text/html")],
    ["/dashboard.css", style],
    ["/dashboard.js", script],
    ["/status.json", cachedJsonPage(() => currentStatus(shell))],
    ["/workers.json", cachedJsonPage(() => view.allWorkers(state))],
    [
      "/timeline.json",
      cachedJsonPage((query) =>
        encodeTimeline(view.timelineView(state, parseNumberParams(query, "epoch", "part", "most"))),
      ),
    ],
    [
      "/history.json",
      cachedJsonPage((query) =>
        view.clusterHistory(state, parseNumberParams(query, "after").after),
      ),
    ],
    [
      "/failures.json",
      cachedJsonPage((query) => view.failures(state, query.get("calls") === "all")),
    ],
    ["/events.json", cachedJsonPage(() => [...view.notices(state)].reverse())],
    ["/task.json", cachedJsonPage((query) => taskPage(state, query))],
    ["/worker.json", cachedJsonPage((query) => workerPage(shell, query))],
    ["/graph.json", cachedJsonPage(() => graphPage(shell))],
    ["/profile.json", cachedJsonPage((query) => profilePage(shell, query))],
    ...daskPages(state),
    [
      "/metrics",
      {
        contentType: "text/plain; version=0.0.4; charset=utf-8",
        body: () => metricsText(shell),
      },
    ],
  ]);
}

function currentStatus({ state, counters: { busyMs, longestStepMs } }: ShellContext): Status {
  return { ...view.status(state), atMs: nowMs(), loop: { busyMs, longestStepMs } };
}

/** Returns the final data, which an open dashboard keeps showing after the scheduler has exited. */
export function buildFinalState(shell: ShellContext): Ending {
  const { state } = shell;
  const maxParts = shellLimits.endTimelineParts;
  const timeline = view.timelineView(state, { most: maxParts });
  return {
    status: currentStatus(shell),
    failures: view.failures(state, true),
    history: view.clusterHistory(state, undefined),
    events: [...view.notices(state)].reverse(),
    timeline: timeline.parts.length < maxParts ? encodeTimeline(timeline) : null,
  };
}

function staticPage(name: string, type: string): Page {
  const body = Buffer.from(dashboardFile(name));
  return { contentType: `${type}; charset=utf-8`, body: () => body };
}

const nowMs = (): number => performance.timeOrigin + performance.now();

/** Creates a JSON page whose responses are briefly cached per query, and shared by all readers. */
function cachedJsonPage(make: (query: URLSearchParams) => object | Promise<object>): Page {
  const cache = new Map<string, Promise<Buffer>>();
  const render = async (query: URLSearchParams) => Buffer.from(JSON.stringify(await make(query)));
  return {
    contentType: "application/json",
    body(query) {
      const queryText = String(query);
      const cached = cache.get(queryText);
      if (cached !== undefined) return cached;
      const startedMs = performance.now();
      const content = render(query);
      cache.set(queryText, content);
      const scheduleEviction = () => {
        const { statusAgeMs, statusAgeMaxMs, answerShare } = shellLimits;
        // The longer a page took to build, the longer it is cached, so that polling cannot keep the scheduler busy.
        const ageMs = Math.max(statusAgeMs, (performance.now() - startedMs) / answerShare);
        setTimeout(() => cache.delete(queryText), Math.min(ageMs, statusAgeMaxMs)).unref();
      };
      content.then(scheduleEviction, scheduleEviction);
      return content;
    },
  };
}

// Formats the metrics in Prometheus' text format, like distributed/http/scheduler/prometheus. Scheduler
// metrics use Dask's names where it has them, and process metrics those of the Python and Node Prometheus
// clients.
function metricsText({ state, counters }: ShellContext): string {
  const lines: string[] = [];
  const metric = (name: string, type: "gauge" | "counter", help: string) => {
    lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    return (value: number, labels = "") => lines.push(`${name}${labels} ${value}`);
  };
  metric("dask_scheduler_clients", "gauge", "Number of clients connected")(state.clients.size);
  const workers = metric("dask_scheduler_workers", "gauge", "Number of workers by status");
  for (const [status, count] of countByStatus(state)) workers(count, label("state", status));
  const tasks = metric("dask_scheduler_tasks", "gauge", "Number of tasks by state");
  for (const [name, count] of Object.entries(state.counters.states)) {
    tasks(count, label("state", name));
  }
  metric("acme_scheduler_threads", "gauge", "Slots of all workers")(state.totalThreads);
  const { memoryBytes, cpus } = totalWorkerUsage(state);
  const withChildren = "of all workers, with their child processes";
  metric("acme_workers_memory_bytes", "gauge", `Real memory ${withChildren}`)(memoryBytes);
  metric("acme_workers_busy_cpus", "gauge", `Processors in use ${withChildren}`)(cpus);
  metric("acme_scheduler_steps_total", "counter", "Steps of the core")(counters.steps);
  metric("acme_scheduler_events_total", "counter", "Events of the core")(counters.events);
  metric(
    "acme_scheduler_busy_seconds_total",
    "counter",
    "Time inside steps",
  )(counters.busyMs / 1000);
  metric(
    "acme_scheduler_longest_step_seconds",
    "gauge",
    "Longest step so far",
  )(counters.longestStepMs / 1000);
  metric(
    "acme_scheduler_info",
    "gauge",
    "Identity of this scheduler",
  )(1, label("id", state.settings.id));
  const { rss, heapUsed, external } = process.memoryUsage();
  metric("process_resident_memory_bytes", "gauge", "Resident memory size in bytes")(rss);
  metric(
    "nodejs_heap_size_used_bytes",
    "gauge",
    "Heap in use, including uncollected garbage",
  )(heapUsed);
  metric("nodejs_external_memory_bytes", "gauge", "Buffers outside of the heap")(external);
  return `${lines.join("\n")}\n`;
}

/** Formats a Prometheus label. The values are always internal names or ids. */
function label(name: string, value: string): string {
  const escaped = value.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n");
  return `{${name}="${escaped}"}`;
}

function totalWorkerUsage(state: SchedulerState) {
  const { workers } = view.allWorkers(state);
  return {
    memoryBytes: workers.reduce((sum, one) => sum + (one.memoryBytes ?? 0), 0),
    cpus: workers.reduce((sum, one) => sum + (one.cpuPercent ?? 0), 0) / 100,
  };
}

function countByStatus(state: SchedulerState): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { status } of state.workers.values()) {
    counts.set(status, (counts.get(status) ?? 0) + 1);
  }
  return counts;
}
