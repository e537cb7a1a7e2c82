// Defines views and their links, which have the form `#/path?query`. The views are listed in main.tsx.
import type { ComponentType } from "preact";

export interface View {
  /** The part of the URL after `#/`. Empty for the overview. */
  readonly path: string;
  /** The label in the navigation. A view without a name opens in a drawer beside the current view. */
  readonly name?: string;
  /** The view's component. It receives the URL's query, as in `#/task?key=…`. */
  readonly Show: ComponentType<{ query: URLSearchParams }>;
}

/** Returns the `href` of a view, with the query escaped. */
export function linkTo(path: string, query: Readonly<Record<string, string>> = {}): string {
  const text = new URLSearchParams(query).toString();
  return `#/${path}${text === "" ? "" : `?${text}`}`;
}

export interface Route {
  readonly path: string;
  readonly query: URLSearchParams;
}

export function parseRoute(hash: string): Route {
  const [path = "", ...query] = hash.replace(/^#?\/?/, "").split("?");
  return { path, query: new URLSearchParams(query.join("?")) };
}
