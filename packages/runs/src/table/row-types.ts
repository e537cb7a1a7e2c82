// The row types of a results table, inferred from the types of a map. They mirror the runtime rules in
// container/fields.ts and column-names.ts.
//
// Start at `MapFields`. The private types after it compute a union of `Column`s for the inputs and for the result, and
// turn those into the fields of a row.

/** The columns that every row of a results table has. Inputs and scalar results are additional fields. */
export interface ResultRow {
  /** The call's `taskId`, as used in its file names. */
  readonly call: number;
  /** State of the call; `"missing"` if it has not finished or its result is lost. */
  readonly status: "done" | "failed" | "missing";
  /** Error message of a failed call, else null. */
  readonly error: string | null;
  /** Duration of the last attempt in seconds; null if not recorded. */
  readonly seconds: number | null;
  /** Host of the last attempt; null if not recorded. */
  readonly host: string | null;
  /** CPU time of the call in seconds; null if not recorded. */
  readonly cpu_seconds: number | null;
  /** Peak memory of the call in bytes; null if not recorded. */
  readonly peak_bytes: number | null;
}

/** The last columns of a results table. Each gets the prefix `acme_` if an input or result has its name. */
export interface CallDetails {
  /** Position among the inputs. The call's group in the container is `comp_<position>`. */
  readonly position: number;
  /** The call's seed, below 2³². */
  readonly seed: number;
  /** The call's seed below 2³¹. */
  readonly seed31: number;
  /** The categories of the call's Python warnings, separated by commas; null if it had none. */
  readonly warnings: string | null;
}

/** A map whose argument and result types are known. */
export interface TypedMap<Args, Result> {
  /** The path of the map's container. */
  readonly resultsContainer: string | undefined;
  /** Exists only for the compiler. */
  readonly callTypes?: { readonly args: Args; readonly result: Result };
}

/**
 * The columns of a map's table, depending on the row's status. The compiler cannot see parameter names, so
 * the column of a non-object argument has the type `unknown`, as does any unrecognized column.
 */
export type MapFields<Args, Result> = RowFields<InputColumns<Args>, ResultColumns<Awaited<Result>>>;

type RowFields<Inputs extends Column, Results extends Column> = Record<string, unknown> &
  PrefixCollisions<Inputs, Results["name"], "input_"> &
  ByStatus<PrefixCollisions<Results, Inputs["name"], "result_">>;

type ByStatus<Results> =
  | ({ readonly status: "done"; readonly error: null } & Results)
  | ({ readonly status: "failed"; readonly error: string } & Nulls<Results>)
  | ({ readonly status: "missing" } & Nulls<Results>);

type Nulls<Fields> = { readonly [Name in keyof Fields]: null };

interface Column<Name extends string = string, Cell = unknown> {
  readonly name: Name;
  readonly cell: Cell;
}

/** Adds a prefix to names that collide with another column. */
type PrefixCollisions<Columns extends Column, Taken, Prefix extends string> = {
  readonly [One in Columns as One["name"] extends Taken | keyof ResultRow
    ? `${Prefix}${One["name"]}`
    : One["name"]]: One["cell"];
};

/**
 * Omits fields that two arguments share, because their columns use parameter names, which the compiler
 * cannot see.
 */
type InputColumns<Args, Found extends Column = never> = Args extends readonly [
  infer First,
  ...infer Rest,
]
  ? InputColumns<Rest, Distinct<Found, FieldColumns<First>> | Distinct<FieldColumns<First>, Found>>
  : Found;

type Distinct<Columns extends Column, Others extends Column> = Exclude<
  Columns,
  Column<Others["name"]>
>;

type ResultColumns<Result> = [Result] extends [Scalar]
  ? ValueColumns<Result, "result_0", []>
  : FieldColumns<Result>;

type Scalar = number | bigint | boolean | string;

type Nullish = null | undefined;

/** `Depth` has an entry for each level of nesting, which ends the descent into recursive types. */
type FieldColumns<
  Value,
  Prefix extends string = "",
  Depth extends unknown[] = [],
> = Depth["length"] extends 4
  ? never
  : IsRecord<NonNullable<Value>> extends true
    ? {
        [Name in FieldName<Value>]: ValueColumns<
          NonNullable<Value>[Name] | Extract<Value, Nullish>,
          `${Prefix}${Name}`,
          [...Depth, unknown]
        >;
      }[FieldName<Value>]
    : never;

/** The field names of an object. A dictionary has none, since its keys are unknown. */
type FieldName<Value> = string extends keyof NonNullable<Value>
  ? never
  : keyof NonNullable<Value> & string;

type ValueColumns<Value, Name extends string, Depth extends unknown[]> = unknown extends Value
  ? never
  : [Value] extends [Scalar | Date | Nullish]
    ? Column<Name, CellOf<Value>>
    : FieldColumns<Value, `${Name}.`, Depth>;

/** Only plain objects are flattened. A type with methods is assumed to be a class. */
type IsRecord<Value> = [Value] extends [Scalar | { data: unknown; shape: unknown }]
  ? false
  : [Extract<KnownValues<Value>, (...args: never[]) => unknown>] extends [never]
    ? true
    : false;

/** The types of an object's fields, except `any`, which would be mistaken for a method. */
type KnownValues<Value> = {
  [Name in keyof Value & string]: unknown extends Value[Name] ? never : Value[Name];
}[keyof Value & string];

/** Literal types are widened, since the folder may hold the results of other values. */
type CellOf<Value> = Value extends Nullish
  ? null
  : Value extends string | Date
    ? string
    : Value extends boolean
      ? boolean
      : Value extends bigint
        ? number | bigint
        : number;
