// What describe.py says of the files of a run, and what two runs may differ in on purpose.
// Knows neither what was computed nor by whom.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** What real ACME left, as the program record.ts writes it. */
export interface Golden {
  readonly versions: Readonly<Record<string, string>>;
  readonly outcomes: Readonly<Record<string, Outcome>>;
  readonly files: Readonly<Record<string, Files>>;
}

/** What a map resolved with, relative to its folder; or how it ended. */
export interface Outcome {
  readonly paths?: readonly string[];
  readonly container?: string | null;
  readonly error?: string;
}

/** One object of an HDF5 file. */
export interface Described {
  readonly kind: string;
  readonly type?: string;
  readonly values?: readonly unknown[];
  readonly to?: readonly string[];
  readonly sources?: readonly string[];
  readonly [more: string]: unknown;
}

/** The objects of each file, by their paths. */
export type Files = Readonly<Record<string, Readonly<Record<string, Described>>>>;

const script = fileURLToPath(new URL("../../../src/map/golden/describe.py", import.meta.url));

/** @param folder - holds one folder per run */
export function describe(python: string, folder: string): Record<string, Files> {
  const maxBuffer = 1 << 26;
  return JSON.parse(execFileSync(python, [script, folder], { encoding: "utf8", maxBuffer }));
}

/**
 * ACME's files as ours are: a container holds what ACME's refers to, and text is in fields of one width,
 * which more readers know.
 */
export function asOurs(files: Files): Files {
  const inside = ([path, one]: [string, Described]): [string, Described][] => {
    const { sources: _, ...rest } = one;
    if (one.kind === "virtual") return [[path, { ...rest, kind: "dataset", limits: one.shape }]];
    if (one.kind !== "link") return [[path, one]];
    const [file = "", member = ""] = one.to as string[];
    const linked = files[file] ?? {};
    if (member !== "/") return [[path, linked[member] as Described]];
    const members = Object.entries(linked).map(([name, each]): [string, Described] => {
      return [path + name, each];
    });
    return [[path, { kind: "group" }], ...members];
  };
  return Object.fromEntries(
    Object.entries(files).map(([name, members]) => {
      return [name, Object.fromEntries(Object.entries(members).flatMap(inside).map(inFields))];
    }),
  );
}

function inFields([path, one]: [string, Described]): [string, Described] {
  if (one.type !== "text utf-8") return [path, one];
  const width = Math.max(...(one.values as string[]).map((text) => Buffer.byteLength(text)));
  return [path, { ...one, type: `text of ${width}` }];
}

const ours =
  /^\/(?:call|dim_\d+|seed|seed31|left_out|completed|inputs|usage|result_0_lengths)(?:\/|$)/;

/** Without the mask and what tells of the run itself, which ACME does not have. */
export function withoutOurs(files: Files): Files {
  const kept = Object.entries(files).filter(([name]) => !name.endsWith(".json"));
  return Object.fromEntries(
    kept.map(([name, members]) => {
      const isTheirs = ([path]: [string, Described]) => !ours.test(path);
      return [name, Object.fromEntries(Object.entries(members).filter(isTheirs))];
    }),
  );
}
