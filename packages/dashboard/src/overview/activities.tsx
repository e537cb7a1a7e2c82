// What programs tell of their work: maps with their failed calls and results, and jobs of batch systems.
import type { JobStatus, MapStatus } from "@acme/protocol/dashboard";
import { clock, count, duration, number } from "../shell/formats.js";
import { LeftOut, Meter } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";

const shownMaps = 10;
const shownJobs = 20;

export function Maps({ of: maps, atMs }: { of: readonly MapStatus[]; atMs: number }) {
  return (
    <>
      {maps.slice(0, shownMaps).map((map) => (
        <MapLine key={map.id} of={map} atMs={atMs} />
      ))}
      <LeftOut shown={shownMaps} of={maps.length} one="map" />
    </>
  );
}

const words = { running: "running", done: "done", failed: "failed", cancelled: "cancelled" };

function MapLine({ of: map, atMs }: { of: MapStatus; atMs: number }) {
  const { name, state, calls, done, failed, startedMs, endedMs, folder, container } = map;
  const all = calls ?? done + failed;
  const took = duration((endedMs ?? atMs) - startedMs);
  return (
    <div class="map">
      <p>
        <b>{name}</b>{" "}
        <span class={state === "failed" ? "failed" : "soft"}>
          {words[state]} {endedMs === null ? `since ${clock(startedMs)}` : `in ${took}`}
        </span>
      </p>
      <Meter
        label={`${number(done)} of ${number(all)} calls done`}
        parts={[
          [done / all, "done"],
          [failed / all, "failed"],
        ]}
      />
      <p>
        {number(done)} of {calls === null ? "so far " : ""}
        {count(all, "call")} done
        {failed === 0 ? null : (
          <>
            ,{" "}
            <a class="failed" href={linkTo("failures", { function: name })}>
              {number(failed)} failed
            </a>
          </>
        )}
      </p>
      {folder === null && container === null ? (
        <p class="soft">Results are returned in memory.</p>
      ) : (
        <p>
          Results: <code>{container ?? folder}</code>
          {container === null || folder === null ? null : (
            <span class="soft">
              , each call in <code>{folder}</code>
            </span>
          )}
        </p>
      )}
    </div>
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
          {jobs.slice(0, shownJobs).map((job) => (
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
      <LeftOut shown={shownJobs} of={jobs.length} one="job" />
    </>
  );
}
