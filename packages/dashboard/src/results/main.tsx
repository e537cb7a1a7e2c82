// The entry point of the results report: reads the data embedded in the HTML file and renders the sections.
import type { ResultsPage } from "@acme/protocol/dashboard";
import { render } from "preact";
import { useMemo, useState } from "preact/hooks";
import { CallDetails } from "./call-details.js";
import { Arrays } from "./charts/arrays.js";
import { Plots } from "./charts/plots.js";
import { Failures } from "./failures.js";
import { FilterBar, SteadyHeight } from "./filter/filter-bar.js";
import { filterRows, noFilter } from "./filter/row-filter.js";
import { Frames } from "./frames.js";
import { RowsTable } from "./rows-table.js";
import { Run } from "./run.js";
import { Provenance, Summary } from "./summary.js";
import { Usage } from "./usage.js";
import "./results.css";

function Report({ run }: { run: Run }) {
  const [filter, setFilter] = useState(noFilter);
  const [openRow, open] = useState<number | null>(null);
  const selection = useMemo(() => filterRows(run, filter), [run, filter]);
  const { rows } = selection;
  const isFiltered = rows !== run.rows;
  return (
    <main class="report">
      <Summary run={run} onFilter={(text) => setFilter({ ...noFilter, text })} />
      <FilterBar run={run} filter={filter} selection={selection} onFilter={setFilter} />
      <SteadyHeight isFiltered={isFiltered}>
        <Plots run={run} rows={rows} open={open} />
        <Arrays run={run} rows={rows} open={open} />
        <Frames run={run} rows={rows} open={open} />
        <Failures run={run} rows={rows} open={open} />
      </SteadyHeight>
      <SteadyHeight isFiltered={isFiltered}>
        <RowsTable run={run} selection={selection} open={open} />
      </SteadyHeight>
      <Usage run={run} open={open} />
      <Provenance run={run} />
      {openRow === null ? null : <CallDetails run={run} row={openRow} close={() => open(null)} />}
    </main>
  );
}

const page: ResultsPage = JSON.parse(document.getElementById("results")?.textContent ?? "");
render(<Report run={new Run(page)} />, document.body);
