// Shows a search of scikit-learn: its best candidate, and each candidate's mean and spread over the folds.
import type { NoBestReason, Search } from "@acme/protocol/dashboard";
import { useMemo, useState } from "preact/hooks";
import { count, number } from "../../shell/formats.js";
import { Chart } from "../charts/chart.js";
import { Column, type OpenCall, type Run } from "../run.js";
import { CandidatesTable } from "./candidates-table.js";
import { hasChart, meansChart, type Summary, tiesText } from "./means.js";
import { describeCandidates, type ShownCandidate } from "./search-candidates.js";

interface Props {
  readonly run: Run;
  readonly rows: readonly number[];
  readonly open: OpenCall;
  readonly search: Search;
}

const noBestTexts: Readonly<Record<NoBestReason, string>> = {
  unfinished: "some fits have no result",
  failed: "every fit failed",
  function: "the search chooses it with a function of yours",
  metrics: "the search has several metrics, and refit names none",
  round: "this run is one round of a search that may have others",
  unrecorded: "the run has no record of how the search chooses. Run the search again to add it",
};

export function SearchResults({ run, rows, open, search }: Props) {
  const { metrics, folds, candidates } = search;
  const [metric, setMetric] = useState(0);
  const shown = useMemo(() => {
    const all = describeCandidates(search, metric);
    if (rows === run.rows) return all;
    const { values } = run.column(search.candidateColumn);
    const matching = new Set(rows.map((row) => values[row]));
    return all.filter(({ index }) => matching.has(index));
  }, [run, rows, search, metric]);
  const name = metrics[metric]?.name ?? "";
  const summary = useMemo(() => gridSummary(search, shown, name), [search, shown, name]);
  return (
    <>
      <Best search={search} />
      {metrics.length > 1 && (
        <label class="tools">
          Rank by
          <select
            aria-label="Rank by"
            value={metric}
            onChange={({ currentTarget }) => setMetric(Number(currentTarget.value))}
          >
            {metrics.map((one, at) => (
              <option key={one.name} value={at}>
                {one.name}
              </option>
            ))}
          </select>
        </label>
      )}
      {summary && (
        <div class="one-chart">
          <Chart
            label={`mean ${name} of each candidate`}
            options={(width) => meansChart(summary, width)}
            of={[summary]}
          />
        </div>
      )}
      <CandidatesTable run={run} open={open} search={search} metric={metric} candidates={shown} />
      <p class="soft">
        {count(search.count, "candidate")}, {count(folds, "fold")}. Means and standard deviations
        are over all folds, as in cv_results_. Higher is better.
        {shown.some(({ note }) => note !== "") &&
          " * marks candidates with fits that failed or have no result."}
        {candidates.length < search.count &&
          ` Only the first ${number(candidates.length)} by ${metrics[0]?.name} are listed.`}
      </p>
    </>
  );
}

/** The best of the whole search, whatever the filter. */
function Best({ search }: { search: Search }) {
  const { best, metrics } = search;
  const all = useMemo(() => describeCandidates(search, 0), [search]);
  if (typeof best === "string")
    return <p class="best soft">No best candidate is named, since {noBestTexts[best]}.</p>;
  const { exactLabel, text, rank, basis } = all.find(
    ({ index }) => index === best,
  ) as ShownCandidate;
  const tiedCount = all.filter((one) => one.rank === rank).length;
  return (
    <p class="best">
      Best candidate: <b>{exactLabel}</b>
      <br />
      {rank === null ? (
        "No candidate has a mean, so scikit-learn takes the first."
      ) : (
        <>
          Mean {metrics[0]?.name} <b>{text}</b>
          {tiesText(tiedCount, "candidate")}
          {tiedCount > 1 && "; scikit-learn takes the first"}
          {basis && <span class="failed"> ({basis}, and the mean includes error_score)</span>}
        </>
      )}
    </p>
  );
}

/** Returns the data for a chart if one or two parameters tell the candidates apart. */
function gridSummary(
  { parameters }: Search,
  shown: readonly ShownCandidate[],
  name: string,
): Summary | undefined {
  const inputs = parameters
    .map((one) => new Column({ ...one, values: shown.map(({ at }) => one.values[at] ?? null) }))
    .filter(({ varies }) => varies);
  const isComplete = inputs.every(({ values }) => !values.includes(null));
  const hasMeans = shown.some(({ value }) => Number.isFinite(value));
  if (!isComplete || !hasMeans || !hasChart(inputs)) return undefined;
  return { name, inputs, settings: shown.map((one, at) => ({ ...one, at })) };
}
