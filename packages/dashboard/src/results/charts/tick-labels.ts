// Measures the tick labels of a chart that is in the page. Plot lays charts out without knowing the size of any
// text, so long numbers can stick out of the picture or run into each other.

/** The least distance between two labels, and between a label and the picture's edge. */
const gapPx = 4;

/** Returns by how many pixels labels stick out on each side. */
export function labelOverflow(chart: Element): { left: number; right: number } {
  const overflow = { left: 0, right: 0 };
  for (const label of chart.querySelectorAll<SVGTextElement>('[aria-label$="tick label"] text')) {
    const frame = (label.ownerSVGElement as SVGSVGElement).getBoundingClientRect();
    const { left, right, width } = label.getBoundingClientRect();
    if (width === 0) continue;
    if (left < frame.left) overflow.left = Math.max(overflow.left, frame.left - left + gapPx);
    if (right > frame.right) overflow.right = Math.max(overflow.right, right - frame.right + gapPx);
  }
  return overflow;
}

/** Removes the labels of a horizontal axis or a colour legend that touch the one before. */
export function thinLabels(chart: Element): void {
  for (const selector of ['[aria-label="x-axis tick label"] text', ".tick text"]) {
    const labels = [...chart.querySelectorAll(selector)]
      .filter((label) => !label.getAttribute("transform")?.includes("rotate"))
      .map((label) => ({ label, box: label.getBoundingClientRect() }))
      .filter(({ box }) => box.width > 0);
    let end = Number.NEGATIVE_INFINITY;
    for (const { label, box } of labels) {
      if (box.left < end + gapPx) label.remove();
      else end = box.right;
    }
  }
}
