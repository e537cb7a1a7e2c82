// The styles of task stream bars. Each function has a colour. Failures and other activities also have a pattern, so
// that they are recognizable without colour. `currentStyles` renders them as the pixel tiles that raster.ts paints
// with.
import { type BarKind, barKinds } from "@acme/protocol/dashboard";
import { functionColours, toneColour } from "../shell/colours.js";
import type { BarStyles } from "./raster.js";

/** The styles that do not belong to a function, in index order. */
export const reservedStyles = ["failed", "waiting", "transfer", "disk", "convert"] as const;
export type ReservedStyle = (typeof reservedStyles)[number];

const styleByKind: Readonly<Record<Exclude<BarKind, "compute">, ReservedStyle>> = {
  failed: "failed",
  waiting: "waiting",
  transfer: "transfer",
  "disk-read": "disk",
  "disk-write": "disk",
  serialize: "convert",
  deserialize: "convert",
};

export const reservedStyle = (kind: BarKind): ReservedStyle | null =>
  kind === "compute" ? null : styleByKind[kind];

/** Each pattern selects one of two colours for a pixel of a repeating 8 × 8 tile. */
const patterns: Readonly<Record<ReservedStyle, (x: number, y: number) => boolean>> = {
  failed: (x, y) => (x + y) % 8 < 2 || (x + 8 - y) % 8 < 2,
  waiting: (x, y) => x % 4 < 2 && y % 4 < 2,
  transfer: (x, y) => (x + y) % 4 < 2,
  disk: (x) => x % 4 < 2,
  convert: (_, y) => y % 4 < 2,
};

/** Wraps pixels as `ImageData` for a canvas. */
export const toImageData = (pixels: Uint32Array<ArrayBuffer>, width: number): ImageData =>
  new ImageData(new Uint8ClampedArray(pixels.buffer), width);

/** Builds an 8 × 8 tile (64 pixels) for each style in the current theme: first the functions', then the reserved. */
export function currentStyles(): BarStyles {
  const colours = functionColours();
  const count = colours.length + reservedStyles.length;
  const tiles = new Uint32Array(64 * count);
  for (const [i, colour] of colours.entries())
    tiles.fill(toPixelValue(colour), 64 * i, 64 * (i + 1));
  const panelColour = toPixelValue(toneColour("panel"));
  for (const [i, name] of reservedStyles.entries()) {
    const colour = toPixelValue(toneColour(name));
    // Use a stronger background for failures, so that they stand out.
    const background =
      name === "failed"
        ? mixColours(colour, panelColour, 0.35)
        : mixColours(colour, panelColour, 0.75);
    const tileOffset = 64 * (colours.length + i);
    for (let y = 0; y < 8; y++) {
      for (let x = 0; x < 8; x++)
        tiles[tileOffset + 8 * y + x] = patterns[name](x, y) ? colour : background;
    }
  }
  return {
    count,
    functions: colours.length,
    tiles,
    ofKind: Int8Array.from(barKinds, (kind) => {
      const style = reservedStyle(kind);
      return style === null ? -1 : colours.length + reservedStyles.indexOf(style);
    }),
    functionStyle: (index) => index % colours.length,
  };
}

/** Converts `#rrggbb` to a canvas pixel value. */
function toPixelValue(colour: string): number {
  const rgb = Number.parseInt(colour.slice(1), 16);
  const [r, g, b] = [(rgb >> 16) & 255, (rgb >> 8) & 255, rgb & 255];
  return ((255 << 24) | (b << 16) | (g << 8) | r) >>> 0;
}

function mixColours(a: number, b: number, share: number): number {
  let sum = 255 << 24;
  for (const shift of [0, 8, 16]) {
    const mix = ((a >> shift) & 255) * (1 - share) + ((b >> shift) & 255) * share;
    sum |= Math.round(mix) << shift;
  }
  return sum >>> 0;
}
