// Answers to pages that take more than a look at the state: what workers have to be asked for, and what is
// put together a little in each turn. What they tell is the view's business.
import { AcmeError, type WireValue, workerAddress } from "@acme/protocol";
import type {
  GraphView,
  Notice,
  Profile,
  Recording,
  TaskDetails,
  WorkerDetails,
} from "@acme/protocol/dashboard";
import { type SchedulerState, view } from "../core/index.js";
import { shellLimits } from "./limits.js";
import { inSteps } from "./long-replies.js";
import { mergeProfiles, profileNode } from "./profile-tree.js";
import { recordingOf } from "./report.js";
import type { ShellContext } from "./shell-context.js";

export interface Page {
  readonly contentType: string;
  /** Other sites may show it in a frame, with the token in its address; it changes nothing. */
  readonly isFramed?: boolean;
  /** The same buffer for the same answer. Bad queries are errors with words for whoever asked. */
  body(query: URLSearchParams): string | Buffer | Promise<Buffer>;
}

type Shell = Pick<ShellContext, "state" | "pool">;
type Worker = Parameters<typeof view.workerDetails>[1];

/** A page was asked for with what it does not understand, or about what is not there. */
export class QueryError extends AcmeError {
  readonly code = "BAD_QUERY";
}

/** Whole numbers from 0 on; what is not given is left out. */
export function numbersIn<Name extends string>(
  query: URLSearchParams,
  ...names: readonly Name[]
): { [N in Name]?: number } {
  const found: { [N in Name]?: number } = {};
  for (const name of names) {
    const text = query.get(name) ?? "";
    if (text === "") continue;
    if (!/^\d{1,16}(\.\d+)?$/.test(text)) {
      const given = JSON.stringify(text.slice(0, 100));
      throw new QueryError(`${name} must be a number of at least 0, and is ${given}`);
    }
    found[name] = Number(text);
  }
  return found;
}

export function taskPage(state: SchedulerState, query: URLSearchParams): TaskDetails {
  const text = query.get("key");
  const key = text === null ? barKey(state, query) : view.keyNamed(state, text);
  return view.taskDetails(state, key);
}

function barKey(state: SchedulerState, query: URLSearchParams) {
  const { epoch, part, bar, growing, running } = numbersIn(
    query,
    ...(["epoch", "part", "bar", "growing", "running"] as const),
  );
  if (epoch === undefined) throw new QueryError("specify a task: ?key=… or ?epoch=…&part=…&bar=…");
  const key =
    growing !== undefined
      ? view.keyOfBar(state, { epoch, growing })
      : running !== undefined
        ? view.keyOfBar(state, { epoch, running })
        : view.keyOfBar(state, { epoch, part: part ?? 0, bar: bar ?? 0 });
  if (key !== null) return key;
  throw new QueryError("this bar is several short runs, or it has been joined with others since");
}

export function workerPage(shell: Shell, query: URLSearchParams): Promise<WorkerDetails> {
  const address = query.get("address") ?? "";
  const worker = shell.state.workers.get(workerAddress(address));
  if (worker === undefined) throw new QueryError(`there is no worker ${address.slice(0, 200)}`);
  return detailsOf(shell, worker);
}

async function detailsOf(shell: Shell, worker: Worker): Promise<WorkerDetails> {
  const [details, log] = await Promise.all([
    inSteps(view.workerDetails(shell.state, worker)),
    logOf(shell, worker.address, worker.acme > 0),
  ]);
  return { ...details, log };
}

/** Null: it does not answer. */
async function logOf({ pool }: Shell, address: string, isOurs: boolean): Promise<Notice[] | null> {
  const { pageLogLines: n, pageAnswerMs: timeoutMs } = shellLimits;
  try {
    const request = { op: "get_logs", n };
    const lines = await pool.call(address, request, { timeoutMs });
    return Array.isArray(lines)
      ? lines
          .slice(-n)
          .reverse()
          .flatMap((one) => line(one, isOurs))
      : [];
  } catch {
    return null;
  }
}

/** dask's [level, "time - logger - LEVEL - text"]; Python's clocks say what people have on their walls. */
function line(said: WireValue, isUtc: boolean): Notice[] {
  if (!Array.isArray(said) || typeof said[1] !== "string") return [];
  const parts = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d),(\d{3}) - (?:\S+ - [A-Z]+ - )?/.exec(said[1]);
  const time = parts === null ? null : `${parts[1]}T${parts[2]}.${parts[3]}${isUtc ? "Z" : ""}`;
  const text = said[1].slice(parts?.[0].length ?? 0);
  return [
    { atMs: time === null ? 0 : Date.parse(time), level: String(said[0]).toLowerCase(), text },
  ];
}

export const graphPage = ({ state }: Shell): Promise<GraphView> => inSteps(view.graphView(state));

export const profilePage = (shell: Shell, query: URLSearchParams): Promise<Profile> =>
  profileOf(shell, { worker: query.get("worker"), key: query.get("function") });

interface ProfileQuery {
  /** Address of the only one to ask. */
  readonly worker?: string | null;
  /** Name of a function. */
  readonly key?: string | null;
  /** Seconds since the epoch. */
  readonly start?: number;
}

/** What functions did, as some workers have seen it. */
export async function profileOf(shell: Shell, query: ProfileQuery): Promise<Profile> {
  const { worker: only = null, key = null, start = null } = query;
  const { state, pool } = shell;
  const { profileWorkers, pageAnswerMs: timeoutMs } = shellLimits;
  const all = only === null ? [...state.workers.keys()] : [workerAddress(only)];
  const every = Math.ceil(all.length / profileWorkers);
  const asked = all.filter((_, i) => i % every === 0);
  const request = { op: "profile", key, start, stop: null };
  const answers = await Promise.all(
    // One that does not answer, or takes no samples, is left out.
    asked.map((address) => pool.call(address, request, { timeoutMs }).catch(() => null)),
  );
  const trees = answers.filter((one) => one instanceof Map && one.has("children"));
  const root = profileNode(mergeProfiles(trees));
  return { samples: root.value, workers: trees.length, workerCount: state.workers.size, root };
}

/** All that a report tells, with what workers have to be asked for. */
export async function recordNow(
  shell: ShellContext,
  about: Pick<Recording, "title" | "startMs" | "code">,
): Promise<Recording> {
  const { state, counters } = shell;
  const { busyMs, longestStepMs } = counters;
  const some = [...state.workers.values()].slice(0, shellLimits.reportWorkers);
  const [workers, profile] = await Promise.all([
    Promise.all(some.map((worker) => detailsOf(shell, worker))),
    profileOf(shell, { start: about.startMs / 1000 }),
  ]);
  return recordingOf(state, { ...about, loop: { busyMs, longestStepMs }, workers, profile });
}
