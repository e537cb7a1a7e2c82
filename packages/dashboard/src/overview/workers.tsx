// Shows the workers with their activity, memory use and problems. `Workers` is the overview's panel, which switches
// from a table to a grid on a large cluster. `WorkersView`, at the end, is the full page with a search field.
import type { WorkerStatus } from "@acme/protocol/dashboard";
import { useState } from "preact/hooks";
import { useAnswer } from "../shell/asking.js";
import { bytes, count, duration, number } from "../shell/formats.js";
import { Meter, Panel, QueryResult, SearchField, WorkerLink } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import type { StreamBars } from "../stream/bars.js";
import { useTimeline } from "../stream/feed.js";
import { busyThreads, unresponsiveMs } from "./numbers.js";
import { WorkerGrid } from "./worker-field.js";

const memoryWarnShare = 0.8;

/** Describes a worker's problem briefly, or returns null if it is healthy. */
function describeProblem(worker: WorkerStatus, nowMs: number): string | null {
  const { status, memoryBytes, memoryLimitBytes } = worker;
  const silence = unresponsiveMs(worker, nowMs);
  if (silence > 0) return `unresponsive for ${duration(silence)}`;
  if (status === "paused") return "paused: memory is full";
  if (status === "closing_gracefully") return "retiring";
  if (status !== "running") return status;
  if (memoryBytes !== null && memoryLimitBytes !== null) {
    const share = memoryBytes / memoryLimitBytes;
    if (share > memoryWarnShare) return `memory ${Math.round(100 * share)} % full`;
  }
  return null;
}

interface WorkersProps {
  /** The complete list of workers. */
  readonly workers: readonly WorkerStatus[];
  readonly atMs: number;
  readonly bars: StreamBars | undefined;
}

const smallClusterWorkers = 16;
const maxListedProblems = 6;

/** Shows a table of workers, or a compact grid if there are many. */
export function Workers({ workers, atMs, bars }: WorkersProps) {
  if (workers.length === 0) {
    return <p class="soft">No workers are connected. Tasks wait for one.</p>;
  }
  if (workers.length <= smallClusterWorkers) return <WorkersTable {...{ workers, atMs, bars }} />;
  const troubled = workers.flatMap((worker) => {
    const problem = describeProblem(worker, atMs);
    return problem === null ? [] : [{ worker, trouble: problem }];
  });
  return (
    <>
      <WorkerGrid
        workers={workers}
        isTroubled={(worker) => describeProblem(worker, atMs) !== null}
      />
      {troubled.length === 0 ? null : (
        <ul class="troubles">
          {troubled.slice(0, maxListedProblems).map(({ worker, trouble }) => (
            <li key={worker.address}>
              <WorkerLink address={worker.address} name={worker.name} />{" "}
              <span class="warn">{trouble}</span>
            </li>
          ))}
          {troubled.length > maxListedProblems ? (
            <li>
              <a href={linkTo("workers", { sort: "trouble" })}>
                and {number(troubled.length - maxListedProblems)} more
              </a>
            </li>
          ) : null}
        </ul>
      )}
    </>
  );
}

const pageSize = 100;

/** Names the machine, which the name of a job's worker does not. In-process addresses have none. */
const hostOf = ({ address }: WorkerStatus): string =>
  /^(?:tcp|tls):\/\/(.+):\d+$/.exec(address)?.[1] ?? "this machine";

const share = (part: number | null, total: number | null): number =>
  part === null || !total ? 0 : part / total;

/** The headings that differ from their column's name in `sortKeys`. */
const headings: Record<string, string> = {
  "at work": "busy",
  processor: "CPU",
  trouble: "activity",
};

/** The sort key of each column. Rows are sorted in descending order. */
const sortKeys = {
  worker: null,
  "at work": (worker) => share(busyThreads(worker), worker.threads),
  processor: ({ cpuPercent }) => cpuPercent ?? 0,
  memory: ({ memoryBytes, memoryLimitBytes }) => share(memoryBytes, memoryLimitBytes),
  results: ({ heldBytes }) => heldBytes,
  trouble: (worker, atMs) => (describeProblem(worker, atMs) === null ? 0 : 1),
} satisfies Record<string, ((worker: WorkerStatus, atMs: number) => number) | null>;

type SortColumn = keyof typeof sortKeys;

