// Texts that people might type into the report's filter. Each is generated with its meaning, as a function of a row
// that knows nothing of the parser, and must select exactly those rows or be refused.
import type { ResultsPage } from "@acme/protocol/dashboard";
import fc from "fast-check";
import { expect, test } from "vitest";
import { Run } from "../run.js";
import { filterRows } from "./row-filter.js";

const levels = {
  depth: [2, 4, 8],
  learning_rate: [0.001, 0.01, 0.1],
  optimizer: ["adam", "adamw", "sgd", "lion"],
  model: ["random forest", "dropout net"],
} as const;
type Input = keyof typeof levels;
type Value = string | number;

// Times and errors are full of digits and words that a careless search would find.
const error = "ValueError: val is not in 2 to 8, with no 0.01 or only 4, but all without a rate";
const rows = levels.depth
  .flatMap((depth) => levels.learning_rate.map((learning_rate) => ({ depth, learning_rate })))
  .flatMap((row) => levels.optimizer.map((optimizer) => ({ ...row, optimizer })))
  .flatMap((row) => levels.model.map((model) => ({ ...row, model })))
  .map((row, call) => ({
    call,
    ...row,
    loss: ((call * 7) % 10) / 10,
    val_loss: ((call * 3) % 11) / 10,
    status: call % 5 === 0 ? "failed" : "done",
    seconds: 0.01 + call * 0.00248,
    error: call % 5 === 0 ? error : null,
  }));
type Row = (typeof rows)[number];

const run = new Run({
  columns: (Object.keys(rows[0] as Row) as (keyof Row)[]).map((name) => ({
    name,
    role: name in levels ? "input" : name.endsWith("loss") ? "result" : "fixed",
    values: rows.map((row) => row[name]),
  })),
} as unknown as ResultsPage);

interface Typed {
  readonly text: string;
  readonly means: (row: Row) => boolean;
}

/** The first choice is the documented one, and as likely as all others together. */
const mostly = <T>(usual: T, ...others: T[]) =>
  fc.oneof(fc.constant(usual), fc.constantFrom(...others));

const nameOf = (name: string) =>
  mostly(name, name.replace("_", " "), name.toUpperCase(), name.replace("_", "-"));

const spellingOf = (value: Value) =>
  typeof value === "string"
    ? mostly(value, `"${value}"`, `'${value}'`, value.toUpperCase())
    : mostly(
        String(value),
        value.toExponential(),
        String(value).replace(/^0\./, "."),
        String(value).replace(".", ","),
        String(value).replace(".", ", "),
      );

const listOf = (values: readonly Value[]) =>
  fc
    .tuple(
      mostly(", ", ",", " or ", " and ", " & ", " ", "; ", "/", " | ", ", and "),
      ...values.map(spellingOf),
    )
    .map(([joint, ...all]) =>
      [all.slice(0, -1).join(", "), all.at(-1)].filter(Boolean).join(joint),
    );

const someValues = (name: Input) => fc.shuffledSubarray<Value>([...levels[name]], { minLength: 1 });

const membership = (name: Input): fc.Arbitrary<Typed> =>
  someValues(name).chain((values) => {
    const isListed = (row: Row) => values.includes(row[name]);
    const parts = fc.tuple(nameOf(name), listOf(values));
    const wanted = fc
      .tuple(parts, mostly("N = V", "N=V", "N == V", "N V", "N: V", "N is V", "N in (V)", "V = N"))
      .map(([[n, v], form]) => ({
        text: form.replace("N", "\0").replace("V", v).replace("\0", n),
        means: isListed,
      }));
    const unwanted = fc
      .tuple(
        nameOf(name),
        mostly(" != ", " ≠ ", " <> ", " not ", " is not ", " =! "),
        listOf(values),
      )
      .map((all) => ({ text: all.join(""), means: (row: Row) => !isListed(row) }));
    const repeated = mostly(" and ", ", ", " or ", " ").map((joint) => ({
      text: values.map((value) => `${name} = ${value}`).join(joint),
      means: isListed,
    }));
    return fc.oneof(wanted, unwanted, repeated);
  });

