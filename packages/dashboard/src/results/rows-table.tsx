// The report's paginated table of the filtered rows, with column selection and CSV download.
import { useMemo, useState } from "preact/hooks";
import { Panel } from "../shell/parts.js";
import { toCsv } from "./csv-text.js";
import { DownloadButton } from "./download-button.js";
import { type Order, type Selection, sortRows } from "./filter/row-filter.js";
import { Pager, usePages } from "./pager.js";
import type { Column, OpenCall, Run } from "./run.js";

const pageRows = 20;

interface Props {
  readonly run: Run;
  readonly selection: Selection;
  readonly open: OpenCall;
}

export function RowsTable({ run, selection: { rows, problem }, open }: Props) {
  const [order, setOrder] = useState<Order>({ name: run.calls.name, descends: false });
  const [names, setNames] = useState(() => defaultColumns(run));
  const sorted = useMemo(() => sortRows(run, rows, order), [run, rows, order]);
  const pages = usePages(sorted, pageRows);
  // Put errors last, because they are wide and would push other columns out of sight.
  const columns = run.columns
    .filter(({ name }) => names.has(name))
    .sort((a, b) => Number(a.name === "error") - Number(b.name === "error"));
  return (
    <Panel title="Calls" class="calls" aside="Choose a row to see its inputs, error and log">
      <div class="tools">
        <DownloadButton
          name={run.page.function}
          isDisabled={problem !== undefined}
          text={() => toCsv(run.columns, sorted)}
        />
      </div>
      <ColumnChoice run={run} names={names} onChange={setNames} />
      <div class="scrolls">
        <table>
          <TableHeader columns={columns} order={order} onOrder={setOrder} />
          <tbody>
            {sorted.slice(pages.from, pages.to).map((row) => (
              <Row run={run} key={row} columns={columns} row={row} open={open} />
            ))}
          </tbody>
        </table>
      </div>
      <Pager
        pages={pages}
        unit="call"
        none={
          problem === undefined
            ? "No call matches. Logs and the messages of warnings are not searched."
            : "No calls are shown until the filter is understood"
        }
      />
    </Panel>
  );
}

/** Returns the default columns, which omit constant inputs and rarely needed details. */
function defaultColumns({ columns, calls }: Run): ReadonlySet<string> {
  const isDefault = ({ name, role, detail, varies, values }: Column) => {
    if (role === "input" || name === "host") return varies;
    if (name === "error" || name === "cause" || detail === "warnings") return values.some(Boolean);
    return role === "result" || [calls.name, "status", "seconds"].includes(name);
  };
  return new Set(columns.filter(isDefault).map(({ name }) => name));
}

function ColumnChoice(props: {
  run: Run;
  names: ReadonlySet<string>;
  onChange: (names: ReadonlySet<string>) => void;
}) {
  const { run, names, onChange } = props;
  const toggle = (name: string) => () => {
    const next = new Set(names);
    if (!next.delete(name)) next.add(name);
    onChange(next);
  };
  return (
    <details class="column-choice">
      <summary>
        Columns ({names.size} of {run.columns.length})
      </summary>
      {run.columns.slice(1).map(({ name }) => (
        <label key={name}>
          <input type="checkbox" checked={names.has(name)} onChange={toggle(name)} /> {name}
        </label>
      ))}
    </details>
  );
}

const alignment = ({ numbers }: Column): string => (numbers === null ? "text" : "");

function TableHeader(props: {
  columns: readonly Column[];
  order: Order;
  onOrder: (to: Order) => void;
}) {
  const { columns, order, onOrder } = props;
  const direction = order.descends ? "descending" : "ascending";
  return (
    <thead>
      <tr>
        {columns.map((column) => {
          const { name, role } = column;
          const isSorted = name === order.name;
          const sort = () => onOrder({ name, descends: isSorted && !order.descends });
          return (
            <th
              key={name}
              class={`${alignment(column)} ${role}`}
              aria-sort={isSorted ? direction : undefined}
            >
              <button type="button" onClick={sort}>
                {name}
              </button>
            </th>
          );
        })}
      </tr>
    </thead>
  );
}

function Row({
  run,
  columns,
  row,
  open,
}: {
  run: Run;
  columns: readonly Column[];
  row: number;
  open: OpenCall;
}) {
  const choose = ({ currentTarget }: { currentTarget: HTMLElement }) => {
    // A dialog returns the focus to where it was, but a click on a cell does not move it.
    currentTarget.querySelector("button")?.focus({ preventScroll: true });
    open(row);
  };
  return (
    <tr onClick={choose}>
      {columns.map((column) => {
        const { name, values } = column;
        const text = column.textAt(row);
        const tone = name === "error" || (name === "status" && text === "failed") ? "failed" : "";
        return (
          <td key={name} class={`${alignment(column)} ${tone}`} title={String(values[row] ?? "")}>
            {name === run.calls.name ? (
              <button type="button" class="link">
                {text}
              </button>
            ) : (
              text
            )}
          </td>
        );
      })}
    </tr>
  );
}
