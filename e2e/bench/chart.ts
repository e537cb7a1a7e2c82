// Draws ratios as an SVG bar chart with a logarithmic axis, so that twice as fast and half as fast have
// bars of the same length. Knows labels and numbers, not where they come from.

export interface Bar {
  readonly label: string;
  /** Above 1: acme is better. */
  readonly ratio: number;
}

const [width, middle, top, rowHeight, perDoubling] = [860, 630, 34, 26, 90];
const ticks = [0.25, 0.5, 1, 2, 4];

const xOf = (ratio: number): number =>
  Math.round(middle + perDoubling * Math.max(-2, Math.min(2, Math.log2(ratio))));

const text = (x: number, y: number, anchor: string, words: string): string =>
  `<text x="${x}" y="${y}" text-anchor="${anchor}">${words.replaceAll("&", "&amp;")}</text>`;

export function ratioChart(bars: readonly Bar[]): string {
  const bottom = top + bars.length * rowHeight;
  const grid = ticks.flatMap((tick) => [
    `<path d="M${xOf(tick)} ${top}V${bottom}" stroke="${tick === 1 ? "#333" : "#ddd"}"/>`,
    text(xOf(tick), bottom + 16, "middle", `${tick}×`),
  ]);
  const rows = bars.flatMap(({ label, ratio }, at) => {
    const [x, y, isBetter] = [xOf(ratio), top + at * rowHeight, ratio >= 1];
    const place = `x="${Math.min(x, middle)}" y="${y + 5}" width="${Math.abs(x - middle)}" height="16"`;
    return [
      text(xOf(0.25) - 45, y + 17, "end", label),
      `<rect ${place} fill="${isBetter ? "#2166ac" : "#b2182b"}"/>`,
      text(x + (isBetter ? 5 : -5), y + 17, isBetter ? "start" : "end", ratio.toFixed(2)),
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${bottom + 28}" ` +
      'font-family="Helvetica, Arial, sans-serif" font-size="13">',
    '<rect width="100%" height="100%" fill="#fff"/>',
    text(middle - 10, 20, "end", "← acme is slower"),
    text(middle + 10, 20, "start", "acme is faster →"),
    ...grid,
    ...rows,
    "</svg>\n",
  ].join("\n");
}
