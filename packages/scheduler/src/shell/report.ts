// Builds a performance report: the dashboard and its data in one HTML file that needs neither a scheduler
// nor a network. User-supplied text is escaped.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import {
  type Failure,
  filledPage,
  type Profile,
  pageJson,
  type Recording,
  type Status,
  type TaskDetails,
  type Timeline,
  type TimelinePart,
  type WorkerDetails,
} from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../core/index.js";
import { shellLimits } from "./limits.js";
import { inSteps } from "./long-replies.js";

/** The parts of a report's data that do not come from the scheduler's state. */
export interface RecordingParts extends Pick<Recording, "title" | "startMs" | "code"> {
  readonly loop: Status["loop"];
  readonly workers: readonly WorkerDetails[];
  readonly profile: Profile;
}

/** Collects the data from `startMs` until now, over several turns of the event loop. */
export async function recordingOf(
  state: SchedulerState,
  { loop, ...parts }: RecordingParts,
): Promise<Recording> {
  const timeline = writtenTimeline(await inSteps(view.timelineSince(state, parts.startMs)));
  const graph = await inSteps(view.graphView(state));
  const { failures, count, ...ofMaps } = view.failures(state, true);
  const later = failures.filter(({ atMs }) => atMs >= parts.startMs);
  const tasks = await inSteps(detailsOf(state, later.slice(0, shellLimits.reportTasks)));
  const stopMs = performance.timeOrigin + performance.now();
  return {
    ...parts,
    stopMs,
    status: { ...view.status(state), atMs: stopMs, loop },
    allWorkers: view.allWorkers(state),
    timeline,
    history: view.historyOf(state, parts.startMs),
    failures: {
      count: later.length === failures.length ? count : later.length,
      failures: later,
      ...ofMaps,
    },
    tasks,
    graph,
    events: view
      .notices(state)
      .filter(({ atMs }) => atMs >= parts.startMs)
      .reverse(),
  };
}

/** Yields after each task, because its details require a scan of the whole transition log. */
function* detailsOf(
  state: SchedulerState,
  failures: readonly Failure[],
): Generator<undefined, TaskDetails[]> {
  const found: TaskDetails[] = [];
  for (const { key } of failures) {
    found.push(view.taskDetails(state, view.keyNamed(state, key)));
    yield;
  }
  return found;
}

/** Encodes a timeline's parts as base64. */
export function writtenTimeline(timeline: view.TimelineView): Timeline {
  const { parts, growing, running, ...rest } = timeline;
  const written = (one: typeof parts): TimelinePart[] =>
    one.map(({ index, length, memory }) => ({
      index,
      length,
      bars: Buffer.from(memory).toString("base64"),
    }));
  return { ...rest, parts: written(parts), growing: written(growing), running: written(running) };
}

const require = createRequire(import.meta.url);

/** Reads one of the dashboard's built files. */
export const dashboardFile = (name: string): string =>
  readFileSync(join(dirname(require.resolve("@acme/dashboard/page/index.html")), name), "utf8");

/** Renders a recording as HTML over several turns, because it can be megabytes long. */
export async function reportInSteps(recording: Recording): Promise<string> {
  return filledPage(
    dashboardFile("recording.html"),
    recording.title,
    await inSteps(dataIn(recording)),
  );
}

/** Builds the JSON by concatenation, which is cheap because V8 only copies the string when it is sent. */
function* dataIn({ timeline, ...others }: Recording): Generator<undefined, string> {
  const { parts, ...frame } = timeline;
  let data = `{"timeline":${pageJson(frame).slice(0, -1)},"parts":[`;
  for (const [i, part] of parts.entries()) {
    data += `${i === 0 ? "" : ","}${JSON.stringify(part)}`;
    yield;
  }
  data += "]}";
  for (const [name, value] of Object.entries(others)) {
    data += `,"${name}":${pageJson(value)}`;
    yield;
  }
  return `${data}}`;
}