function sortWorkers(workers: readonly WorkerStatus[], order: SortColumn, atMs: number) {
  const sortKey = sortKeys[order];
  if (sortKey !== null) return [...workers].sort((a, b) => sortKey(b, atMs) - sortKey(a, atMs));
  return [...workers].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

function WorkersTable({
  workers,
  atMs,
  bars,
  first = "worker",
}: WorkersProps & { first?: SortColumn }) {
  const [order, setOrder] = useState<SortColumn>(first);
  const direction = sortKeys[order] === null ? "ascending" : "descending";
  const [rowLimit, setRowLimit] = useState(pageSize);
  const showsHost = new Set(workers.map(hostOf)).size > 1;
  const runningByWorker = bars?.runningByWorker();
  return (
    <>
      <table class="workers">
        <thead>
          <tr>
            {(Object.keys(sortKeys) as SortColumn[]).map((name) => (
              <th
                key={name}
                class={name === "trouble" ? "text" : ""}
                aria-sort={name === order ? direction : undefined}
              >
                <button type="button" class="plain" onClick={() => setOrder(name)}>
                  {headings[name] ?? name}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {sortWorkers(workers, order, atMs)
            .slice(0, rowLimit)
            .map((worker) => (
              <Row
                key={worker.address}
                {...{
                  worker,
                  atMs,
                  showsHost,
                  threadsByFunction: runningByWorker?.get(worker.address),
                }}
              />
            ))}
        </tbody>
      </table>
      {workers.length > rowLimit ? (
        <button type="button" onClick={() => setRowLimit(rowLimit + pageSize)}>
          Show more of {number(workers.length)}
        </button>
      ) : null}
    </>
  );
}

interface RowProps {
  readonly worker: WorkerStatus;
  readonly showsHost: boolean;
  readonly atMs: number;
  /** The number of threads running each function. */
  readonly threadsByFunction: ReadonlyMap<string, number> | undefined;
}

function Row({ worker, atMs, showsHost, threadsByFunction }: RowProps) {
  const { address, name, threads, cpuPercent, memoryBytes, memoryLimitBytes } = worker;
  const memoryShare = share(memoryBytes, memoryLimitBytes);
  const problem = describeProblem(worker, atMs);
  // Tasks are reported as running only with a heartbeat, so a worker can be busy with no function to show.
  const fallbackText = busyThreads(worker) > 0 ? "busy" : problem === null ? "idle" : "";
  const activities = [...(threadsByFunction ?? [])].map(([one, times]) =>
    times > 1 ? `${times} × ${one}` : one,
  );
  return (
    <tr>
      <td>
        <WorkerLink address={address} name={name} />
        {showsHost && <span class="host soft"> on {hostOf(worker)}</span>}
      </td>
      <td>
        {number(busyThreads(worker))} of {number(threads)}
      </td>
      <td>{cpuPercent === null ? "–" : `${Math.round(cpuPercent)} %`}</td>
      <td class="memory">
        {bytes(memoryBytes)}
        {memoryLimitBytes === null ? "" : ` of ${bytes(memoryLimitBytes)}`}
        <Meter
          label={`${Math.round(100 * memoryShare)} % of its memory`}
          parts={[[memoryShare, memoryShare > memoryWarnShare ? "warn" : "done"]]}
        />
      </td>
      <td>{bytes(worker.heldBytes)}</td>
      <td class="text does">
        {problem === null ? null : <span class="warn">{problem} </span>}
        <span title={activities.join(", ")}>{activities.join(", ") || fallbackText}</span>
      </td>
    </tr>
  );
}

/** The view `#/workers`, which lists all workers. `?sort=…` selects the column to sort by. */
export function WorkersView({ query }: { query: URLSearchParams }) {
  const status = useAnswer("status.json");
  const workersQuery = useAnswer("workers.json", {}, 2000);
  const { answer: bars } = useTimeline();
  const [text, setText] = useState("");
  const sort = query.get("sort") ?? "";
  const atMs = status.answer?.atMs ?? 0;
  return (
    <Panel title="Workers" aside={count(workersQuery.answer?.workers.length, "worker")}>
      <QueryResult of={workersQuery}>
        {({ workers }) => {
          const searchText = text.trim().toLowerCase();
          const matches = workers.filter(({ name, address }) =>
            `${name} ${address}`.toLowerCase().includes(searchText),
          );
          return (
            <>
              <div class="tools">
                <SearchField
                  what="names and addresses"
                  label="workers"
                  text={text}
                  onChange={setText}
                />
              </div>
              <WorkersTable
                key={sort}
                first={sort in sortKeys ? (sort as SortColumn) : "worker"}
                workers={matches}
                atMs={atMs}
                bars={bars}
              />
            </>
          );
        }}
      </QueryResult>
    </Panel>
  );
}
