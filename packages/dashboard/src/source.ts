// Where the page has its numbers from: a scheduler that is asked over HTTP, or the recording that a report
// carries in itself. Views ask in the same way for both, and do not know which it is.
import type {
  Failures,
  GraphView,
  History,
  Notice,
  Profile,
  Recording,
  Status,
  TaskDetails,
  Timeline,
  WorkerDetails,
  Workers,
} from "@acme/protocol/dashboard";
import { taskInGraph } from "./details/recorded-task.js";

/** What can be asked, by path. */
export interface Answers {
  "status.json": Status;
  "workers.json": Workers;
  "timeline.json": Timeline;
  "history.json": History;
  "failures.json": Failures;
  "graph.json": GraphView;
  "profile.json": Profile;
  "events.json": readonly Notice[];
  "task.json": TaskDetails;
  "worker.json": WorkerDetails;
}

export interface Source {
  /** A report: nothing changes any more, and what it lacks cannot be asked for. */
  readonly isRecorded: boolean;
  /** @throws Error that says in words why there is no answer */
  ask<P extends keyof Answers>(path: P, query?: Record<string, string>): Promise<Answers[P]>;
}

const patienceMs = 10_000;

/** Paths are relative, so that the page works behind a proxy too. */
export const scheduler: Source = {
  isRecorded: false,
  async ask(path, query = {}) {
    const signal = AbortSignal.timeout(patienceMs);
    const request = { signal, headers: tokenInAddress() };
    const answer = await fetch(`${path}?${new URLSearchParams(query)}`, request).catch(() => {
      // What browsers say here differs, and helps nobody.
      throw new Error(signal.aborted ? "the request timed out" : "it cannot be reached");
    });
    if (answer.ok) return answer.json();
    throw new Error((await answer.text()).trim() || `it answers with status ${answer.status}`);
  },
};

/** Where the page is framed by another site there are no cookies, and its address keeps the token. */
function tokenInAddress(): Record<string, string> {
  const token = new URLSearchParams(location.search).get("token");
  return token === null ? {} : { authorization: `Bearer ${token}` };
}

type Details = { [P in keyof Answers]?: Answers[P] | undefined };

export function recorded(recording: Recording): Source {
  const { status, allWorkers, timeline, history, failures, graph, profile, events } = recording;
  const answers: Partial<Answers> = {
    "status.json": status,
    "workers.json": allWorkers,
    "timeline.json": timeline,
    "history.json": history,
    "failures.json": failures,
    "graph.json": graph,
    "profile.json": profile,
    "events.json": events,
  };
  /** Of the many tasks and workers, a report has those that somebody may ask about. */
  const details = ({ key, address }: Record<string, string>): Details => ({
    "task.json":
      recording.tasks.find((task) => task.key === key) ?? taskInGraph(recording.graph, key),
    "worker.json": recording.workers.find(({ worker }) => worker.address === address),
  });
  return {
    isRecorded: true,
    async ask(path, query = {}) {
      const answer = answers[path] ?? details(query)[path];
      if (answer === undefined) throw new Error("The report has no further details.");
      return answer;
    },
  };
}
