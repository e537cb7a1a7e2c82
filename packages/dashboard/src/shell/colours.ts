// Assigns colours to functions in the scheduler's order, so that they are stable across views and reloads.
// State colours (done, failed, …) are in page.css. No function gets the colour of failures.
import { useEffect, useState } from "preact/hooks";
import { palettes } from "./palettes.js";

const darkModeQuery = matchMedia("(prefers-color-scheme: dark)");
const colourIndexes = new Map<string, number>();
const listeners = new Set<() => void>();

/** Records the functions, given in the order in which the scheduler first ran them. */
export function registerFunctions(names: readonly string[]): void {
  if (names.length <= colourIndexes.size) return;
  colourIndexes.clear();
  for (const [index, name] of names.entries()) colourIndexes.set(name, index);
  for (const notify of listeners) notify();
}

export const isKnownFunction = (name: string): boolean => colourIndexes.has(name);

darkModeQuery.addEventListener("change", () => {
  for (const notify of listeners) notify();
});

export const functionColours = (): readonly string[] =>
  palettes[darkModeQuery.matches ? "dark" : "light"];

/** Returns a function's colour, or grey if it has not run yet. */
function functionColour(name: string): string {
  const colours = functionColours();
  const index = colourIndexes.get(name);
  return index === undefined ? "var(--waiting)" : (colours[index % colours.length] as string);
}

/** Returns the colours, and re-renders the component when they change. */
export function useColours() {
  const [, setRenderCount] = useState(0);
  useEffect(() => {
    const listener = () => setRenderCount((turn) => turn + 1);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
  return { isDark: darkModeQuery.matches, ofFunction: functionColour };
}

/** Reads a colour from a custom property of page.css, for drawing on a canvas. */
export const toneColour = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
