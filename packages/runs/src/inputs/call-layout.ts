// The arguments of the calls of a map, as a run stores them: a list for each that varies, and the shared
// values once. How a program's arguments become that is not known here.

/** Where one argument of the mapped function comes from. */
export type ArgumentSource =
  | { readonly from: "own"; readonly at: number }
  | { readonly from: "shared"; readonly at: number }
  /** An object that all calls share, with fields of the call's own. */
  | {
      readonly from: "fields";
      readonly at: number;
      readonly own: readonly (readonly [field: string, at: number])[];
    };

/** One entry per argument; `values` of a call are its own ones, then the shared ones. */
export interface CallLayout {
  readonly ownCount: number;
  readonly arguments: readonly ArgumentSource[];
  /**
   * The arguments are Python's, and the ones here only label them for people. One more comes last, which
   * is never shown: an object with a text for each, from which Python gets its exact value.
   */
  readonly isLabelled?: true;
}

/** Those of the arguments of a call, or of their sources, that people are shown. */
export const shownArguments = <T>({ isLabelled }: CallLayout, all: readonly T[]): readonly T[] =>
  isLabelled ? all.slice(0, -1) : all;

/** The arguments of one call. */
export function assembleArguments(layout: CallLayout, values: readonly unknown[]): unknown[] {
  const shared = (at: number) => values[layout.ownCount + at];
  return layout.arguments.map((source) => {
    if (source.from === "own") return values[source.at];
    if (source.from === "shared") return shared(source.at);
    const own = source.own.map(([field, at]) => [field, values[at]]);
    return { ...(shared(source.at) as object), ...Object.fromEntries(own) };
  });
}

/** The inputs of all calls. */
export interface CallInputs {
  /** Infinity: as many as come. */
  readonly count: number;
  readonly layout: CallLayout;
  /** `x: one per call (4) · y: same for all calls` */
  readonly description: string;
  /** What all calls get. */
  readonly shared: readonly unknown[];
  /** One per own value of a call; without values if those come only when they are read. */
  readonly columns: readonly { readonly values?: ArrayLike<unknown> | undefined }[];
}

/** How many arguments the function gets. Further labels, such as a frame's index, are only for the table. */
export function passedCount({ layout, shared }: CallInputs): number {
  const references = layout.arguments.at(-1);
  if (!layout.isLabelled || references?.from !== "fields") return layout.arguments.length;
  return references.own.length + Object.keys(shared[references.at] as object).length;
}

export const areLazy = ({ columns }: CallInputs): boolean =>
  columns.some(({ values }) => values === undefined);

/** The whole argument list of the call at a position. */
export function argumentsAt({ layout, columns, shared }: CallInputs, at: number): unknown[] {
  return assembleArguments(layout, [...columns.map(({ values }) => values?.[at]), ...shared]);
}

/** The digits of a number that is to stay as it was written: `{ rawJSON }`, as of `JSON.rawJSON`. */
export function rawNumber(value: unknown): string | undefined {
  const { rawJSON } = (value ?? {}) as { rawJSON?: unknown };
  return typeof rawJSON === "string" && Object.keys(value as object).length === 1
    ? rawJSON
    : undefined;
}
