// Where the page has its numbers from: a scheduler that is asked over HTTP, or the recording that a report
// carries in itself. Views ask in the same way for both, and do not know which it is.
import type {
  Ending,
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
import { awaitEnding } from "./shell/ending.js";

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
  /** Aborted when the scheduler has shut down in good order: its answers are final from then on. */
  readonly ended?: AbortSignal;
  /** @throws Error that says in words why there is no answer */
  ask<P extends keyof Answers>(path: P, query?: Record<string, string>): Promise<Answers[P]>;
}

const patienceMs = 10_000;

export function scheduler(): Source {
  const ended = new AbortController();
  let final: Details | undefined;
  void awaitEnding(tokenInAddress()).then((ending) => {
    final = finalAnswers(ending);
    ended.abort();
  });
  return {
    isRecorded: false,
    ended: ended.signal,
    async ask(path, query = {}) {
      if (final === undefined) return request(path, query);
      const answer = final[path];
      if (answer === undefined)
        throw new Error("This is not available: the cluster has shut down.");
      return answer;
    },
  };
}

const finalAnswers = ({ status, failures, history, events, timeline }: Ending): Details => ({
  "status.json": status,
  "failures.json": failures,
  "history.json": history,
  "events.json": events,
  "timeline.json": timeline ?? undefined,
});

/** Paths are relative, so that the page works behind a proxy too. */
async function request<P extends keyof Answers>(
  path: P,
  query: Record<string, string>,
): Promise<Answers[P]> {
  const signal = AbortSignal.timeout(patienceMs);
  const options = { signal, headers: tokenInAddress() };
  const answer = await fetch(`${path}?${new URLSearchParams(query)}`, options).catch(() => {
    // What browsers say here differs, and helps nobody.
    throw new Error(signal.aborted ? "the request timed out" : "it cannot be reached");
  });
  if (answer.ok) return answer.json();
  throw new Error((await answer.text()).trim() || `it answers with status ${answer.status}`);
}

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
