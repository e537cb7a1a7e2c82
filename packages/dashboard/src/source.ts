// The page's data sources, behind the interface `Source`. `schedulerSource` queries a live scheduler over HTTP, and
// `recordedSource` answers from the recording embedded in a performance report.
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
import { awaitFinalState } from "./shell/ending.js";

/** The response type of each endpoint. */
export interface Responses {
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
  /** Whether the source is a report, whose data never changes and may be incomplete. */
  readonly isRecorded: boolean;
  /** Aborted when the scheduler has shut down cleanly. Responses are final from then on. */
  readonly ended?: AbortSignal;
  /** @throws Error with a message for the user if the request fails */
  fetch<P extends keyof Responses>(path: P, query?: Record<string, string>): Promise<Responses[P]>;
}

const timeoutMs = 10_000;

export function schedulerSource(): Source {
  const ended = new AbortController();
  let finalResponses: PartialResponses | undefined;
  void awaitFinalState(authHeaders()).then((finalState) => {
    finalResponses = toFinalResponses(finalState);
    ended.abort();
  });
  return {
    isRecorded: false,
    ended: ended.signal,
    async fetch(path, query = {}) {
      if (finalResponses === undefined) return request(path, query);
      const answer = finalResponses[path];
      if (answer === undefined)
        throw new Error("This is not available: the cluster has shut down.");
      return answer;
    },
  };
}

const toFinalResponses = ({
  status,
  failures,
  history,
  events,
  timeline,
}: Ending): PartialResponses => ({
  "status.json": status,
  "failures.json": failures,
  "history.json": history,
  "events.json": events,
  "timeline.json": timeline ?? undefined,
});

/** Paths are relative, so that the page works behind a proxy too. */
async function request<P extends keyof Responses>(
  path: P,
  query: Record<string, string>,
): Promise<Responses[P]> {
  const signal = AbortSignal.timeout(timeoutMs);
  const options = { signal, headers: authHeaders() };
  const response = await fetch(`${path}?${new URLSearchParams(query)}`, options).catch(() => {
    // Replace the browser's error message, which varies and is unhelpful.
    throw new Error(signal.aborted ? "the request timed out" : "it cannot be reached");
  });
  if (response.ok) return response.json();
  throw new Error((await response.text()).trim() || `it answers with status ${response.status}`);
}

/** Reads the token from the URL. A page embedded in another site cannot use cookies. */
function authHeaders(): Record<string, string> {
  const token = new URLSearchParams(location.search).get("token");
  return token === null ? {} : { authorization: `Bearer ${token}` };
}

type PartialResponses = { [P in keyof Responses]?: Responses[P] | undefined };

export function recordedSource(recording: Recording): Source {
  const { status, allWorkers, timeline, history, failures, graph, profile, events } = recording;
  const answers: Partial<Responses> = {
    "status.json": status,
    "workers.json": allWorkers,
    "timeline.json": timeline,
    "history.json": history,
    "failures.json": failures,
    "graph.json": graph,
    "profile.json": profile,
    "events.json": events,
  };
  /** Looks up a task or worker. A report records details for only some of them. */
  const lookUpDetails = ({ key, address }: Record<string, string>): PartialResponses => ({
    "task.json":
      recording.tasks.find((task) => task.key === key) ?? taskInGraph(recording.graph, key),
    "worker.json": recording.workers.find(({ worker }) => worker.address === address),
  });
  return {
    isRecorded: true,
    async fetch(path, query = {}) {
      const answer = answers[path] ?? lookUpDetails(query)[path];
      if (answer === undefined) throw new Error("The report has no further details.");
      return answer;
    },
  };
}
