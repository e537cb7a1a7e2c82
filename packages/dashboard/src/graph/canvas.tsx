// `Canvas` draws the task graph, with a box per task or per function, at the positions that layout.ts computes. It
// is a scrollable element, so that wheel, touch and keys pan it like any page. Ctrl+wheel, + and − zoom, and the
// arrow keys move between nodes. Below `Canvas` come its hooks, the boxes, the edges and the keyboard navigation.
import type { GraphNode, GraphView } from "@acme/protocol/dashboard";
import type { ComponentChildren, RefObject } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { getStateStyle, stateStyles } from "../details/states.js";
import { useColours } from "../shell/colours.js";
import { number, taskName } from "../shell/formats.js";
import { Meter } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { type Box, type Drawing, layOut, type Point } from "./layout.js";

/** Returns the size of a node's box, which fits the longest name up to a limit. */
function nodeBoxSize({ of, nodes }: GraphView): Box {
  if (of === "functions") return { width: 200, height: 52 };
  const longest = Math.max(...nodes.map((node) => shortName(node).length));
  return { width: 52 + 7.5 * Math.min(20, Math.max(4, longest)), height: 24 };
}

const nodeSpacing: Readonly<Record<GraphView["of"], Box>> = {
  tasks: { width: 40, height: 6 },
  functions: { width: 70, height: 18 },
};

/** The margin around the drawing. Must match graph.css. */
const margin = 16;

/** Text is unreadable below this scale, so boxes show the colours of their states instead. */
const readableScale = 0.7;
const zoomStep = 1.25;

/** Draws the graph. `children` appear in the toolbar, before the zoom buttons. */
export function Canvas(props: {
  of: GraphView;
  chosen: string | null;
  children: ComponentChildren;
}) {
  const { of: graph, chosen, children } = props;
  const host = useRef<HTMLDivElement>(null);
  const drawing = useDrawing(graph);
  const box = nodeBoxSize(graph);
  const selfDependentNodes = new Set(
    graph.edges.flatMap(([from, to]) => (from === to ? [from] : [])),
  );
  const { scale, zoom, showAll } = useZoom(host, drawing);
  useDragging(host);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const focused = (event.target as HTMLElement).dataset.place;
    const step = arrowDirections[event.key];
    if (event.key === "+" || event.key === "=") zoom(zoomStep);
    else if (event.key === "-") zoom(1 / zoomStep);
    else if (step === undefined || focused === undefined) return;
    else focusBox(host, nextBox(drawing.nodes, Number(focused), step));
    event.preventDefault();
  };
  const { width, height } = drawing;
  return (
    <>
      <div class="tools">
        {children}
        <button type="button" title="Zoom in (+)" onClick={() => zoom(zoomStep)}>
          +
        </button>
        <button type="button" title="Zoom out (−)" onClick={() => zoom(1 / zoomStep)}>
          −
        </button>
        <button type="button" onClick={showAll}>
          Whole graph
        </button>
        <Legend of={graph} />
      </div>
      <div
        class={`graph ${scale < readableScale ? "far" : ""}`}
        ref={host}
        role="application"
        aria-label="Graph: arrow keys move between nodes, Enter opens one"
        onKeyDown={onKeyDown}
      >
        <div style={{ width: `${width * scale}px`, height: `${height * scale}px` }}>
          <div class="sheet" style={{ transform: `scale(${scale})` }}>
            <Edges of={graph} drawing={drawing} host={host} />
            {graph.nodes.map((node, index) => (
              <NodeBox
                key={node.name}
                of={node}
                size={box}
                at={drawing.nodes[index] as Point}
                place={index}
                link={nodeLink(graph, node, chosen)}
                hasSelfDependency={selfDependentNodes.has(index)}
              />
            ))}
          </div>
        </div>
      </div>
    </>
  );
}

const nodeLink = ({ of }: GraphView, { name }: GraphNode, chosen: string | null): string => {
  if (of === "tasks") return linkTo("task", { key: name });
  return linkTo("graph", name === chosen ? {} : { function: name });
};

/** Computes the layout, and recomputes it only when nodes or edges change, not when task states do. */
function useDrawing(graph: GraphView): Drawing {
  const structure = useMemo(
    () => JSON.stringify([graph.nodes.map(({ name }) => name), graph.edges]),
    [graph],
  );
  return useMemo(
    () =>
      layOut(graph.nodes.length, graph.edges, {
        box: nodeBoxSize(graph),
        space: nodeSpacing[graph.of],
        shape: innerWidth / innerHeight,
      }),
    [structure],
  );
}

