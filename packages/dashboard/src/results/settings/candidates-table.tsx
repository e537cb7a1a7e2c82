// Lists the candidates of a search by rank, with the score of each fold.
import type { Search } from "@acme/protocol/dashboard";
import { groupBy } from "@acme/runtime/values";
import { useMemo, useState } from "preact/hooks";
import { number } from "../../shell/formats.js";
import { cellText, type OpenCall, type Run } from "../run.js";
import { type ShownCandidate, scoreText } from "./search-candidates.js";

/** The number of candidates that are listed at first, and that each click adds. */
const [firstCandidates, moreCandidates] = [12, 100];
/** With more folds, their scores are only in the table of calls. */
const maxFoldColumns = 10;

interface Props {
  readonly run: Run;
  readonly open: OpenCall;
  readonly search: Search;
  readonly metric: number;
  readonly candidates: readonly ShownCandidate[];
}

export function CandidatesTable({ run, open, search, metric, candidates }: Props) {
  const [limit, setLimit] = useState(firstCandidates);
  const rowsByCandidate = useMemo(() => {
    const { values } = run.column(search.candidateColumn);
    return groupBy(run.rows, (row) => values[row]);
  }, [run, search]);
  const rankOf = ({ rank }: ShownCandidate) => rank ?? search.count + 1;
  const listed = candidates.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, limit);
  const { name = "", column = "" } = search.metrics[metric] ?? {};
  const isSample = run.rows.length < search.count * search.folds;
  const foldCount = isSample || search.folds > maxFoldColumns ? 0 : search.folds;
  const folds = Array.from({ length: foldCount }, (_, fold) => fold);
  return (
    <div class="candidates">
      <div class="scrolls">
        <table>
          <thead>
            <tr>
              <th>rank</th>
              <th class="text">mean {name} ± std</th>
              {search.parameters.map((one) => (
                <th key={one.name} class="text">
                  {one.name}
                </th>
              ))}
              {folds.map((fold) => (
                <th key={fold}>fold {fold}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {listed.map((one) => (
              <tr key={one.index} class={one.index === search.best ? "chosen" : ""}>
                <CandidateCells search={search} of={one} />
                {rowsByCandidate
                  .get(one.index)
                  ?.slice(0, foldCount)
                  .map((row) => (
                    <FoldCell key={row} run={run} row={row} column={column} open={open} />
                  ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {limit < candidates.length && (
        <button type="button" onClick={() => setLimit(limit + moreCandidates)}>
          Show more ({number(candidates.length - limit)} left)
        </button>
      )}
    </div>
  );
}

const CandidateCells = ({ search, of }: { search: Search; of: ShownCandidate }) => (
  <>
    <td>{of.rank ?? "–"}</td>
    <td class="text">
      {of.text} {of.basis && <span class="failed">* {of.basis}</span>}
    </td>
    {search.parameters.map(({ name, values }) => (
      <td key={name} class="text" title={String(values[of.at] ?? "")}>
        {cellText(values[of.at])}
      </td>
    ))}
  </>
);

function FoldCell(props: { run: Run; row: number; column: string; open: OpenCall }) {
  const { run, row, column, open } = props;
  const hasFailed = run.column("status").values[row] === "failed";
  return (
    <td>
      <button
        type="button"
        class={hasFailed ? "link failed" : "link"}
        title={run.callName(row)}
        onClick={() => open(row)}
      >
        {hasFailed ? "failed" : scoreText(run.column(column).values[row]) || "–"}
      </button>
    </td>
  );
}
