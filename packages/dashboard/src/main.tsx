// The page begins here: it finds out where its numbers come from, and which views there are.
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
import { Inquirer, InquirerContext } from "./shell/asking.js";
import { Shell } from "./shell/shell.js";
import { linkTo, type View } from "./shell/views.js";
import { recorded, scheduler } from "./source.js";
// After all others, since what libraries bring would come after it else.
import "./page.css";

/**
 * In the order of the navigation, which is also that of the keys 1, 2, … A view asks with `useAnswer`
 * (shell/asking.ts) and is made of shell/parts.tsx and shell/formats.ts; one without a name shows details
 * in a drawer: `{ path: "task", Show: TaskView }` is what `<TaskLink>` opens.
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

/** In a frame of JupyterLab the scheduler names the one view to show, and page.css hides what is around it. */
const { view } = document.documentElement.dataset;
if (view !== undefined && location.hash === "") history.replaceState(null, "", linkTo(view));

const recording = document.getElementById("recording")?.textContent;
const inquirer = new Inquirer(recording ? recorded(JSON.parse(recording)) : scheduler());
render(
  <InquirerContext.Provider value={inquirer}>
    <Shell views={views} />
  </InquirerContext.Provider>,
  document.body,
);
