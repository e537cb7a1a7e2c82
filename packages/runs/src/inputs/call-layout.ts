// Describes how a run stores the arguments of its calls: one column for each varying argument, and each
// shared value once.
//
// For example, calls `f(1, config)` and `f(2, config)` have the column `[1, 2]` as their "own" values, and `config` as
// a shared one. `CallInputs` holds both with their layout, and `argumentsAt` rebuilds the arguments of one call.

/** Where one argument of the mapped function comes from. */
export type ArgumentSource =
  | { readonly from: "own"; readonly at: number }
  | { readonly from: "shared"; readonly at: number }
  /** A shared object in which some fields vary per call. */
  | {
      readonly from: "fields";
      readonly at: number;
      readonly own: readonly (readonly [field: string, at: number])[];
    };

/** The source of each argument. A call's `values` are its own values followed by the shared ones. */
export interface CallLayout {
  readonly ownCount: number;
  readonly arguments: readonly ArgumentSource[];
  /**
   * Set if the real arguments are Python objects, and these are only readable labels. A hidden last
   * argument then holds a reference for each, from which Python restores the exact value.
   */
  readonly isLabelled?: true;
}

/** Returns the arguments, or argument sources, that are shown to users. */
export const shownArguments = <T>({ isLabelled }: CallLayout, items: readonly T[]): readonly T[] =>
  isLabelled ? items.slice(0, -1) : items;

/** The arguments of one call. */
export function assembleArguments(layout: CallLayout, values: readonly unknown[]): unknown[] {
  const sharedValueAt = (at: number) => values[layout.ownCount + at];
  return layout.arguments.map((source) => {
    if (source.from === "own") return values[source.at];
    if (source.from === "shared") return sharedValueAt(source.at);
    const perCall = source.own.map(([field, at]) => [field, values[at]]);
    return { ...(sharedValueAt(source.at) as object), ...Object.fromEntries(perCall) };
  });
}

/** The inputs of all calls. */
export interface CallInputs {
  /** The number of calls, or Infinity if it is not known in advance. */
  readonly count: number;
  readonly layout: CallLayout;
  /** A summary such as `x: one per call (4) · y: same for all calls`. */
  readonly description: string;
  /** The values that all calls share. */
  readonly shared: readonly unknown[];
  /** One column per varying value. Lazy inputs have no `values`. */
  readonly columns: readonly { readonly values?: ArrayLike<unknown> | undefined }[];
}

/** How many arguments the function gets. Further labels, such as a frame's index, are only for the table. */
export function passedCount({ layout, shared }: CallInputs): number {
  const references = layout.arguments.at(-1);
  if (!layout.isLabelled || references?.from !== "fields") return layout.arguments.length;
  return references.own.length + Object.keys(shared[references.at] as object).length;
}

export const hasLazyInputs = ({ columns }: CallInputs): boolean =>
  columns.some(({ values }) => values === undefined);

/** The whole argument list of the call at a position. */
export function argumentsAt({ layout, columns, shared }: CallInputs, at: number): unknown[] {
  return assembleArguments(layout, [...columns.map(({ values }) => values?.[at]), ...shared]);
}

/** Returns the literal digits of a `{ rawJSON }` number, as from `JSON.rawJSON`, or undefined for other values. */
export function rawNumber(value: unknown): string | undefined {
  const { rawJSON } = (value ?? {}) as { rawJSON?: unknown };
  return typeof rawJSON === "string" && Object.keys(value as object).length === 1
    ? rawJSON
    : undefined;
}
