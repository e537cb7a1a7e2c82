// Draws the images that calls returned as matplotlib's `imshow` does: the first row on top, square pixels,
// colour images in their own colours, and others on one scale that is linear unless the user switches.
import type { ArrayPreview, ImageLayout } from "@acme/protocol/dashboard";
import * as Plot from "@observablehq/plot";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { OpenCall, Run } from "../run.js";
import { colourRange } from "./colour-scale.js";
import { rampOptions } from "./number-scales.js";
import { thinLabels } from "./tick-labels.js";

/** The number of images shown before the user clicks "Show all". */
const maxImages = 16;
/** An image whose sides differ by more than this factor is stretched, or it would be a line. */
const maxAspect = 12;
/** A logarithmic scale spans at most this factor, since the tails of a function reach down to 1e-300. */
const maxLogRatio = 1e12;

export const isStretched = ({ aspect }: ImageLayout): boolean =>
  Math.max(aspect, 1 / aspect) > maxAspect;

/** Says that the pixels of images are means, if they are. */
export function blockText(previews: readonly ArrayPreview[]): string | undefined {
  const blocks = previews.flatMap(({ image }) => (image?.block ? [image.block] : []));
  if (blocks.length === 0) return undefined;
  const sides = [0, 1].map((side) => Math.max(...blocks.map((block) => block[side] as number)));
  return `shown as means of blocks of up to ${sides.join(" × ")}`;
}

const scaleNames = ["linear", "linear without outliers", "logarithmic"] as const;
type ScaleName = (typeof scaleNames)[number];

/** Takes finite values in ascending order. Values of both signs get a scale with zero in its middle. */
function colourScale(sorted: readonly number[], name: ScaleName): Plot.ScaleOptions {
  const [lowest = 0, highest = 0] = [sorted[0], sorted.at(-1)];
  if (name === "logarithmic" && highest > 0) {
    const low = Math.max(sorted.find((value) => value > 0) as number, highest / maxLogRatio);
    return { type: "log", clamp: true, scheme: "viridis", domain: [low, highest] };
  }
  const [min, max] =
    name === "linear without outliers"
      ? colourRange(sorted, { mayBeLog: false }).domain
      : [lowest, highest];
  const scale = { type: "linear", clamp: true } as const;
  if (!(min < 0 && max > 0)) return { ...scale, scheme: "viridis", domain: [min, max] };
  const maxMagnitude = Math.max(max, -min);
  return { ...scale, scheme: "burd", domain: [-maxMagnitude, maxMagnitude] };
}

export function Images(props: { run: Run; previews: readonly ArrayPreview[]; open?: OpenCall }) {
  const { run, previews, open } = props;
  const [showsAll, setShowsAll] = useState(false);
  const [scaleName, setScaleName] = useState<ScaleName>("linear");
  const sorted = useMemo(
    () =>
      previews.flatMap(({ values }) => values.filter((one) => one !== null)).sort((a, b) => a - b),
    [previews],
  );
  const color = useMemo(() => colourScale(sorted, scaleName), [sorted, scaleName]);
  const shown = showsAll ? previews : previews.slice(0, maxImages);
  return (
    <>
      {sorted.length === 0 ? null : (
        <div class="tools">
          <Legend color={color} hasMeans={blockText(previews) !== undefined} />
          <select
            aria-label="Colour scale"
            value={scaleName}
            onChange={({ currentTarget }) => setScaleName(currentTarget.value as ScaleName)}
          >
            {scaleNames.map((name) => (
              <option
                key={name}
                disabled={name === "logarithmic" && (sorted.at(-1) as number) <= 0}
              >
                {name}
              </option>
            ))}
          </select>
        </div>
      )}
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

function Legend({ color, hasMeans }: { color: Plot.ScaleOptions; hasMeans: boolean }) {
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const legend = Plot.legend({
      color,
      ...rampOptions(color.type === "log", color.domain as number[]),
      ...(hasMeans && { label: "mean of a block" }),
    });
    host.current?.replaceChildren(legend);
    thinLabels(legend);
  }, [color, hasMeans]);
  return <div ref={host} />;
}

function Picture({ preview, color }: { preview: ArrayPreview; color: Plot.ScaleOptions }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const { width, height, aspect, rgba } = preview.image as ImageLayout;
  useEffect(() => {
    const context = canvas.current?.getContext("2d") as CanvasRenderingContext2D;
    if (rgba !== undefined) {
      const bytes = Uint8ClampedArray.from(atob(rgba), (char) => char.charCodeAt(0));
      context.putImageData(new ImageData(bytes, width, height), 0, 0);
      return;
    }
    const scale = Plot.scale({ color });
    for (const [at, value] of preview.values.entries()) {
      if (value === null) continue;
      // Clamping does not help a value that has no logarithm.
      context.fillStyle = scale.apply(
        color.type === "log" ? Math.max(value, Number.MIN_VALUE) : value,
      );
      context.fillRect(at % width, Math.floor(at / width), 1, 1);
    }
  }, [preview, color]);
  const shownAspect = Math.min(maxAspect, Math.max(1 / maxAspect, aspect));
  return (
    <canvas
      ref={canvas}
      width={width}
      height={height}
      style={{ "--aspect": String(shownAspect) }}
    />
  );
}
