// Previews the arrays that calls returned, as curves in one chart or images on one colour scale. The report
// contains the arrays already downsampled.
import type { ArrayPreview } from "@acme/protocol/dashboard";
import { groupBy } from "@acme/runtime/values";
import * as Plot from "@observablehq/plot";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { count } from "../shell/formats.js";
import { Panel } from "../shell/parts.js";
import { Chart } from "./chart.js";
import { colourRange } from "./colour-scale.js";
import { ColumnSelect, filteredText } from "./plots.js";
import { colourByColumn, maxColourLevels, numberAxis } from "./result-charts.js";
import type { Column, OpenCall, Run } from "./run.js";

/** The number of images shown before the user clicks "Show all". */
const maxImages = 16;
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
  if (groups.length === 0) return null;
  return (
    <Panel title="Arrays" class="arrays" aside={filteredText(run, rows)}>
      {groups.map(([key, previews]) => (
        <Group key={key} run={run} previews={previews} open={open} />
      ))}
    </Panel>
  );
}

export function CallArrays({ run, call }: { run: Run; call: number }) {
  const groups = useMemo(
    () => groupPreviews(run.page.previews.filter((one) => one.call === call)),
    [run, call],
  );
  return (
    <>
      {groups.map(([key, previews]) => (
        <Group key={key} run={run} previews={previews} />
      ))}
    </>
  );
}

const groupPreviews = (previews: readonly ArrayPreview[]) => [
  ...groupBy(previews, ({ name, width }) => `${name} ${width === undefined}`),
];

function Group(props: Props) {
  const { previews } = props;
  const [{ name, shape, width, axis }] = previews as [ArrayPreview];
  const haveSameShape = previews.every((one) => String(one.shape) === String(shape));
  const details = [
    haveSameShape ? `${shape.join(" × ")} values` : "of different shapes",
    shape.filter((size) => size > 1).length > 2 && "its first slice",
    previews.some(({ values }) => values.includes(null)) && "blank where NaN or infinite",
    axis && `against ${axis.name}, which looks like its axis`,
    props.open && count(previews.length, "call"),
  ];
  return (
    <>
      <h3>
        {name} ({details.filter(Boolean).join(", ")})
      </h3>
      {width === undefined ? <Curves {...props} /> : <Images {...props} />}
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
  // Curves of different lengths may have different axes.
  const axisName = previews[0]?.axis?.name;
  const hasAxis = axisName !== undefined && previews.every(({ axis }) => axis?.name === axisName);
  const options = (width: number): Plot.PlotOptions => {
    const colour = colourBy && previews.length > 1 ? colourByColumn(colourBy) : null;
    const points = previews.flatMap(({ call, indexes = [], values, axis }) => {
      const row = run.rowOf(call) as number;
      const xs = hasAxis && axis ? axis.values : indexes;
      return values.map((y, at) => ({ row, x: xs[at], y: y ?? NaN, colour: colour?.at(row) }));
    });
    const title = ({ row }: { row: number }) => `${run.callName(row)}\n${run.inputsText(row)}`;
    const stroke = colour ? "colour" : "var(--done)";
    return {
      height: Math.min(300, 0.6 * width),
      marginLeft: 56,
      marginBottom: 36,
      x: { label: hasAxis ? axisName : "index", labelArrow: false },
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
      {open && run.inputs.length > 1 ? (
        <ColumnSelect label="Colour by" of={run.inputs} chosen={colourBy} onChange={setColourBy} />
      ) : null}
      <Chart
        label={`${previews[0]?.name} of each call`}
        options={options}
        of={[previews, colourBy]}
        {...(open && { open })}
      />
    </div>
  );
}

/** Values of both signs get a scale with zero in its middle. */
function imageColourScale(previews: readonly ArrayPreview[]): Plot.ScaleOptions {
  const { type, domain, isClipped } = colourRange(
    previews.flatMap((one) => one.values.filter((v) => v !== null)),
  );
  const [min, max] = domain;
  const scale = { type, clamp: true, ...(isClipped && { label: "outliers are off the scale" }) };
  if (!(min < 0 && max > 0)) return { ...scale, scheme: "viridis", domain };
  const maxMagnitude = Math.max(max, -min);
  return { ...scale, scheme: "burd", domain: [-maxMagnitude, maxMagnitude] };
}

function Images({ run, previews, open }: Props) {
  const [showsAll, setShowsAll] = useState(false);
  const color = useMemo(() => imageColourScale(previews), [previews]);
  const legend = useRef<HTMLDivElement>(null);
  useEffect(() => {
    legend.current?.replaceChildren(Plot.legend({ color, ticks: 4, tickFormat: "~g" }));
  }, [color]);
  const shown = showsAll ? previews : previews.slice(0, maxImages);
  return (
    <>
      <div ref={legend} />
      <div class="images">
        {shown.map((preview) => {
          const row = run.rowOf(preview.call) as number;
          const picture = <Picture key={preview.call} preview={preview} color={color} />;
          if (open === undefined) return picture;
          return (
            <button
              type="button"
              key={preview.call}
              title={run.inputsText(row)}
              onClick={() => open(row)}
            >
              {picture}
              <span>{run.inputsText(row) || run.callName(row)}</span>
            </button>
          );
        })}
      </div>
      {shown.length === previews.length ? null : (
        <button type="button" onClick={() => setShowsAll(true)}>
          Show all {previews.length}
        </button>
      )}
    </>
  );
}

function Picture({ preview, color }: { preview: ArrayPreview; color: Plot.ScaleOptions }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const { values, width = 1 } = preview;
  useEffect(() => {
    const context = canvas.current?.getContext("2d") as CanvasRenderingContext2D;
    const scale = Plot.scale({ color });
    for (const [at, value] of values.entries()) {
      if (value === null) continue;
      context.fillStyle = scale.apply(value);
      context.fillRect(at % width, Math.floor(at / width), 1, 1);
    }
  }, [preview, color]);
  return <canvas ref={canvas} width={width} height={values.length / width} />;
}
