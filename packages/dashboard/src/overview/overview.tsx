// The default view: progress, task stream, failures and advice.
import type { MapStatus, Status } from "@acme/protocol/dashboard";
import { useAnswer, usePolling, useQueryClient } from "../shell/asking.js";
import { endedMap } from "../shell/map-end.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { Steady, useHeld } from "../shell/steady.js";
import { linkTo } from "../shell/views.js";
import { useTimeline } from "../stream/feed.js";
import { Jobs, MapSummary, Maps } from "./activities.js";
import { type Advice, advise } from "./advice.js";
import { FunctionsTable } from "./functions.js";
import { Headline } from "./headline.js";
import { LongestRunning } from "./longest.js";
import { HistoryCharts } from "./over-time.js";
import { Stream } from "./stream.js";
import { Workers } from "./workers.js";

export function Overview() {
  const queryState = useAnswer("status.json");
  const { isFinal = false } = queryState;
  return (
    <QueryResult of={queryState}>
      {(status) => <OverviewContent {...{ status, isFinal }} />}
    </QueryResult>
  );
}

interface ContentProps {
  readonly status: Status;
  /** Whether the cluster has shut down. If so, panels about its live state are hidden. */
  readonly isFinal: boolean;
}

function OverviewContent({ status, isFinal }: ContentProps) {
  const { isRecorded } = useQueryClient().source;
  const { answer: bars } = useTimeline();
  const workers = useWorkers(status);
  const { atMs, maps } = status;
  const jobs = isFinal ? [] : status.jobs;
  const finishedMap = useFinishedMap(status, isFinal);
  const advice = useAdvice({ status, workers, isFinal });
  return (
    <>
      {finishedMap && <MapSummary of={finishedMap} atMs={atMs} />}
      {finishedMap && isFinal ? null : (
        <Headline status={status} recorded={isRecorded || isFinal ? (bars ?? null) : null} />
      )}
      <AdviceList of={advice.filter(({ tone }) => tone !== "soft")} />
      <Stream status={status} />
      <div class="columns">
        <Panel
          title="Functions"
          class={isFinal ? "whole" : ""}
          aside={<a href={linkTo("tasks")}>all</a>}
        >
          <Steady>
            <FunctionsTable status={status} bars={bars} isCompact />
          </Steady>
        </Panel>
        {isFinal ? null : (
          <Panel title="Workers" aside={<a href={linkTo("workers")}>all</a>}>
            <Steady>
              <Workers workers={workers} atMs={atMs} bars={bars} />
            </Steady>
          </Panel>
        )}
        {isFinal || (isRecorded && !status.longest.length) ? null : (
          <LongestRunning status={status} />
        )}
        <Panel title="Over time" class="whole">
          <HistoryCharts status={status} />
        </Panel>
        {maps.every((map) => map === finishedMap) ? null : (
          <Panel title="Maps">
            <Maps of={maps} atMs={atMs} />
          </Panel>
        )}
        {jobs.length === 0 ? null : (
          <Panel title="Jobs">
            <Jobs of={jobs} />
          </Panel>
        )}
      </div>
      {/* Hints come last, where they move nothing. */}
      <AdviceList of={advice.filter(({ tone }) => tone === "soft")} />
    </>
  );
}

/** A program that runs one map after another is idle for less than this in between. */
const betweenMapsMs = 3000;

/** Returns the latest map once the cluster has shut down, or has been idle for `betweenMapsMs`. */
function useFinishedMap(status: Status, isFinal: boolean): MapStatus | undefined {
  const map = endedMap(status, isFinal);
  const recentWork = useHeld(new Map(map ? [] : [["work", true]]), status.atMs, betweenMapsMs);
  return isFinal || recentWork.length === 0 ? map : undefined;
}

/** Returns all workers, with an extra request if the list in the status is truncated. */
function useWorkers({ workers, workerCount }: Status): Status["workers"] {
  const isTruncated = workerCount > workers.length;
  const { answer } = usePolling({
    name: isTruncated ? "all workers" : "no other workers",
    fetch: async (source) => (isTruncated ? (await source.fetch("workers.json")).workers : null),
    pauseMs: () => 2000,
  });
  return isTruncated ? (answer ?? workers) : workers;
}

/** Warnings and hints depend on the load of the moment, so they stay this long after their cause has gone. */
const adviceHoldMs = 10_000;

function useAdvice({
  status,
  workers,
  isFinal,
}: ContentProps & { workers: Status["workers"] }): Advice[] {
  const { answer: failures } = useAnswer("failures.json", {}, 5000);
  const { answer: history } = useAnswer("history.json", {}, 5000);
  const advice = [...advise({ status, workers, failures, history, isFinal })];
  const alerts = advice.flatMap(([, one]) => (one.tone === "failed" ? one : []));
  const others = new Map(advice.filter(([, { tone }]) => tone !== "failed"));
  return [...alerts, ...useHeld(others, status.atMs, isFinal ? 0 : adviceHoldMs)];
}

function AdviceList({ of: advice }: { of: readonly Advice[] }) {
  if (advice.length === 0) return null;
  return (
    <ul class="panel advice">
      {advice.map(({ tone, problem, action, link }) => (
        <li key={problem} class={tone}>
          <b>{problem}</b> <span>{action}</span> <a href={link}>show</a>
        </li>
      ))}
    </ul>
  );
}
