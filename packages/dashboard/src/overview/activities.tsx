// The overview's panels for the maps and batch jobs that clients report to the scheduler. `Maps` lists the progress
// of each map, `MapSummary` shows the outcome of one that has ended, and `Jobs` is the table of jobs.
import type { JobStatus, MapStatus } from "@acme/protocol/dashboard";
import { clock, count, duration, number } from "../shell/formats.js";
import { countUnfinishedCalls, endLabel } from "../shell/map-end.js";
import { Meter, MoreItems } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";

const maxMaps = 10;
const maxJobs = 20;

export function Maps({ of: maps, atMs }: { of: readonly MapStatus[]; atMs: number }) {
  return (
    <>
      {maps.slice(0, maxMaps).map((map) => (
        <MapLine key={map.id} of={map} atMs={atMs} />
      ))}
      <MoreItems shown={maxMaps} of={maps.length} noun="map" />
    </>
  );
}

const stateLabels = { running: "running", done: "done", failed: "failed", cancelled: "cancelled" };

function MapLine({ of: map, atMs }: { of: MapStatus; atMs: number }) {
  const { name, state, startedMs, endedMs } = map;
  const elapsed = duration((endedMs ?? atMs) - startedMs);
  return (
    <div class="map">
      <p>
        <b>{name}</b>{" "}
        <span class={state === "failed" ? "failed" : "soft"}>
          {stateLabels[state]} {endedMs === null ? `since ${clock(startedMs)}` : `in ${elapsed}`}
        </span>
      </p>
      <Counts of={map} hasEnded={state !== "running"} />
      <Results of={map} />
    </div>
  );
}

/** The summary of a finished map, shown at the top of the overview. */
export function MapSummary({ of: map, atMs }: { of: MapStatus; atMs: number }) {
  const endedMs = map.endedMs ?? atMs;
  return (
    <section class="panel map map-end">
      <p>
        <b>
          {map.name}: {endLabel(map)}
        </b>{" "}
        <span class="soft">
          at {clock(endedMs)}, after {duration(endedMs - map.startedMs)}
        </span>
      </p>
      <Counts of={map} hasEnded />
      {/* Calls that end during shutdown are recorded only in the run folder, which is read afterwards. */}
      {countUnfinishedCalls(map) > 0 && map.folder !== null ? (
        <p class="soft">
          Calls that ended while it was stopping may not be counted. Their results are kept.
        </p>
      ) : null}
      <Results of={map} />
      {map.reportCommand ? (
        <p>
          For a report with plots: <code>{map.reportCommand}</code>
        </p>
      ) : null}
    </section>
  );
}

function Counts({ of: map, hasEnded }: { of: MapStatus; hasEnded: boolean }) {
  const { name, calls, done, failed } = map;
  const total = calls ?? done + failed;
  const unfinished = hasEnded ? countUnfinishedCalls(map) : 0;
  return (
    <>
      <Meter
        label={`${number(done)} of ${count(total, "call")} done`}
        parts={[
          [done / total, "done"],
          [failed / total, "failed"],
        ]}
      />
      <p>
        {number(done)} of {calls === null ? "so far " : ""}
        {count(total, "call")} done
        {failed === 0 ? null : (
          <>
            ,{" "}
            <a class="failed" href={linkTo("failures", { function: name })}>
              {number(failed)} failed
            </a>
          </>
        )}
        {unfinished === 0 ? null : `, ${number(unfinished)} not finished`}
      </p>
    </>
  );
}

function Results({ of: { folder, container } }: { of: MapStatus }) {
  if (folder === null && container === null) {
    return <p class="soft">Results are returned in memory.</p>;
  }
  return (
    <p>
      Results: <code>{container ?? folder}</code>
      {container === null || folder === null ? null : (
        <span class="soft">
          , run folder: <code>{folder}</code>
        </span>
      )}
    </p>
  );
}

export function Jobs({ of: jobs }: { of: readonly JobStatus[] }) {
  return (
    <>
      <table>
        <thead>
          <tr>
            <th>job</th>
            <th class="text">name</th>
            <th class="text">state</th>
            <th>expected start</th>
            <th>workers</th>
          </tr>
        </thead>
        <tbody>
          {jobs.slice(0, maxJobs).map((job) => (
            <tr key={`${job.cluster} ${job.id}`}>
              <td>{job.id}</td>
              <td class="text">{job.name}</td>
              <td class="text">
                {job.state} <span class="soft">{job.reason}</span>
              </td>
              <td>{job.expectedStartMs === null ? "" : clock(job.expectedStartMs)}</td>
              <td>{number(job.workers)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <MoreItems shown={maxJobs} of={jobs.length} noun="job" />
    </>
  );
}
