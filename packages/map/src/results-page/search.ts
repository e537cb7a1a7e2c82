// For the HTML report of a scikit-learn parameter search, `summarizeSearch` computes the mean scores, the ranks and
// the best candidate. They must match scikit-learn's own `cv_results_`, down to the rounding of sums.
import type { Candidate, Cell, Search } from "@acme/protocol/dashboard";
import { numberIn } from "@acme/runtime/values";
import type { Fits, SearchColumns } from "./fits.js";
import { reportLimits } from "./limits.js";

/** What `_joblib/_search.py` records about a search. */
export interface SearchRecord {
  readonly folds: number;
  /** Whether the search may evaluate more candidates in other runs, as a halving search does. */
  readonly isRound: boolean;
  /** Whether the user's code chooses the best candidate. */
  readonly hasOwnChoice: boolean;
  readonly refit: string | null;
  readonly scoring: string | null;
}

export function summarizeSearch(
  { table, tracebacks, search }: Fits,
  record: SearchRecord | undefined,
): Search | undefined {
  if (search === undefined || search.scores.length === 0) return undefined;
  const { folds, candidateColumn } = search;
  // The best candidate is chosen by the only metric, or by the one that `refit` names.
  const isDecisive = ({ metric }: SearchColumns["scores"][number]) =>
    metric === undefined || metric === record?.refit;
  const scores = search.scores.toSorted((a, b) => Number(isDecisive(b)) - Number(isDecisive(a)));
  const status = table.standardColumn("status");
  const rowsOfCandidates = Array.from({ length: table.count / folds }, (_, index) =>
    Array.from({ length: folds }, (_, fold) => index * folds + fold),
  );
  const byMetric = scores.map(({ values }) =>
    rankedScores(rowsOfCandidates.map((rows) => rows.map((row) => toScore(values[row])))),
  );
  const all = rowsOfCandidates.map(
    (rows, index): Candidate => ({
      index,
      failedFits: rows.filter((row) => tracebacks.has(row)).length,
      unfinishedFits: rows.filter((row) => status[row] !== "done" && !tracebacks.has(row)).length,
      scores: byMetric.map((ofMetric) => ofMetric[index] as Score),
    }),
  );
  // Sorting is stable, so the first of equal candidates wins, as in scikit-learn.
  const rankOf = (one: Candidate) => one.scores[0]?.rank ?? all.length + 1;
  const ranked = all.toSorted((a, b) => rankOf(a) - rankOf(b));
  const candidates = ranked.slice(0, reportLimits.candidates).sort((a, b) => a.index - b.index);
  // Returns the index of the best candidate, or the reason why none can be named.
  const findBest = (): Search["best"] => {
    if (all.some(({ unfinishedFits }) => unfinishedFits > 0)) return "unfinished";
    if (tracebacks.size === table.count) return "failed";
    if (record === undefined) return "unrecorded";
    if (record.isRound) return "round";
    if (record.hasOwnChoice) return "function";
    return scores.some(isDecisive) ? (ranked[0] as Candidate).index : "metrics";
  };
  return {
    folds,
    candidateColumn,
    count: all.length,
    parameters: search.parameters.map((column) => ({
      ...column,
      values: candidates.map(({ index }) => column.values[index * folds] ?? null),
    })),
    metrics: scores.map(({ metric, name }) => ({
      name: metric ?? record?.scoring ?? "score",
      column: name,
    })),
    candidates,
    best: findBest(),
  };
}

type Score = Candidate["scores"][number];

const toScore = (cell: Cell | undefined): number =>
  typeof cell === "boolean" ? Number(cell) : (numberIn(cell) ?? Number.NaN);

const toCell = (value: number): Cell => (Number.isFinite(value) ? value : String(value));

/** One NaN makes a mean NaN. Equal means share the best of their ranks. */
function rankedScores(foldScores: readonly (readonly number[])[]): Score[] {
  const means = foldScores.map(meanOf);
  const descending = Float64Array.from(means.filter((mean) => !Number.isNaN(mean)))
    .sort()
    .reverse();
  const ranks = new Map<number, number>();
  for (const [at, mean] of descending.entries()) if (!ranks.has(mean)) ranks.set(mean, at + 1);
  return foldScores.map((values, index) => {
    const mean = means[index] as number;
    const std = Math.sqrt(meanOf(values.map((value) => (value - mean) * (value - mean))));
    return { mean: toCell(mean), std: toCell(std), rank: ranks.get(mean) ?? null };
  });
}

const meanOf = (values: readonly number[]): number => numpySum(values) / values.length;

/** NumPy adds in this many lanes, and halves a list that is longer than a block. */
const [lanes, blockLength] = [8, 128];

/** Adds in NumPy's order. Scores often tie but for rounding, and the last bit then isDecisive the best. */
function numpySum(values: readonly number[]): number {
  const { length } = values;
  const add = (sum: number, value: number) => sum + value;
  if (length < lanes) return values.reduce(add, 0);
  if (length > blockLength) {
    const half = (length >> 1) - ((length >> 1) % lanes);
    return numpySum(values.slice(0, half)) + numpySum(values.slice(half));
  }
  const end = length - (length % lanes);
  const lane = (k: number) => values.filter((_, at) => at < end && at % lanes === k).reduce(add);
  const fourLanes = (k: number) => lane(k) + lane(k + 1) + (lane(k + 2) + lane(k + 3));
  return values.slice(end).reduce(add, fourLanes(0) + fourLanes(4));
}
