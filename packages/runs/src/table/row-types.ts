// The types of the rows of a results table, and how they follow from the types of a map. They mirror
// container/fields.ts and column-names.ts. Holds no code that runs.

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

/** A map whose argument and result types are known. */
export interface TypedMap<Args, Result> {
  /** The path of the map's container. */
  readonly resultsContainer: string | undefined;
  /** Exists only for the compiler. */
  readonly callTypes?: { readonly args: Args; readonly result: Result };
}

/**
 * The columns of a map's table, by the status of the row. The compiler does not know the names of parameters, so an
 * argument that is not an object is a column of type `unknown`, as is any other name.
 */
export type MapFields<Args, Result> = RowFields<InputColumns<Args>, ResultColumns<Awaited<Result>>>;

type RowFields<Inputs extends Column, Results extends Column> = Record<string, unknown> &
  Named<Inputs, Results["name"], "input_"> &
  ByStatus<Named<Results, Inputs["name"], "result_">>;

type ByStatus<Results> =
  | ({ readonly status: "done"; readonly error: null } & Results)
  | ({ readonly status: "failed"; readonly error: string } & Nulls<Results>)
  | ({ readonly status: "missing" } & Nulls<Results>);

type Nulls<Fields> = { readonly [Name in keyof Fields]: null };

interface Column<Name extends string = string, Cell = unknown> {
  readonly name: Name;
  readonly cell: Cell;
}

/** A name that another column has too gets a prefix. */
type Named<Columns extends Column, Taken, Prefix extends string> = {
  readonly [One in Columns as One["name"] extends Taken | keyof ResultRow
    ? `${Prefix}${One["name"]}`
    : One["name"]]: One["cell"];
};

/** A field that two arguments have is named after their parameters, so it is left out. */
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

type Nothing = null | undefined;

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
          NonNullable<Value>[Name] | Extract<Value, Nothing>,
          `${Prefix}${Name}`,
          [...Depth, unknown]
        >;
      }[FieldName<Value>]
    : never;

/** None for a dictionary, whose names are not known. */
type FieldName<Value> = string extends keyof NonNullable<Value>
  ? never
  : keyof NonNullable<Value> & string;

type ValueColumns<Value, Name extends string, Depth extends unknown[]> = unknown extends Value
  ? never
  : [Value] extends [Scalar | Date | Nothing]
    ? Column<Name, CellOf<Value>>
    : FieldColumns<Value, `${Name}.`, Depth>;

/** Only plain objects are taken apart. Methods are the sign of a class that the compiler can see. */
type IsRecord<Value> = [Value] extends [Scalar | { data: unknown; shape: unknown }]
  ? false
  : [Extract<KnownValues<Value>, (...args: never[]) => unknown>] extends [never]
    ? true
    : false;

/** Without fields of type `any`, which would pass for methods. */
type KnownValues<Value> = {
  [Name in keyof Value & string]: unknown extends Value[Name] ? never : Value[Name];
}[keyof Value & string];

/** Literal types are widened, since the folder may hold the results of other values. */
type CellOf<Value> = Value extends Nothing
  ? null
  : Value extends string | Date
    ? string
    : Value extends boolean
      ? boolean
      : Value extends bigint
        ? number | bigint
        : number;
