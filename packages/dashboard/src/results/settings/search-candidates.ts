// A parameter search of scikit-learn scores several "candidates", each a combination of parameters.
// `describeCandidates` computes their labels, score texts and error bars for the report's chart and table.
import type { Candidate, Cell, Search } from "@acme/protocol/dashboard";
import { count } from "../../shell/formats.js";
import { cellText } from "../run.js";

export type ShownCandidate = ReturnType<typeof describeCandidates>[number];

const scoreDigits = 4;

/** Keeps trailing zeros, so that the scores in a column line up. */
export function scoreText(cell: Cell | undefined): string {
  if (typeof cell !== "number") return String(cell ?? "");
  const size = Math.abs(cell);
  if (size >= 1e7 || (size > 0 && size < 1e-3)) return cell.toExponential(scoreDigits - 1);
  return cell.toFixed(Math.max(0, scoreDigits - (size < 10 ? 0 : Math.floor(Math.log10(size)))));
}

/**
 * `metric` is an index into the search's metrics. In the result, `at` is the position in `candidates`, `basis`
 * describes failed or unfinished fits, and `note` is the asterisk that marks such a candidate.
 */
export function describeCandidates({ candidates, parameters, folds }: Search, metric: number) {
  return candidates.map(({ index, scores, failedFits, unfinishedFits }, at) => {
    const { mean, std, rank } = scores[metric] as Candidate["scores"][number];
    const labelWith = (format: (cell: Cell) => string) =>
      parameters
        .flatMap(({ name, values: { [at]: cell = null } }) =>
          cell === null ? [] : `${name} = ${format(cell)}`,
        )
        .join(", ") || "the estimator as it is";
    const label = labelWith(cellText);
    const value = typeof mean === "number" ? mean : Number.NaN;
    const spread = typeof std === "number" ? ` ± ${scoreText(std)}` : "";
    const text = unfinishedFits > 0 ? "–" : scoreText(mean) + spread;
    const problems = [
      failedFits > 0 && `${failedFits} of ${count(folds, "fit")} failed`,
      unfinishedFits > 0 && `${unfinishedFits} of ${count(folds, "fit")} without a result`,
    ];
    const basis = problems.filter(Boolean).join(", ");
    return {
      at,
      index,
      rank,
      label,
      exactLabel: labelWith(String),
      value,
      low: value - Number(std),
      high: value + Number(std),
      text,
      basis,
      note: basis === "" ? "" : "*",
      title: [label, text, basis].join("\n").trim(),
    };
  });
}