/** Manages the zoom. The drawing is fitted to the available space until the user zooms. */
function useZoom(host: RefObject<HTMLElement | null>, { width, height }: Drawing) {
  const [userScale, setUserScale] = useState<number | null>(null);
  const [viewport, setViewport] = useState({ width, height });
  useLayoutEffect(() => {
    const element = host.current as HTMLElement;
    // The element grows with the drawing, so the available height is its CSS `max-height`.
    const measure = () => {
      const height = Number.parseFloat(getComputedStyle(element).maxHeight) - 2 * margin;
      setViewport({ width: element.clientWidth - 2 * margin, height });
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    return () => observer.disconnect();
  }, [host]);
  const fitScale = Math.min(1, viewport.width / width, viewport.height / height);
  const scale = userScale ?? Math.max(readableScale, fitScale);
  const zoom = (factor: number, at?: Point) => {
    const element = host.current as HTMLElement;
    const { x, y } = at ?? { x: element.clientWidth / 2, y: element.clientHeight / 2 };
    const next = Math.min(2, Math.max(Math.min(fitScale, readableScale), scale * factor));
    const ratio = next / scale;
    setUserScale(next);
    requestAnimationFrame(() => {
      element.scrollLeft = (element.scrollLeft + x) * ratio - x;
      element.scrollTop = (element.scrollTop + y) * ratio - y;
    });
  };
  const zoomRef = useRef(zoom);
  zoomRef.current = zoom;
  useEffect(() => {
    const element = host.current as HTMLElement;
    const onWheel = (event: WheelEvent) => {
      if (!event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      const { left, top } = element.getBoundingClientRect();
      const at = { x: event.clientX - left, y: event.clientY - top };
      zoomRef.current(Math.exp(-event.deltaY / 300), at);
    };
    element.addEventListener("wheel", onWheel, { passive: false });
    return () => element.removeEventListener("wheel", onWheel);
  }, [host]);
  return { scale, zoom, showAll: () => setUserScale(fitScale) };
}

/** Pans the drawing when the mouse drags its background. Touch scrolling works natively. */
function useDragging(host: RefObject<HTMLElement | null>): void {
  useEffect(() => {
    const element = host.current as HTMLElement;
    const cleanup = new AbortController();
    const { signal } = cleanup;
    const onPointerMove = (event: PointerEvent) => {
      if (element.hasPointerCapture(event.pointerId)) {
        element.scrollBy(-event.movementX, -event.movementY);
      }
    };
    const onPointerDown = (event: PointerEvent) => {
      const isOnBox = (event.target as Element).closest("a") !== null;
      const { left, top } = element.getBoundingClientRect();
      const isInsideContent =
        event.clientX - left < element.clientWidth && event.clientY - top < element.clientHeight;
      if (event.pointerType !== "mouse" || event.button !== 0 || isOnBox || !isInsideContent)
        return;
      element.setPointerCapture(event.pointerId);
    };
    element.addEventListener("pointerdown", onPointerDown, { signal });
    element.addEventListener("pointermove", onPointerMove, { signal });
    return () => cleanup.abort();
  }, [host]);
}

interface NodeProps {
  readonly of: GraphNode;
  readonly size: Box;
  readonly at: Point;
  readonly place: number;
  readonly link: string;
  /** Whether tasks of this function depend on each other. No edge is drawn for that. */
  readonly hasSelfDependency: boolean;
}

function NodeBox({ of: node, size, at, place, link, hasSelfDependency }: NodeProps) {
  const { ofFunction } = useColours();
  const { name, states } = node;
  const presentStates = Object.keys(stateStyles).filter((state) => (states[state] ?? 0) > 0);
  const total = presentStates.reduce((sum, state) => sum + (states[state] ?? 0), 0);
  const summary = presentStates
    .map((state) => `${number(states[state])} ${getStateStyle(state).label}`)
    .join(", ");
  // `nodeBoxSize` makes the box of a task 24 pixels high, and that of a function 52.
  const isTask = size.height < 40;
  const tone = getStateStyle(
    presentStates.includes("erred") ? "erred" : (presentStates[0] ?? ""),
  ).tone;
  return (
    <a
      href={link}
      class={`node ${tone}`}
      data-place={place}
      draggable={false}
      tabIndex={place === 0 ? 0 : -1}
      title={
        isTask ? `${name}: ${getStateStyle(presentStates[0] ?? "").label}` : `${name}: ${summary}`
      }
      style={{
        left: `${at.x - size.width / 2}px`,
        top: `${at.y - size.height / 2}px`,
        width: `${size.width}px`,
        height: `${size.height}px`,
        borderLeftColor: ofFunction(node.function),
        "--tone": `var(--${tone})`,
      }}
    >
      <span>{isTask ? shortName(node) : name}</span>
      {isTask ? (
        <i class={tone} />
      ) : (
        <>
          <Meter
            label={summary}
            parts={presentStates.map((state) => [
              (states[state] ?? 0) / total,
              getStateStyle(state).tone,
            ])}
          />
          <small>
            {number(states.memory ?? 0)} of {number(total)} done
            {hasSelfDependency ? ", in chains" : ""}
          </small>
        </>
      )}
    </a>
  );
}

/** Removes the hash from a key: `inc-1f0c…-7` becomes `inc-7`, and `('x-1f0c…', 2, 0)` becomes `x (2, 0)`. */
function shortName({ name, function: functionName }: GraphNode): string {
  if (taskName(name) !== name) return `${functionName} ${taskName(name)}`;
  const chunk = /^\(.*?['"],\s*(.+?),?\)$/.exec(name)?.[1];
  if (chunk !== undefined) return `${functionName} (${chunk})`;
  return name.replace(/[-_](?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{16,})/, "");
}

/** More edges than this obscure each other, so only the edges of the active node stand out. */
const denseEdgeCount = 600;

interface EdgesProps {
  readonly of: GraphView;
  readonly drawing: Drawing;
  readonly host: RefObject<HTMLElement | null>;
}

/** Draws the edges. There may be thousands, so edges of the same width share one SVG path. */
function Edges({ of: graph, drawing, host }: EdgesProps) {
  const activeNode = useActiveNode(host);
  const { width, height, edges: routes } = drawing;
  const paths = useMemo(() => {
    const maxTasks = Math.max(2, ...graph.edges.map(([, , tasks]) => tasks));
    const paths = new Map<number, string>();
    for (const [i, [, , tasks]] of graph.edges.entries()) {
      const strokeWidth = 1 + Math.round((3 * Math.log(tasks)) / Math.log(maxTasks));
      paths.set(strokeWidth, (paths.get(strokeWidth) ?? "") + curve(routes[i] ?? []));
    }
    return [...paths];
  }, [drawing]);
  const activeEdges = graph.edges.flatMap(([from, to], i) =>
    from === activeNode || to === activeNode ? [i] : [],
  );
  return (
    <svg
      width={width}
      height={height}
      class={graph.edges.length > denseEdgeCount ? "dense" : ""}
      aria-hidden="true"
    >
      {paths.map(([strokeWidth, path]) => (
        <path key={strokeWidth} d={path} stroke-width={strokeWidth} />
      ))}
      <path
        class="near"
        d={activeEdges.map((i) => curve(routes[i] ?? [])).join("")}
        stroke-width={2}
      />
    </svg>
  );
}

/** Returns the index of the hovered or focused node, or −1 if there is none. */
function useActiveNode(host: RefObject<HTMLElement | null>): number {
  const [activeNode, setActiveNode] = useState(-1);
  useEffect(() => {
    const cleanup = new AbortController();
    const onHover = ({ target }: Event) => {
      const box = (target as Element).closest<HTMLElement>("[data-place]");
      setActiveNode(Number(box?.dataset.place ?? -1));
    };
    for (const name of ["mouseover", "focusin"]) {
      host.current?.addEventListener(name, onHover, { signal: cleanup.signal });
    }
    return () => cleanup.abort();
  }, [host]);
  return activeNode;
}

/** Returns an SVG path through the points that is horizontal at each point. */
const curve = (route: readonly Point[]): string =>
  route
    .map(({ x, y }, i) => {
      const previous = route[i - 1];
      if (previous === undefined) return `M${x} ${y}`;
      const middle = (previous.x + x) / 2;
      return `C${middle} ${previous.y} ${middle} ${y} ${x} ${y}`;
    })
    .join("");

function Legend({ of: { nodes } }: { of: GraphView }) {
  const sums = Object.keys(stateStyles).map((state) => {
    return [state, nodes.reduce((sum, { states }) => sum + (states[state] ?? 0), 0)] as const;
  });
  return (
    <span class="legend">
      {sums.map(([state, sum]) =>
        sum === 0 ? null : (
          <span key={state}>
            <i class={getStateStyle(state).tone} /> {number(sum)} {getStateStyle(state).label}
          </span>
        ),
      )}
    </span>
  );
}

const arrowDirections: Readonly<Record<string, Point>> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

/** Returns the nearest node in the direction of `step`, or `from` if there is none. */
function nextBox(nodes: readonly Point[], from: number, step: Point): number {
  const start = nodes[from] as Point;
  let best = from;
  let bestDistance = Number.POSITIVE_INFINITY;
  for (const [index, { x, y }] of nodes.entries()) {
    const ahead = (x - start.x) * step.x + (y - start.y) * step.y;
    const sideways = Math.abs((x - start.x) * step.y) + Math.abs((y - start.y) * step.x);
    const distance = ahead + 3 * sideways;
    if (ahead < 1 || distance >= bestDistance) continue;
    best = index;
    bestDistance = distance;
  }
  return best;
}

const focusBox = (host: RefObject<HTMLElement | null>, index: number): void =>
  host.current?.querySelector<HTMLElement>(`[data-place="${index}"]`)?.focus();
