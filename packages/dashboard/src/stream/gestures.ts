// Translates mouse, touch and wheel events into pan, zoom, hover and click. Only Ctrl+wheel and horizontal
// scrolling are intercepted, so the page still scrolls normally.
import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";

/** Gesture handlers. Positions are in pixels from the element's top left corner. */
export interface Gestures {
  pan(byPixels: number): void;
  zoom(factor: number, x: number): void;
  /** Called on hover, and with null when hovering ends. */
  point(at: { x: number; y: number } | null): void;
  click(at: { x: number; y: number }): void;
}

/** A drag shorter than this counts as a click. */
const clickPixels = 4;

export function useGestures(ref: RefObject<HTMLElement | null>, gestures: Gestures): void {
  const latest = useRef(gestures);
  latest.current = gestures;
  useEffect(() => {
    const element = ref.current;
    if (element === null) return;
    const cleanup = new AbortController();
    listen(element, latest, cleanup.signal);
    return () => cleanup.abort();
  }, [ref]);
}

function listen(element: HTMLElement, latest: { current: Gestures }, signal: AbortSignal): void {
  const pointers = new Map<number, number>();
  let movedPixels = 0;
  const positionOf = (event: MouseEvent) => {
    const { left, top } = element.getBoundingClientRect();
    return { x: event.clientX - left, y: event.clientY - top };
  };
  const on = <E extends Event>(names: string, act: (event: E) => void) => {
    for (const name of names.split(" ")) {
      element.addEventListener(name, act as (event: Event) => void, { signal, passive: false });
    }
  };
  on("pointerdown", (event: PointerEvent) => {
    if (event.button !== 0) return;
    element.setPointerCapture(event.pointerId);
    if (pointers.size === 0) movedPixels = 0;
    pointers.set(event.pointerId, positionOf(event).x);
  });
  on("pointermove", (event: PointerEvent) => {
    const at = positionOf(event);
    const before = pointers.get(event.pointerId);
    if (before === undefined) return latest.current.point(at);
    pointers.set(event.pointerId, at.x);
    movedPixels += Math.abs(at.x - before);
    if (movedPixels < clickPixels) return;
    latest.current.point(null);
    const others = [...pointers].filter(([id]) => id !== event.pointerId);
    const other = others[0]?.[1];
    if (other === undefined) latest.current.pan(before - at.x);
    else if (Math.abs(before - other) > 1) {
      latest.current.zoom(Math.abs(at.x - other) / Math.abs(before - other) || 1, other);
    }
  });
  on("pointerup", (event: PointerEvent) => {
    if (pointers.delete(event.pointerId) && pointers.size === 0 && movedPixels < clickPixels) {
      latest.current.click(positionOf(event));
    }
  });
  on("pointercancel pointerleave", (event: PointerEvent) => {
    pointers.delete(event.pointerId);
    latest.current.point(null);
  });
  on("wheel", (event: WheelEvent) => {
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (event.ctrlKey || event.metaKey) {
      latest.current.zoom(Math.exp(-event.deltaY / 200), positionOf(event).x);
    } else if (isSideways) latest.current.pan(event.deltaX || event.deltaY);
    else return;
    event.preventDefault();
  });
}
