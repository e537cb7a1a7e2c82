// Shows the data frames, series and lists of records that calls returned. `Frames` has the report's panels, each
// with one field's long table for the filtered calls, and `CallFrame` shows one call's frame in its drawer.
import type { Cell, PageFrame } from "@acme/protocol/dashboard";
import { shellQuote } from "@acme/runtime/text";
import { numberIn } from "@acme/runtime/values";
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { count, number } from "../shell/formats.js";
import { Panel } from "../shell/parts.js";
import { DownloadButton } from "./download-button.js";
import { cellOf, countLacking, type Line, linesOf, longCsv } from "./long-table.js";
import { Pager, usePages } from "./pager.js";
import { cellText, type OpenCall, type Run } from "./run.js";

const pageRows = 10;
/** The columns of a frame that are shown. The download has all. */
const maxColumns = 100;
/** With more fields than this, a menu chooses the one that is shown. */
const maxPanels = 3;

interface Props {
  readonly run: Run;
  readonly rows: readonly number[];
  readonly open: OpenCall;
}

export function Frames(props: Props) {
  const { frames } = props.run.page;
  const [chosen, choose] = useState(0);
  if (frames.length <= maxPanels)
    return (
      <>
        {frames.map((frame) => (
          <LongTable key={frame.name} {...props} frame={frame} />
        ))}
      </>
    );
  const menu = (
    <select
      aria-label="Field"
      value={chosen}
      onChange={({ currentTarget }) => choose(Number(currentTarget.value))}
    >
      {frames.map(({ name }, at) => (
        <option key={name} value={at}>
          {name}
        </option>
      ))}
    </select>
  );
  return <LongTable {...props} frame={frames[chosen] as PageFrame} menu={menu} />;
}

function LongTable({
  run,
  rows,
  open,
  frame,
  menu,
}: Props & { frame: PageFrame; menu?: ComponentChildren }) {
  const lines = useMemo(() => linesOf(run, frame, rows), [run, frame, rows]);
  const { notDone, without, cut } = useMemo(
    () => countLacking(run, frame, rows),
    [run, frame, rows],
  );
  const pages = usePages(lines, pageRows);
  const { done, failed, missing } = run.page.counts;
  const isSample = run.rows.length < done + failed + missing;
  const remarks = [
    notDone > 0 && `${count(notDone, "call")} failed or did not finish`,
    without > 0 && `${count(without, "call")} returned no such table`,
  ].filter(Boolean);
  return (
    <Panel title={`Rows of ${frame.name}`} class="frames" aside="With the inputs of each call">
      <div class="tools">
        {menu}
        <DownloadButton
          name={`${run.page.function}-${frame.name}`}
          isDisabled={isSample || cut > 0 || lines.length === 0}
          text={() => longCsv(run, frame, lines)}
        />
        {remarks.length > 0 && <span class="soft">Without rows: {remarks.join(", ")}.</span>}
      </div>
      {(isSample || cut > 0) && (
        <p class="remark warn">
          This table is not whole, so it cannot be downloaded: the report{" "}
          {isSample
            ? "has a sample of the calls"
            : `lacks rows or columns of ${count(cut, "call")}`}
          . For all of it, run{" "}
          <code>
            acme results {run.page.runWords} --table --frame={shellQuote(frame.name)}
          </code>
        </p>
      )}
      <Cells run={run} frame={frame} lines={lines.slice(pages.from, pages.to)} open={open} />
      <Pager pages={pages} unit="row" none="No rows" />
    </Panel>
  );
}

export function CallFrame({ run, row, frame }: { run: Run; row: number; frame: PageFrame }) {
  const lines = useMemo(() => linesOf(run, frame, [row]), [run, frame, row]);
  const pages = usePages(lines, pageRows);
  const { cells = [], isCut } = frame.calls[run.callAt(row)] ?? {};
  const places = cells.map(([place]) => place);
  return (
    <div class="frames">
      <Cells run={run} frame={frame} places={places} lines={lines.slice(pages.from, pages.to)} />
      {lines.length > pageRows && <Pager pages={pages} unit="row" none="" />}
      {lines.length === 0 && <p class="soft">It has no rows.</p>}
      {isCut && <p class="warn">The report has room only for its start.</p>}
    </div>
  );
}

interface CellsProps {
  readonly run: Run;
  readonly frame: PageFrame;
  readonly lines: readonly Line[];
  /** The columns of the frame to show. Default: all. */
  readonly places?: readonly number[];
  /** If set, each row begins with its call and the inputs that vary. */
  readonly open?: OpenCall;
}

function Cells({ run, frame, lines, places = [...frame.columns.keys()], open }: CellsProps) {
  const [[, callName] = [], ...inputNames] = frame.callColumns;
  const inputs = (open ? inputNames : []).flatMap(([source, name]) => {
    const column = run.column(source);
    const cellAt = ({ row }: Line) => column.values[row] ?? null;
    const textAt = ({ row }: Line) => column.textAt(row);
    return column.varies ? { name, role: "input", cellAt, textAt } : [];
  });
  const own = places.slice(0, maxColumns).map((place) => {
    const cellAt = (line: Line) => cellOf(line, place);
    const textAt = (line: Line) => cellText(cellAt(line));
    return { name: frame.columns[place]?.name, role: "result", cellAt, textAt };
  });
  const isText = (cell: Cell) => cell !== null && numberIn(cell) === undefined;
  const columns = [...inputs, ...own].map((column) => ({
    ...column,
    alignment: lines.map(column.cellAt).some(isText) ? "text" : "number",
  }));
  const unread = places.flatMap((place) =>
    frame.columns[place]?.isUnread ? frame.columns[place].name : [],
  );
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <div class="scrolls" tabIndex={0}>
        <table>
          <thead>
            <tr>
              {open && <th>{callName}</th>}
              {columns.map(({ name, role, alignment }) => (
                <th key={name} class={`${alignment} ${role}`}>
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {lines.map((line) => (
              <tr key={`${line.row} ${line.at}`}>
                {open && (
                  <td>
                    <button type="button" class="link" onClick={() => open(line.row)}>
                      {run.callAt(line.row)}
                    </button>
                  </td>
                )}
                {columns.map(({ name, alignment, cellAt, textAt }) => (
                  <td key={name} class={alignment} title={String(cellAt(line) ?? "")}>
                    {textAt(line)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {places.length > maxColumns && (
        <p class="soft">
          The first {maxColumns} of {number(places.length)} columns are shown.
        </p>
      )}
      {unread.length > 0 && (
        <p class="warn">
          Empty here, since only a program can read their objects: {unread.join(", ")}.
        </p>
      )}
    </>
  );
}
