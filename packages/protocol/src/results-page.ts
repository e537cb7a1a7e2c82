// Types of the JSON data that is built from a run folder and embedded in its results report. The report builder
// limits its size, and lists any omissions in `notes`. `ResultsPage` is the root, and the other types are its
// parts.

/** A table cell. Arrays and objects are JSON text, and non-finite numbers are strings such as `"NaN"`. */
export type Cell = string | number | boolean | null;

export interface ResultsPage {
  readonly function: string;
  readonly folder: string;
  readonly madeMs: number;
  readonly state: string;
  /** Counts for the whole run, even if the page omits rows. */
  readonly counts: { readonly done: number; readonly failed: number; readonly missing: number };
  readonly totalSeconds: number;
  readonly warnings: readonly string[];
  /** Says which calls showed warnings of their own, if any did. */
  readonly warnedCalls?: string | undefined;
  readonly advice: readonly string[];
  readonly notes: readonly string[];
  /** The columns of the results table. The first has the calls' numbers. */
  readonly columns: readonly PageColumn[];
  readonly repetitions?: Repetitions | undefined;
  readonly search?: Search | undefined;
  /** How many of the failed calls are fits whose error scikit-learn has turned into a score. */
  readonly failedFits?: number | undefined;
  /** Output by call number. Calls whose output was omitted have no entry. */
  readonly outputs: Readonly<Record<number, CallOutput>>;
  readonly previews: readonly ArrayPreview[];
  /** For each call whose result was read for previews, the fields that the table does not show whole. */
  readonly returned: Readonly<Record<number, readonly ReturnedField[]>>;
  /** The names of the fields that any call has without a cell. */
  readonly otherFields: readonly string[];
  readonly frames: readonly PageFrame[];
  /** If there are frames, the successful calls whose results were not searched for them. */
  readonly unsearched: readonly number[];
  /** The language in which to read a result, and the arguments that open this run in it. */
  readonly reader: { readonly language: "python" | "javascript"; readonly args: string };
  readonly failures: readonly FailureGroup[];
  readonly requests: { readonly seconds?: RequestedLimit; readonly bytes?: RequestedLimit };
  readonly origin: readonly (readonly [name: string, text: string])[];
  /** The arguments that select this run in `acme log` and `acme debug`. */
  readonly runWords: string;
  /** Set for a batch script, whose calls are named by their input `index`. */
  readonly isScript?: boolean | undefined;
}

export interface PageColumn {
  /** Which of the table's last columns this is. Its name may have a prefix. */
  readonly detail?: "position" | "seed" | "seed31" | "warnings" | "cause" | undefined;
  readonly name: string;
  /** `fixed` columns are in every table, for example `call`, `status` and `seconds`. */
  readonly role: "input" | "result" | "fixed";
  readonly values: readonly Cell[];
  /** Set if the whole numbers among the values are floats, which a download writes as `1.0`. */
  readonly isFloat?: boolean | undefined;
}

/**
 * A summary of all calls, for a run that seems to repeat each setting. A setting is one combination of the inputs
 * that do not count the repetitions. Every list has one entry per setting.
 */
export interface Repetitions {
  /** The inputs that count the repetitions, such as `seed`. Empty if all calls have the same inputs. */
  readonly over: readonly string[];
  readonly inputs: readonly PageColumn[];
  readonly calls: readonly number[];
  readonly results: readonly { readonly name: string; readonly means: readonly Mean[] }[];
}

/** The mean of the finite values of one result. It is null if there are none. */
export interface Mean {
  readonly mean: number | null;
  /** Half the width of the 95 % confidence interval. Null for fewer than two values. */
  readonly margin: number | null;
  readonly count: number;
  /** How many calls the mean leaves out, by reason. Absent if it has all. */
  readonly leftOut?: Readonly<Partial<Record<LeftOutReason, number>>>;
}

export type LeftOutReason = "failed" | "unfinished" | "infinite" | "nan" | "empty";

/** A search of scikit-learn, whose calls fit each candidate to each fold. */
export interface Search {
  readonly folds: number;
  /** The column of the table that has each call's index in `cv_results_`. */
  readonly candidateColumn: string;
  /** The number of candidates, including any that are left out. */
  readonly count: number;
  /** These have one value for each of `candidates`, which is null if it does not set the parameter. */
  readonly parameters: readonly PageColumn[];
  /** The metric that selects the best candidate comes first. `column` has the scores of single fits. */
  readonly metrics: readonly { readonly name: string; readonly column: string }[];
  readonly candidates: readonly Candidate[];
  /** The search's `best_index_`, or the reason why it is not known. */
  readonly best: number | NoBestReason;
}

