// Live values come and go: between two calls, no thread is busy and nothing has run for long. Two helpers keep the
// page from jumping as a result. `Steady` is a box that does not shrink with its content, and `useHeld` keeps an
// item in a list for a while after it has disappeared.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/** A box that grows with its content, but does not shrink until its width changes. */
export function Steady({ children }: { children: ComponentChildren }) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const { style, firstElementChild } = box.current as HTMLDivElement;
    let largest = { width: 0, height: 0 };
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = (entry as ResizeObserverEntry).contentRect;
      largest = { width, height: Math.max(height, width === largest.width ? largest.height : 0) };
      style.minHeight = `${largest.height}px`;
    });
    observer.observe(firstElementChild as Element);
    return () => observer.disconnect();
  }, []);
  return (
    <div ref={box}>
      <div class="steady">{children}</div>
    </div>
  );
}

/** Returns the items that were present within the last `holdMs`, by name, in the order of their arrival. */
export function useHeld<T>(present: ReadonlyMap<string, T>, nowMs: number, holdMs: number): T[] {
  const held = useRef(new Map<string, { item: T; seenMs: number }>()).current;
  for (const [name, { seenMs }] of held)
    if (!present.has(name) && nowMs - seenMs >= holdMs) held.delete(name);
  for (const [name, item] of present) held.set(name, { item, seenMs: nowMs });
  return Array.from(held.values(), ({ item }) => item);
}
