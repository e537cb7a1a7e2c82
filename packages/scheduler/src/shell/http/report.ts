// Builds a performance report: the dashboard and its data in one HTML file that needs neither a scheduler
// nor a network. User-supplied text is escaped.
//
// `buildRecording` collects the data, and `renderReport` turns it into HTML. The live dashboard also uses
// `encodeTimeline` and `dashboardFile`.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import {
  type Failure,
  fillPageTemplate,
  type Profile,
  pageJson,
  type Recording,
  type Status,
  type TaskDetails,
  type Timeline,
  type TimelinePart,
  type WorkerDetails,
} from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../../core/index.js";
import { shellLimits } from "../limits.js";
import { runInSlices } from "../requests/long-replies.js";

/** The parts of a report's data that do not come from the scheduler's state. */
export interface RecordingParts extends Pick<Recording, "title" | "startMs" | "code"> {
  readonly loop: Status["loop"];
  readonly workers: readonly WorkerDetails[];
  readonly profile: Profile;
}

/** Collects the data from `startMs` until now, over several turns of the event loop. */
export async function buildRecording(
  state: SchedulerState,
  { loop, ...parts }: RecordingParts,
): Promise<Recording> {
  const timeline = encodeTimeline(await runInSlices(view.timelineSince(state, parts.startMs)));
  const graph = await runInSlices(view.graphView(state));
  const { failures, count, ...mapFailures } = view.failures(state, true);
  const recentFailures = failures.filter(({ atMs }) => atMs >= parts.startMs);
  const tasks = await runInSlices(
    collectTaskDetails(state, recentFailures.slice(0, shellLimits.reportTasks)),
  );
  const stopMs = performance.timeOrigin + performance.now();
  return {
    ...parts,
    stopMs,
    status: { ...view.status(state), atMs: stopMs, loop },
    allWorkers: view.allWorkers(state),
    timeline,
    history: view.clusterHistory(state, parts.startMs),
    failures: {
      count: recentFailures.length === failures.length ? count : recentFailures.length,
      failures: recentFailures,
      ...mapFailures,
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
function* collectTaskDetails(
  state: SchedulerState,
  failures: readonly Failure[],
): Generator<undefined, TaskDetails[]> {
  const details: TaskDetails[] = [];
  for (const { key } of failures) {
    details.push(view.taskDetails(state, view.parseDisplayedKey(state, key)));
    yield;
  }
  return details;
}

/** Encodes a timeline's parts as base64. */
export function encodeTimeline(timeline: view.TimelineView): Timeline {
  const { parts, growing, running, ...rest } = timeline;
  const encodeParts = (partList: typeof parts): TimelinePart[] =>
    partList.map(({ index, length, memory }) => ({
      index,
      length,
      bars: Buffer.from(memory).toString("base64"),
    }));
  return {
    ...rest,
    parts: encodeParts(parts),
    growing: encodeParts(growing),
    running: encodeParts(running),
  };
}

const require = createRequire(import.meta.url);

/** Reads one of the dashboard's built files. */
export const dashboardFile = (name: string): string =>
  readFileSync(join(dirname(require.resolve("@acme/dashboard/page/index.html")), name), "utf8");

/** Renders a recording as HTML over several turns, because it can be megabytes long. */
export async function renderReport(recording: Recording): Promise<string> {
  return fillPageTemplate(
    dashboardFile("recording.html"),
    recording.title,
    await runInSlices(serializeRecording(recording)),
  );
}

/** Builds the JSON by concatenation, which is cheap because V8 only copies the string when it is sent. */
function* serializeRecording({ timeline, ...others }: Recording): Generator<undefined, string> {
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
