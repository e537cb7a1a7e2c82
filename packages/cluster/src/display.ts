// Formats clusters, clients and related objects: as one line in terminals and logs, and as a small table in
// notebooks. Names chosen by users are HTML-escaped.
import { escapeHtml } from "@acme/protocol/dashboard";

/** The information to display for an object. */
export interface DisplayInfo {
  /** The class name. */
  readonly name: string;
  /** A one-line summary. */
  readonly summary: string;
  /** Additional rows for the table. */
  readonly rows?: Readonly<Record<string, string | number>>;
  /** URL of the dashboard. It contains the token, so it appears only in the table and never in logs. */
  readonly link?: string | null;
}

interface InspectOptions {
  readonly depth?: number | null | undefined;
}

type Inspect = (depth: number, options: InspectOptions) => string;

const inspectSymbol = Symbol.for("nodejs.util.inspect.custom");

/**
 * Defines how instances of a class are displayed, including in Deno and tslab notebooks. A class that
 * already has a custom inspect method keeps its terminal output.
 *
 * @example
 * ```ts
 * displayAs(Farm, (farm) => ({ name: "Farm", summary: `${farm.size} fields` })); // Farm <12 fields>
 * ```
 */
export function displayAs<T extends object>(
  type: { readonly prototype: T },
  getDisplayInfo: (one: T) => DisplayInfo,
): void {
  const customInspect = Reflect.get(type.prototype, inspectSymbol) as Inspect | undefined;
  const methods = {
    [inspectSymbol](this: T, depth: number, options: InspectOptions) {
      const info = getDisplayInfo(this);
      // Show a table only for a top-level object, not a nested one.
      if (depth === options.depth) showInTslab(info);
      return customInspect?.call(this, depth, options) ?? formatLine(info);
    },
    [Symbol.for("Jupyter.display")](this: T) {
      const info = getDisplayInfo(this);
      return { "text/plain": formatLine(info), "text/html": formatTable(info) };
    },
  };
  Object.defineProperties(type.prototype, Object.getOwnPropertyDescriptors(methods));
}

const formatLine = ({ name, summary }: DisplayInfo): string => `${name} <${summary}>`;

function formatTable({ name, summary, rows = {}, link }: DisplayInfo): string {
  const cells = Object.entries(rows).map(([title, value]) => [title, escapeHtml(String(value))]);
  if (link) cells.push(["dashboard", `<a href="${escapeHtml(link)}" target="_blank">open</a>`]);
  const body = cells.map(([title, value]) => `<tr><th>${title}</th><td>${value}</td></tr>`);
  const head = `<tr><th colspan="2">${escapeHtml(name)}: ${escapeHtml(summary)}</th></tr>`;
  return `<table>${head}${body.join("")}</table>`;
}

/** The global object that tslab provides to a cell's code. */
interface Tslab {
  require(name: "tslab"): { readonly display: { html(text: string): void } };
}

/** Displays the table in tslab, which prints a cell's result as text and shows HTML only on request. */
function showInTslab(info: DisplayInfo): void {
  const { __tslab__: tslab } = globalThis as { __tslab__?: Tslab };
  tslab?.require("tslab").display.html(formatTable(info));
}