/** Values without their column. In quotes they would be a search for text, which is another meaning. */
const bareValues = (name: Input): fc.Arbitrary<Typed> =>
  fc
    .tuple(
      someValues(name),
      mostly(", ", " ", " and ", " or "),
      mostly("", "only ", "with ", "all "),
      mostly("", "without ", "not ", "no ", "-", "!", "except ", "drop ", "all but "),
    )
    .map(([values, joint, filler, negation]) => ({
      text: (negation || filler) + values.join(joint),
      means: (row) => values.includes(row[name]) === (negation === ""),
    }));

const bounds = (name: "depth" | "loss" | "val_loss", limits: number[]): fc.Arbitrary<Typed> =>
  fc.subarray(limits, { minLength: 2, maxLength: 2 }).chain(([low = 0, high = 0]) =>
    fc.tuple(nameOf(name), spellingOf(low), spellingOf(high)).chain(([n, a, b]) => {
      const forms: [texts: string[], means: (value: number) => boolean][] = [
        [[`${n} > ${a}`, `${a} < ${n}`, `${n}>${a}`, `${n} above ${a}`], (x) => x > low],
        [[`${n} <= ${b}`, `${b} ≥ ${n}`, `${n} =< ${b}`, `not ${n} > ${b}`], (x) => x <= high],
        [
          [`${a} <= ${n} <= ${b}`, `${n} >= ${a} and <= ${b}`, `${n} >= ${a}, ${n} <= ${b}`],
          (x) => low <= x && x <= high,
        ],
        [
          [`${n} between ${a} and ${b}`, `${n} = ${a} to ${b}`, `${n} = ${a}-${b}`],
          (x) => low <= x && x <= high,
        ],
        [
          [`${n} < ${a} or ${n} > ${b}`, `${n} < ${a} and ${n} > ${b}`, `${n} < ${a}, > ${b}`],
          (x) => x < low || x > high,
        ],
      ];
      return fc.constantFrom(
        ...forms.flatMap(([texts, means]) =>
          texts.map((text) => ({ text, means: (row: Row) => means(row[name]) })),
        ),
      );
    }),
  );

/** One for each column, since two statements on one column have no certain meaning. */
const statements = [
  fc.oneof(membership("depth"), bareValues("depth"), bounds("depth", [2, 4, 8])),
  fc.oneof(membership("learning_rate"), bareValues("learning_rate")),
  fc.oneof(membership("optimizer"), bareValues("optimizer")),
  fc.oneof(membership("model"), bareValues("model")),
  bounds("loss", [0.2, 0.5, 0.7]),
  bounds("val_loss", [0.2, 0.5, 0.7]),
];

const typed = fc
  .shuffledSubarray(statements, { minLength: 1, maxLength: 3 })
  .chain((chosen) =>
    fc.tuple(mostly(" and ", ", ", " ", " & ", " AND ", "; "), fc.tuple(...chosen)),
  )
  // A list that goes on with a bare number, as in `depth = 2, 0.1`, has no certain meaning either.
  .filter(([, parts]) => parts.slice(1).every(({ text }) => !/^-?[\d.]+(?![\d.]* [<≥])/.test(text)))
  .map(
    ([joint, parts]): Typed => ({
      text: parts.map(({ text }) => text).join(joint),
      means: (row) => parts.every(({ means }) => means(row)),
    }),
  );

test("a typed filter selects the rows that it means, or is refused with what to type", () => {
  const counts = { right: 0, refused: 0 };
  const property = fc.property(typed, ({ text, means }) => {
    const selection = filterRows(run, { text, status: "" });
    counts[selection.problem === undefined ? "right" : "refused"] += 1;
    if (selection.problem !== undefined)
      expect(selection.problem, text).toMatch(/\b(?:type|as in|it has|quotes?)\b/);
    else expect(selection.rows, text).toEqual(rows.filter(means).map(({ call }) => call));
  });
  fc.assert(property, { numRuns: 4000 });
  // Refusing everything would be safe too.
  expect(counts.right).toBeGreaterThan(250);
  expect(counts.refused).toBeGreaterThan(250);
});
