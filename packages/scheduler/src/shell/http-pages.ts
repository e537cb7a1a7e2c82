// The scheduler's HTTP routes: the dashboard, its JSON data and Prometheus metrics. Data is read through
// core/view.ts, and http.ts handles authentication.
import type { Ending, Status } from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../core/index.js";
import { daskPages } from "./dask-pages.js";
import {
  graphPage,
  numbersIn,
  type Page,
  profilePage,
  taskPage,
  workerPage,
} from "./detail-pages.js";
import { shellLimits } from "./limits.js";
import { dashboardFile, writtenTimeline } from "./report.js";
import type { ShellContext } from "./shell-context.js";

export function httpPages(shell: ShellContext): ReadonlyMap<string, Page> {
  const { state } = shell;
  const style = file("dashboard.css", "text/css");
  const script = file("dashboard.js", "text/javascript");
  return new Map<string, Page>([
    ["/status", file("index.html", "text/html")],
    ["/dashboard.css", style],
    ["/dashboard.js", script],
    // Former paths, kept for compatibility.
    ["/status.css", style],
    ["/status.js", script],
    ["/status.json", json(() => statusOf(shell))],
    ["/workers.json", json(() => view.allWorkers(state))],
    [
      "/timeline.json",
      json((query) =>
        writtenTimeline(view.timelineOf(state, numbersIn(query, "epoch", "part", "most"))),
      ),
    ],
    ["/history.json", json((query) => view.historyOf(state, numbersIn(query, "after").after))],
    ["/failures.json", json((query) => view.failures(state, query.get("calls") === "all"))],
    ["/events.json", json(() => [...view.notices(state)].reverse())],
    ["/task.json", json((query) => taskPage(state, query))],
    ["/worker.json", json((query) => workerPage(shell, query))],
    ["/graph.json", json(() => graphPage(shell))],
    ["/profile.json", json((query) => profilePage(shell, query))],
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

function statusOf({ state, counters: { busyMs, longestStepMs } }: ShellContext): Status {
  return { ...view.status(state), atMs: nowMs(), loop: { busyMs, longestStepMs } };
}

/** Returns the final data, which an open dashboard keeps showing after the scheduler has exited. */
export function finalStateOf(shell: ShellContext): Ending {
  const { state } = shell;
  const most = shellLimits.endTimelineParts;
  const timeline = view.timelineOf(state, { most });
  return {
    status: statusOf(shell),
    failures: view.failures(state, true),
    history: view.historyOf(state, undefined),
    events: [...view.notices(state)].reverse(),
    timeline: timeline.parts.length < most ? writtenTimeline(timeline) : null,
  };
}

function file(name: string, type: string): Page {
  const body = Buffer.from(dashboardFile(name));
  return { contentType: `${type}; charset=utf-8`, body: () => body };
}

const nowMs = (): number => performance.timeOrigin + performance.now();

/** Creates a JSON page whose responses are briefly cached per query, and shared by all readers. */
function json(make: (query: URLSearchParams) => object | Promise<object>): Page {
  const answers = new Map<string, Promise<Buffer>>();
  const answer = async (query: URLSearchParams) => Buffer.from(JSON.stringify(await make(query)));
  return {
    contentType: "application/json",
    body(query) {
      const queryText = String(query);
      const known = answers.get(queryText);
      if (known !== undefined) return known;
      const begunMs = performance.now();
      const content = answer(query);
      answers.set(queryText, content);
      const forget = () => {
        const { statusAgeMs, statusAgeMaxMs, answerShare } = shellLimits;
        const ageMs = Math.max(statusAgeMs, (performance.now() - begunMs) / answerShare);
        setTimeout(() => answers.delete(queryText), Math.min(ageMs, statusAgeMaxMs)).unref();
      };
      content.then(forget, forget);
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
  const { memoryBytes, cpus } = usageOfWorkers(state);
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

function usageOfWorkers(state: SchedulerState) {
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
