// The Dask HTTP routes that its JupyterLab extension uses: the list of plots, each plot for an iframe, and
// a few counts. A plot is a single view of acme's dashboard. Paths and formats follow
// distributed/dashboard/scheduler.py and distributed/http/scheduler.
import { escapeHtml } from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../../core/index.js";
import type { Page } from "./detail-pages.js";
import { dashboardFile } from "./report.js";

/** Maps Dask's plot names, which JupyterLab layouts use, to dashboard views. */
const plots: Readonly<Record<string, string>> = {
  "task-stream": "tasks",
  progress: "",
  workers: "workers",
  "workers-memory": "workers",
  graph: "graph",
  exceptions: "failures",
  profile: "profile",
  events: "events",
};

export function daskPages(state: SchedulerState): [path: string, page: Page][] {
  const routes = Object.entries(plots).map(([name, path]) => {
    return { path: `/individual-${name}`, page: embeddedPage(path) };
  });
  const names = Object.fromEntries(routes.map(({ path }) => [pathToTitle(path), path]));
  return [
    ["/individual-plots.json", jsonPage(() => names)],
    ["/json/counts.json", jsonPage(() => daskCounts(state))],
    [
      "/info/main/workers.html",
      { contentType: "text/html; charset=utf-8", body: () => workersTable(state) },
    ],
    ...routes.map(({ path, page }): [string, Page] => [path, page]),
  ];
}

/** `/individual-task-stream` is `Individual Task Stream`. */
const pathToTitle = (path: string): string =>
  path
    .slice(1)
    .replaceAll("-", " ")
    .replaceAll(/\b\w/g, (letter) => letter.toUpperCase());

const jsonPage = (make: () => object): Page => ({
  contentType: "application/json",
  body: () => JSON.stringify(make()),
});

/**
 * Serves one view without navigation. Browsers block cookies in cross-site frames, so the token is added to
 * every URL that the page loads.
 */
function embeddedPage(path: string): Page {
  const page = dashboardFile("index.html").replace("<html", `<html data-view="${path}"`);
  return {
    contentType: "text/html; charset=utf-8",
    isFramed: true,
    body(query) {
      const token = query.get("token");
      if (token === null) return page;
      const tokenQuery = `?token=${encodeURIComponent(token)}`;
      return page.replaceAll(/"(dashboard\.\w+)"/g, (_, file) => `"${file}${tokenQuery}"`);
    },
  };
}

/** Omits the counts for which Dask iterates over all tasks. */
function daskCounts(state: SchedulerState): object {
  const { clients, threads, tasks, memory } = view.status(state);
  const workers = [...state.workers.values()];
  const {
    processing = 0,
    released = 0,
    waiting = 0,
    erred = 0,
    "no-worker": unrunnable = 0,
  } = tasks;
  return {
    bytes: memory.heldBytes,
    clients,
    cores: threads,
    erred,
    hosts: new Set(workers.map(({ host }) => host)).size,
    idle: workers.filter((worker) => worker.processing.size === 0).length,
    memory: workers.reduce((sum, { hasWhat }) => sum + hasWhat.size, 0),
    processing,
    released,
    saturated: workers.filter((worker) => worker.processing.size > worker.nthreads).length,
    tasks: Object.values(tasks).reduce((sum, count) => sum + count, 0),
    unrunnable,
    waiting,
    workers: workers.length,
    desired_workers: view.adaptiveTarget(state),
  };
}

function workersTable(state: SchedulerState): string {
  const { workers } = view.allWorkers(state);
  const rows = workers.map(({ name, address, status, threads, processing, heldBytes }) =>
    [name, address, status, threads, processing, heldBytes]
      .map((cell) => `<td>${escapeHtml(String(cell))}</td>`)
      .join(""),
  );
  const titles = ["name", "address", "status", "threads", "tasks", "bytes held"];
  return (
    '<!doctype html><html lang="en"><meta charset="utf-8"><title>Workers</title>' +
    '<p><a href="../../status">Dashboard</a></p>' +
    `<table><tr>${titles.map((title) => `<th>${title}</th>`).join("")}</tr>` +
    `${rows.map((row) => `<tr>${row}</tr>`).join("")}</table></html>`
  );
}
