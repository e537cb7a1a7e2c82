// The state and the buttons with which the report's tables show one page of their rows.
import { useState } from "preact/hooks";
import { count, number } from "../shell/formats.js";

interface Pages {
  readonly from: number;
  readonly to: number;
  readonly total: number;
  readonly turn: (by: number) => void;
}

/** Other rows, as after a change of the filter or the order, return to the first page. */
export function usePages(rows: readonly unknown[], pageRows: number): Pages {
  const [page, setPage] = useState({ of: rows, from: 0 });
  const from = page.of === rows ? page.from : 0;
  return {
    from,
    to: Math.min(from + pageRows, rows.length),
    total: rows.length,
    turn: (by) => setPage({ of: rows, from: from + by * pageRows }),
  };
}

/** @param props - `unit` is what a row is called, and `none` is shown if there is none */
export function Pager({ pages, unit, none }: { pages: Pages; unit: string; none: string }) {
  const { from, to, total, turn } = pages;
  return (
    <div class="tools pages">
      <button type="button" disabled={from === 0} onClick={() => turn(-1)}>
        Previous
      </button>
      <button type="button" disabled={to === total} onClick={() => turn(1)}>
        Next
      </button>
      <span class="soft" role="status">
        {total === 0 ? none : `${number(from + 1)}–${number(to)} of ${count(total, unit)}`}
      </span>
    </div>
  );
}
