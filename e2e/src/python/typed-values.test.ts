// A Python function receives the values that were typed: a seeded comparison with a plain loop over
// the same text, read by `ast.literal_eval` or `json`.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { pythonFor } from "./site.js";

const folder = mkdtempSync(join(tmpdir(), "acme-typed-values-"));
const acme = new AcmeCommand(folder, {});
const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const seed = Number(process.env.ACME_TEST_SEED ?? 1);
const calls = 150;

const small = fc.integer({ min: -999, max: 999 });
const numberText = fc.oneof(
  fc.maxSafeInteger().map(String),
  small.map(String),
  small.map((n) => `${n}.0`),
  fc.tuple(small, fc.integer({ min: -25, max: 25 })).map(([n, power]) => `${n}e${power}`),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map((n) => n.toExponential()),
  fc.constantFrom("-0.0", "1.0", "1", "1e3", "2.50"),
);

/** The reference says that two spellings of one number keep a whole input as text. */
const identity = (text: string) => `${/^-?\d+$/.test(text)} ${Number(text)}`;
const numberTexts = fc.uniqueArray(numberText, {
  selector: identity,
  minLength: calls,
  maxLength: calls,
});

const { json: jsonText } = fc.letrec<{ json: string; list: string; record: string }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    numberText,
    fc.constantFrom("null", "true", "false", '"1.0"', '"None"', '"é \\"x\\""', "Infinity"),
    tie("list"),
    tie("record"),
  ),
  list: fc.array(tie("json"), { maxLength: 3 }).map((entries) => `[${entries.join(", ")}]`),
  record: fc.tuple(tie("json"), tie("json")).map(([a, b]) => `{"b": ${a}, "a": ${b}}`),
}));

const analysis = `
def f(cell, listed, line, entry, nested, step, rate, options):
    got = dict(locals())
    return {"got": repr(sorted(got.items())), "listed_back": listed, "entry_back": entry}
`;

const plainLoop = `
import ast, csv, json, sys
from analysis import f
listed, rate, options = sys.argv[1:]
columns = zip(
    [ast.literal_eval(row["cell"]) for row in csv.DictReader(open("table.csv"))],
    ast.literal_eval(listed),
    [ast.literal_eval(line) for line in open("lines.txt")],
    json.load(open("entries.json")),
    json.load(open("nested.json", encoding="utf-8")),
    [at * 0.5 for at in range(${calls})],
)
print(json.dumps([f(*values, ast.literal_eval(rate), json.loads(options)) for values in columns]))
`;

/** The inputs of the table, with the types that Python's `json` gives them. */
const tableTypes = `
import ast, json, sys
rows = [json.loads(line) for line in sys.stdin]
print(repr([row["listed"] for row in rows]) == repr(list(ast.literal_eval(sys.argv[1]))))
`;

it("gives a mapped function the values and types of a plain loop", async (context) => {
  const executable = pythonFor(context);
  const [cells = [], listed = [], lines = [], entries = []] = fc.sample(numberTexts, {
    seed,
    numRuns: 4,
  });
  const [options, ...nested] = fc.sample(jsonText, { seed, numRuns: calls + 1 });
  write("analysis.py", analysis);
  write("table.csv", `cell\n${cells.join("\n")}\n`);
  write("lines.txt", lines.join("\n"));
  write("entries.json", `[${entries}]`);
  write("nested.json", `[${nested.map((entry) => `[${entry}]`)}]`);
  const shared = ["2.0", `[${options}]`];
  const mapped = await acme.run(
    ...["map", "analysis.py#f", "--python", executable, "--local", "-w", "1", "-o", "all"],
    ...["-i", "table.csv", "-i", `listed=${listed}`, "-i", "line=@lines.txt"],
    ...["-i", "entry=entries.json", "-i", "nested=nested.json", "-i", `step=0:${calls / 2}:0.5`],
    ...["-s", `rate=${shared[0]}`, "-s", `options=${shared[1]}`],
  );
  expect(mapped.exitCode, mapped.stderr).toBe(0);
  const run = (program: string, args: string[], input = "") =>
    execFileSync(executable, ["-c", program, ...args], { cwd: folder, encoding: "utf8", input });
  const { stdout: table } = await acme.run("results", "all", "--table", "jsonl");
  const rows = table.split("\n").map((line) => JSON.parse(line));
  const expected = JSON.parse(run(plainLoop, [`${listed}`, ...shared]));
  expect(rows.map(({ got }) => got)).toEqual(expected.map(({ got }: { got: string }) => got));
  // JSON has one zero for the table.
  const back = (row: Record<string, number>) => [row.listed_back! + 0, row.entry_back! + 0];
  expect(rows.map(back)).toEqual(expected.map(back));
  expect(run(tableTypes, [`${listed}`], table).trim()).toBe("True");
});