export type NoBestReason =
  "unfinished" | "failed" | "function" | "metrics" | "round" | "unrecorded";

export interface Candidate {
  readonly index: number;
  readonly failedFits: number;
  /** The number of its calls that have not returned. */
  readonly unfinishedFits: number;
  /** One for each metric, as in `cv_results_`. Without a mean there is no rank. */
  readonly scores: readonly {
    readonly mean: Cell;
    readonly std: Cell;
    readonly rank: number | null;
  }[];
}

export interface CallOutput {
  /** The call's log, or only its end if it is long. */
  readonly log: string;
  readonly stack?: string | undefined;
}

export interface RequestedLimit {
  /** The name of the requested limit, such as `time limit` or `walltime`. */
  readonly what: string;
  /** One amount for all calls, or one per row. */
  readonly amount: number | readonly number[];
}

export interface ReturnedField {
  readonly name: string;
  /** The code that gets the field from the result, such as `["fits"][0]`. */
  readonly access: string;
  /** Undefined for a single value, which `text` shows whole. */
  readonly type?: string | undefined;
  readonly shape?: readonly number[] | undefined;
  readonly text?: string | undefined;
}

/** The data frames, series or lists of records that calls returned in one field. */
export interface PageFrame {
  readonly name: string;
  /** Set if they do not all fit. It then has only the first rows of the calls in `returned`. */
  readonly isCut: boolean;
  /** The call's number and inputs: the name of each in the run's table, and in the long table. */
  readonly callColumns: readonly (readonly [source: string, name: string])[];
  /** The name of the download's last column, which has the call's position. */
  readonly positionName: string;
  /** `isUnread` marks a column of objects, whose cells are missing. */
  readonly columns: readonly {
    readonly name: string;
    readonly isFloat: boolean;
    readonly isUnread: boolean;
  }[];
  readonly calls: Readonly<Record<number, CallRows>>;
  /** The calls whose frame only Python can read. */
  readonly unread: readonly number[];
}

export interface CallRows {
  readonly rowCount: number;
  /** The columns that this call's frame has, each with its place in `columns`. */
  readonly cells: readonly (readonly [place: number, cells: readonly Cell[]])[];
  /** Set if the frame has more rows or columns. */
  readonly isCut?: boolean;
}

/** An array of one call, reduced to a curve or an image. */
export interface ArrayPreview {
  readonly call: number;
  readonly name: string;
  /** The shape of the original array. */
  readonly shape: readonly number[];
  /** Set for an image, whose `values` are in row order. */
  readonly image?: ImageLayout;
  /** For a curve, the original index of each value. */
  readonly indexes?: readonly number[];
  /** What a curve can be drawn against: other arrays that are monotonic and the same in all previewed calls. */
  readonly axes?: readonly CurveAxis[] | undefined;
  /** Non-finite values are null. */
  readonly values: readonly (number | null)[];
}

export interface CurveAxis {
  readonly name: string;
  /** Its values at the curve's `indexes`. */
  readonly values: readonly number[];
}

export interface ImageLayout {
  /** The pixels of the preview. */
  readonly width: number;
  readonly height: number;
  /** The width of the original picture divided by its height. */
  readonly aspect: number;
  /** The rows and columns of the largest block that a pixel is the mean of. Absent if nothing was averaged. */
  readonly block?: readonly [rows: number, columns: number];
  /** The bytes of a colour image in base64, four per pixel. It has no `values`. */
  readonly rgba?: string;
  /** How the array was read, such as `RGB` or `its first slice`. */
  readonly notes: readonly string[];
}

export interface FailureGroup {
  /** True if all calls in the group have exactly the same error text and cause. */
  readonly isVerbatim: boolean;
  readonly count: number;
  /** The numbers of those of its calls that are in the table. There is at least one. */
  readonly calls: readonly number[];
  /** Conditions that all calls in the group meet, such as `depth = 7` or `lr ≥ 0.3`. */
  readonly common: readonly string[];
  /** The number of ended calls that meet all these conditions, including the group's own. */
  readonly matching: number;
}

/** Serializes JSON with `<` escaped, so that user text cannot close the enclosing script element. */
export const pageJson = (value: unknown): string =>
  JSON.stringify(value).replaceAll("<", "\\u003c");
