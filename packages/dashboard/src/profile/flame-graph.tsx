// Wraps d3-flame-graph in a component that adds keyboard navigation and keeps the zoom and search when new
// samples arrive. The library mutates its input, so it receives a copy.
import type { ProfileNode } from "@acme/protocol/dashboard";
import flamegraph, { type FlameGraph as Chart, type Frame } from "d3-flame-graph";
import { select } from "d3-selection";
import { useEffect, useRef, useState } from "preact/hooks";
import { count, percent } from "../shell/formats.js";
import { useWidth } from "../shell/parts.js";

/** A rectangle of the flame graph: one function on the sampled stack. Unrelated to the calls of a map. */
type Call = Frame<ProfileNode>;

export function FlameGraph({ of: root, search }: { of: ProfileNode; search: string }) {
  const host = useRef<HTMLDivElement>(null);
  const chartRef = useRef<FlameChart | null>(null);
  const [caption, setCaption] = useState("");
  const width = useWidth(host);
  useEffect(() => {
    if (width === 0) return;
    chartRef.current ??= new FlameChart(host.current as HTMLDivElement, setCaption);
    chartRef.current.draw(root, { width, search: search.trim() });
  }, [root, width, search]);
  return (
    <>
      <p class="soft" role="status">
        {search.trim() === "" ? "Click a call to enlarge it." : `${caption}.`}{" "}
        <span class="origins">
          <i class="own" /> your code <i class="installed" /> packages <i class="runtime" /> runtime
        </span>
      </p>
      <div
        class="flames"
        ref={host}
        role="application"
        aria-label="Flame graph: arrow keys move between calls, Enter zooms in"
        onKeyDown={(event) => chartRef.current?.handleKey(event)}
      />
    </>
  );
}

/** A d3-flame-graph chart mounted in an element. */
class FlameChart {
  readonly #host: HTMLElement;
  readonly #chart: Chart<ProfileNode>;
  /** The path from the root to the zoomed call. */
  #zoomPath: readonly string[] = [];
  #isFirstDraw = true;

  constructor(host: HTMLElement, onCaption: (text: string) => void) {
    this.#host = host;
    this.#chart = flamegraph<ProfileNode>()
      .cellHeight(20)
      .minFrameSize(2)
      .transitionDuration(0)
      .inverted(true)
      .resetHeightOnZoom(true)
      .setLabelHandler((call) => callLabel(call, this.#root))
      .setColorMapper(callColour)
      .setSearchMatch(({ data }, text) => text !== "" && matchesSearch(data, text.toLowerCase()))
      .setSearchHandler((found, sum, all) => {
        onCaption(`${count(found.length, "call")} found, with ${percent(sum, all)} of the time`);
      })
      .onClick((call) => {
        this.#zoomPath = pathFromRoot(call);
      });
  }

  get #root(): Call {
    return select<Call>(this.#host).datum();
  }

  draw(root: ProfileNode, { width, search }: { width: number; search: string }): void {
    const copy = { ...structuredClone(root), name: "All samples" };
    this.#chart.width(width);
    if (this.#isFirstDraw) select<Call>(this.#host).datum(copy).call(this.#chart);
    else this.#chart.update(copy);
    this.#isFirstDraw = false;
    const zoomedCall = callAt(this.#root, this.#zoomPath);
    if (zoomedCall.parent !== null) this.#chart.zoomTo(zoomedCall);
    this.#chart.search(search);
    for (const [i, element] of this.#elements().entries()) element.tabIndex = i === 0 ? 0 : -1;
  }

  handleKey(event: KeyboardEvent): void {
    const element = (event.target as Element).closest("g.frame");
    if (element === null) return;
    const call = select<Call>(element).datum();
    if (event.key === "Enter" || event.key === " ") {
      this.#zoomPath = pathFromRoot(call);
      this.#chart.zoomTo(call);
    } else {
      const next = neighbour(call, event.key);
      if (next === undefined) return;
      this.#elements()
        .find((one) => select<Call>(one).datum() === next)
        ?.focus();
    }
    event.preventDefault();
  }

  #elements(): SVGGElement[] {
    return [...this.#host.querySelectorAll<SVGGElement>("g.frame")];
  }
}

function neighbour(call: Call, key: string): Call | null | undefined {
  if (key === "ArrowUp") return call.parent;
  if (key === "ArrowDown") return call.children?.[0];
  const step = key === "ArrowLeft" ? -1 : key === "ArrowRight" ? 1 : 0;
  const siblings = call.parent?.children ?? [];
  return step === 0 ? undefined : siblings[siblings.indexOf(call) + step];
}

const nodeId = ({ name, file, line }: ProfileNode): string => `${name} ${file}:${line}`;

const pathFromRoot = (call: Call): string[] =>
  call.parent === null ? [] : [...pathFromRoot(call.parent), nodeId(call.data)];

/** Follows `path` as far as it still exists in the current samples. */
function callAt(root: Call, path: readonly string[]): Call {
  let call = root;
  for (const id of path) {
    const next = call.children?.find(({ data }) => nodeId(data) === id);
    if (next === undefined) break;
    call = next;
  }
  return call;
}

const matchesSearch = ({ name, file }: ProfileNode, text: string): boolean =>
  `${name} ${file}`.toLowerCase().includes(text);

function callLabel({ data }: Call, root: Call): string {
  const share = `${percent(data.value, root.data.value)}, ${count(data.value, "sample")}`;
  return [data.name, data.file === "" ? "" : `${data.file}:${data.line}`, share]
    .filter((line) => line !== "")
    .join("\n");
}

/** Mutes the colours of runtime and package code, so that user code stands out. Must match profile.css. */
function callColour({ data, highlight }: Call): string {
  if (highlight) return "#d68cf0";
  const { file, name } = data;
  if (/node_modules|site-packages|dist-packages/.test(file)) return "#a9c7ea";
  if (file === "" || /^node:|^<|\/lib\/python[\d.]*\//.test(file)) return "#b9c0cb";
  let hash = 0;
  for (const letter of name) hash = (hash * 31 + (letter.codePointAt(0) ?? 0)) % 997;
  return `hsl(${24 + (hash % 26)} 90% ${62 + (hash % 12)}%)`;
}
