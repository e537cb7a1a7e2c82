// The report's filter. It is above everything that it changes, so the field stays in place while one types.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { count, number } from "../../shell/formats.js";
import { SearchField } from "../../shell/parts.js";
import type { Run } from "../run.js";
import type { Filter, Selection } from "./row-filter.js";

interface Props {
  readonly run: Run;
  readonly filter: Filter;
  readonly selection: Selection;
  readonly onFilter: (filter: Filter) => void;
}

export function FilterBar({ run, filter, selection: { rows, problem }, onFilter }: Props) {
  const example = run.columns.find(({ role, numbers }) => role === "result" && numbers !== null);
  return (
    <search class="tools filter">
      <SearchField
        what={`words, or compare: ${example?.name ?? "seconds"} < 1`}
        label="calls"
        text={filter.text}
        onChange={(text) => onFilter({ ...filter, text })}
      />
      <select
        aria-label="Status"
        value={filter.status}
        onChange={({ currentTarget }) => onFilter({ ...filter, status: currentTarget.value })}
      >
        <option value="">any status</option>
        {run.column("status").levels.map((status) => (
          <option key={status}>{status}</option>
        ))}
      </select>
      <output class={problem === undefined ? "soft" : "failed"}>
        <span>
          {problem === undefined
            ? `${number(rows.length)} of ${count(run.rows.length, "call")}`
            : `The filter was not understood: ${problem}`}
        </span>
      </output>
    </search>
  );
}

/** Keeps its height while a filter is set, so that what follows does not move as plots vanish and return. */
export function SteadyHeight(props: { isFiltered: boolean; children: ComponentChildren }) {
  const box = useRef<HTMLDivElement>(null);
  // Measured while rendering, because the filter has not changed the content yet.
  const heightBefore = box.current?.getBoundingClientRect().height ?? 0;
  useLayoutEffect(() => {
    box.current?.style.setProperty("min-height", props.isFiltered ? `${heightBefore}px` : null);
  });
  return (
    <div class="steady" ref={box}>
      {props.children}
    </div>
  );
}
