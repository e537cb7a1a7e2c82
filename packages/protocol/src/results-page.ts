// What the report of a run contains: plain JSON, made from the run folder and shown by a page in the same file.
// Bounded by whoever makes it, who says in `notes` what was left out.

/** Lists and objects are JSON text. Numbers that JSON lacks are texts too: `"NaN"`, `"-Infinity"`. */
export type Cell = string | number | boolean | null;

export interface ResultsPage {
  readonly function: string;
  readonly folder: string;
  readonly madeMs: number;
  readonly state: string;
  /** Of the whole run, whichever rows the page has. */
  readonly counts: { readonly done: number; readonly failed: number; readonly missing: number };
  readonly totalSeconds: number;
  readonly warnings: readonly string[];
  readonly advice: readonly string[];
  readonly notes: readonly string[];
  /** Those of the results table, with a value for each row. */
  readonly columns: readonly PageColumn[];
  /** By the numbers of calls. A call without an entry was left out. */
  readonly outputs: Readonly<Record<number, CallOutput>>;
  readonly previews: readonly ArrayPreview[];
  readonly failures: readonly FailureGroup[];
  readonly requests: { readonly seconds?: Requested; readonly bytes?: Requested };
  readonly origin: readonly (readonly [name: string, text: string])[];
  /** The words after `acme log` and `acme debug` that select the run. */
  readonly runWords: string;
}

export interface PageColumn {
  readonly name: string;
  /** `fixed`: one that every table has, such as `call`, `status` and `seconds`. */
  readonly role: "input" | "result" | "fixed";
  readonly values: readonly Cell[];
}

export interface CallOutput {
  /** Its end, if it is long. */
  readonly log: string;
  readonly stack?: string | undefined;
}

export interface Requested {
  /** `time limit`, `walltime`, … */
  readonly what: string;
  /** For all calls, or for each row. */
  readonly amount: number | readonly number[];
}

/** An array of one call, reduced to a curve or an image. */
export interface ArrayPreview {
  readonly call: number;
  readonly name: string;
  /** Of the whole array. */
  readonly shape: readonly number[];
  /** Of an image, whose `values` are its rows. */
  readonly width?: number;
  /** Of a curve: the index of each value. */
  readonly indexes?: readonly number[];
  /** Null where one is not finite. */
  readonly values: readonly (number | null)[];
}

export interface FailureGroup {
  /** The error of its first call. */
  readonly error: string;
  /** All its calls have that very text. */
  readonly isVerbatim: boolean;
  readonly count: number;
  /** The first of its calls. */
  readonly calls: readonly number[];
  /** What they have in common: `depth = 7`, `lr ≥ 0.3`. */
  readonly common: readonly string[];
  /** How many of the calls that have ended have all of that, the group's included. */
  readonly matching: number;
}

/** JSON without markup: nothing that people have written can end the element around it. */
export const pageJson = (value: unknown): string =>
  JSON.stringify(value).replaceAll("<", "\\u003c");
