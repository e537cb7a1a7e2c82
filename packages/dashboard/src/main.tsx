// The dashboard's entry point: selects the data source and registers the views.
import { render } from "preact";
import { FailuresView } from "./details/failures.js";
import { TaskView } from "./details/task.js";
import { WorkerView } from "./details/worker.js";
import { EventsView } from "./events/events.js";
import { GraphView } from "./graph/graph.js";
import { Overview } from "./overview/overview.js";
import { TasksView } from "./overview/tasks.js";
import { WorkersView } from "./overview/workers.js";
import { ProfileView } from "./profile/profile.js";
import { QueryClient, QueryClientContext } from "./shell/asking.js";
import { Shell } from "./shell/shell.js";
import { linkTo, type View } from "./shell/views.js";
import { recordedSource, schedulerSource } from "./source.js";
// Imported last, so that these styles override those of the libraries.
import "./page.css";

/**
 * The views in navigation order, which also assigns the shortcut keys 1, 2, … A view fetches data with
 * `useAnswer` (shell/asking.ts) and is built from shell/parts.tsx and shell/formats.ts. A view without a
 * name opens in a drawer: for example, `<TaskLink>` opens `{ path: "task", Show: TaskView }`.
 */
const views: readonly View[] = [
  { path: "", name: "Overview", Show: Overview },
  { path: "tasks", name: "Tasks", Show: TasksView },
  { path: "workers", name: "Workers", Show: WorkersView },
  { path: "failures", name: "Failures", Show: FailuresView },
  { path: "graph", name: "Graph", Show: GraphView },
  { path: "profile", name: "Profile", Show: ProfileView },
  { path: "events", name: "Events", Show: EventsView },
  { path: "task", Show: TaskView },
  { path: "worker", Show: WorkerView },
];

/** In a JupyterLab frame, the scheduler selects a single view, and page.css hides the rest of the page. */
const { view } = document.documentElement.dataset;
if (view !== undefined && location.hash === "") history.replaceState(null, "", linkTo(view));

const recording = document.getElementById("recording")?.textContent;
const queryClient = new QueryClient(
  recording ? recordedSource(JSON.parse(recording)) : schedulerSource(),
);
render(
  <QueryClientContext.Provider value={queryClient}>
    <Shell views={views} />
  </QueryClientContext.Provider>,
  document.body,
);
