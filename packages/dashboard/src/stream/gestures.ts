// Translates mouse, touch and wheel events into pan, zoom, hover and click. Only Ctrl+wheel and horizontal
// scrolling are intercepted, so the page still scrolls normally.
import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";

/** Gesture handlers. Positions are in pixels from the element's top left corner. */
export interface Gestures {
  pan(byPixels: number): void;
  zoom(factor: number, x: number): void;
  /** Called on hover, and with null when hovering ends. */
  hover(at: { x: number; y: number } | null): void;
  click(at: { x: number; y: number }): void;
}

/** A drag shorter than this counts as a click. */
const clickPixels = 4;

export function useGestures(ref: RefObject<HTMLElement | null>, gestures: Gestures): void {
  const handlers = useRef(gestures);
  handlers.current = gestures;
  useEffect(() => {
    const element = ref.current;
    if (element === null) return;
    const cleanup = new AbortController();
    listen(element, handlers, cleanup.signal);
    return () => cleanup.abort();
  }, [ref]);
}

function listen(element: HTMLElement, handlers: { current: Gestures }, signal: AbortSignal): void {
  // The last x position of each pressed pointer, by id. Dragging one pans, and two make a pinch that zooms.
  const pointers = new Map<number, number>();
  let movedPixels = 0;
  const localPosition = (event: MouseEvent) => {
    const { left, top } = element.getBoundingClientRect();
    return { x: event.clientX - left, y: event.clientY - top };
  };
  const on = <E extends Event>(names: string, listener: (event: E) => void) => {
    for (const name of names.split(" ")) {
      element.addEventListener(name, listener as (event: Event) => void, {
        signal,
        passive: false,
      });
    }
  };
  on("pointerdown", (event: PointerEvent) => {
    if (event.button !== 0) return;
    element.setPointerCapture(event.pointerId);
    if (pointers.size === 0) movedPixels = 0;
    pointers.set(event.pointerId, localPosition(event).x);
  });
  on("pointermove", (event: PointerEvent) => {
    const position = localPosition(event);
    const previousX = pointers.get(event.pointerId);
    if (previousX === undefined) return handlers.current.hover(position);
    pointers.set(event.pointerId, position.x);
    movedPixels += Math.abs(position.x - previousX);
    if (movedPixels < clickPixels) return;
    handlers.current.hover(null);
    const others = [...pointers].filter(([id]) => id !== event.pointerId);
    const otherX = others[0]?.[1];
    if (otherX === undefined) handlers.current.pan(previousX - position.x);
    else if (Math.abs(previousX - otherX) > 1) {
      handlers.current.zoom(
        Math.abs(position.x - otherX) / Math.abs(previousX - otherX) || 1,
        otherX,
      );
    }
  });
  on("pointerup", (event: PointerEvent) => {
    if (pointers.delete(event.pointerId) && pointers.size === 0 && movedPixels < clickPixels) {
      handlers.current.click(localPosition(event));
    }
  });
  on("pointercancel pointerleave", (event: PointerEvent) => {
    pointers.delete(event.pointerId);
    handlers.current.hover(null);
  });
  on("wheel", (event: WheelEvent) => {
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (event.ctrlKey || event.metaKey) {
      handlers.current.zoom(Math.exp(-event.deltaY / 200), localPosition(event).x);
    } else if (isSideways) handlers.current.pan(event.deltaX || event.deltaY);
    else return;
    event.preventDefault();
  });
}
