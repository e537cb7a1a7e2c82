// Previews the arrays that calls returned, as curves in one chart or as images. The report contains the arrays
// already downsampled. `Arrays` is the report's panel for all filtered calls, and `Group` also shows those of one
// call in its drawer.
import type { ArrayPreview } from "@acme/protocol/dashboard";
import { groupBy } from "@acme/runtime/values";
import * as Plot from "@observablehq/plot";
import { useMemo, useState } from "preact/hooks";
import { count } from "../../shell/formats.js";
import { Panel } from "../../shell/parts.js";
import type { Column, OpenCall, Run } from "../run.js";
import { Chart } from "./chart.js";
import { blockText, Images, isStretched } from "./images.js";
import { numberAxis } from "./number-scales.js";
import { ColumnSelect, filteredText } from "./plots.js";
import { colourByColumn, colourChannel, maxColourLevels } from "./result-charts.js";

/** Curves with at most this many points get markers, so that a point between two gaps is visible. */
const maxMarkedPoints = 30;

interface Props {
  readonly run: Run;
  readonly previews: readonly ArrayPreview[];
  readonly open?: OpenCall;
}

export function Arrays({ run, rows, open }: { run: Run; rows: readonly number[]; open: OpenCall }) {
  const groups = useMemo(() => {
    const calls = new Set(rows.map((row) => run.callAt(row)));
    const shown = run.page.previews.filter(({ call }) => calls.has(call));
    return groupPreviews(shown.sort((a, b) => a.call - b.call));
  }, [run, rows]);
  const unreadCount = useMemo(() => rows.filter((row) => isUnread(run, row)).length, [run, rows]);
  if (run.page.previews.length === 0 || groups.length + unreadCount === 0) return null;
  return (
    <Panel title="Arrays" class="arrays" aside={filteredText(run, rows)}>
      {unreadCount === 0 ? null : (
        <p class="soft">The report has no room for the arrays of {count(unreadCount, "call")}.</p>
      )}
      {groups.map(([key, previews]) => (
        <Group key={key} run={run} previews={previews} open={open} />
      ))}
    </Panel>
  );
}

/** Whether a call has a result that was not searched for arrays, because of the report's limits. */
const isUnread = (run: Run, row: number): boolean =>
  run.column("status").values[row] === "done" && !(run.callAt(row) in run.page.returned);

/** Groups the previews that can be drawn together: same name, and same kind (curve, colour image or other image). */
export const groupPreviews = (previews: readonly ArrayPreview[]) => [
  ...groupBy(
    previews,
    ({ name, image }) => `${name} ${image ? image.rgba === undefined : "curve"}`,
  ),
];

export function Group(props: Props) {
  const { previews } = props;
  const [{ name, shape, image }] = previews as [ArrayPreview];
  const haveSameShape = previews.every((one) => String(one.shape) === String(shape));
  const details = [
    haveSameShape ? `${shape.join(" × ")} values` : "of different shapes",
    ...new Set(previews.flatMap((one) => one.image?.notes ?? [])),
    blockText(previews),
    previews.some((one) => one.image && isStretched(one.image)) && "stretched to be visible",
    previews.some(({ values }) => values.includes(null)) && "blank where NaN or infinite",
    props.open && count(previews.length, "call"),
  ];
  return (
    <>
      <h3>
        {name} ({details.filter(Boolean).join(", ")})
      </h3>
      {image === undefined ? <Curves {...props} /> : <Images {...props} />}
    </>
  );
}

/** Returns the input by which curves are coloured at first: the one with the fewest values, such as a condition. */
function defaultColourColumn({ inputs, calls, page }: Run): Column {
  const settings = inputs.filter(({ name }) => !page.repetitions?.over.includes(name));
  return settings.toSorted((a, b) => a.levels.length - b.levels.length)[0] ?? inputs[0] ?? calls;
}

function Curves({ run, previews, open }: Props) {
  const [colourBy, setColourBy] = useState<Column | undefined>(() => defaultColourColumn(run));
  const [chosenAxis, setChosenAxis] = useState("");
  // Curves of different lengths have different axes.
  const axisNames = (previews[0]?.axes ?? [])
    .map(({ name }) => name)
    .filter((name) => previews.every(({ axes }) => axes?.some((axis) => axis.name === name)));
  const axisName = axisNames.find((name) => name === chosenAxis);
  const options = (width: number): Plot.PlotOptions => {
    const colour = colourBy && previews.length > 1 ? colourByColumn(colourBy) : null;
    const points = previews.flatMap(({ call, indexes = [], values, axes }) => {
      const row = run.rowOf(call) as number;
      const xs = axes?.find(({ name }) => name === axisName)?.values ?? indexes;
      return values.map((y, at) => ({ row, x: xs[at], y: y ?? NaN, colour: colour?.at(row) }));
    });
    const title = ({ row }: { row: number }) => `${run.callName(row)}\n${run.inputsText(row)}`;
    const stroke = colour ? colourChannel : "var(--done)";
    return {
      height: Math.min(300, 0.6 * width),
      marginLeft: 56,
      marginBottom: 36,
      x: {
        label: axisName ?? "index",
        labelArrow: false,
        ...numberAxis(
          points.map(({ x }) => x as number),
          { mayBeLog: axisName !== undefined },
        ),
      },
      y: { label: null, grid: true, ...numberAxis(points.map(({ y }) => y)) },
      ...(colour && { color: colour.scale }),
      marks: [
        Plot.line(points, { x: "x", y: "y", z: "row", stroke, strokeWidth: 1.25 }),
        previews.every(({ values }) => values.length <= maxMarkedPoints) &&
        previews.length <= maxColourLevels
          ? Plot.dot(points, { x: "x", y: "y", fill: stroke, r: 2 })
          : null,
        open && Plot.tip(points, Plot.pointer({ x: "x", y: "y", title })),
      ],
    };
  };
  return (
    <div class="one-chart">
      <div class="tools">
        {axisNames.length > 0 && (
          <label>
            Draw against{" "}
            <select
              aria-label={`Axis of ${previews[0]?.name}`}
              value={axisName ?? ""}
              onChange={({ currentTarget }) => setChosenAxis(currentTarget.value)}
            >
              <option value="">the index</option>
              {axisNames.map((name) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
            </select>
          </label>
        )}
        {open && run.inputs.length > 1 ? (
          <ColumnSelect
            label="Colour by"
            of={run.inputs}
            chosen={colourBy}
            onChange={setColourBy}
          />
        ) : null}
      </div>
      <Chart
        label={`${previews[0]?.name} of each call`}
        options={options}
        of={[previews, colourBy, axisName]}
        {...(open && { open })}
      />
    </div>
  );
}
