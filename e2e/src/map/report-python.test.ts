// The report of a map from Python in a real browser: a call's view has every value, and its lines read them.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { pythonProject } from "../python/installed.js";
import { pythonFor } from "../python/site.js";
import { temporaryFolder } from "./fixtures/map-site.js";
import { downloadOf, viewOfCall } from "./fixtures/report-reader.js";

it("shows all that Python returns", { timeout: 300_000 }, async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = temporaryFolder();
  const python = (...words: string[]) =>
    execa(pythonFor(context), words, { cwd, env: { PYTHONPATH: join(pythonProject, "src") } });
  const typesRead = async (lines: readonly string[]) => {
    const program = lines.map((line) => line.replace(/; (.*)/, "; print(type($1).__name__)"));
    return (await python("-c", program.join("\n"))).stdout.replaceAll("\n", " ");
  };
  const open = (run: string) => browser.open(pathToFileURL(join(cwd, run, "report.html")).href);
  await python(join(import.meta.dirname, "fixtures/returned-values.py"));

  const page = await open("analyse");
  expect(await textOf(page, ".summary")).toContain(
    "No table or picture shows tags, words, gaps, one, raw, complex, masked, model, fit.labels, it's.2.",
  );
  await page.getByLabel("Field").selectOption("effects");
  expect(await textOf(page, ".frames")).toMatch(
    /1 call failed.* call subject input_dose term beta n dose 0 s01 1 age 0.333333 12 low 0 s01 1 sex -Infinity high/,
  );
  const printed = await new AcmeCommand(cwd, {}).run(
    ..."results analyse --table --frame effects".split(" "),
  );
  expect(await downloadOf(page, ".frames")).toBe(`${printed.stdout}\n`);
  const view = await viewOfCall(page, 1);
  for (const text of [
    "loss 0.5 nothing None",
    "effects (DataFrame, 2 × 3) term beta n dose age 0.666667 12 low",
    "trace (Series, length 25) values 0 2 4",
    "records (list, 2 × 2) fold score 0 0.5 1 0.75",
    "fit.weights (5 values",
    "tags set, length 1: {'only'} words list, length 2: ['a', 'b'] gaps list, length 3: [1, None, 0.5]",
    "one list, length 1: [7] raw bytes, length 3: 61 62 63 complex ndarray of complex128, 2 × 3",
    "masked MaskedArray of float64, length 4 model Model",
  ])
    expect(view.results).toContain(text);
  expect(await typesRead(view.lines)).toBe(
    "set list list list bytes ndarray MaskedArray Model set Model",
  );
  expect(view.log.trim()).toBe(`100%|${"#".repeat(20)}|`);

  const wholePage = await open("whole");
  const expected = [
    /^result_1 \(6 values.* result_0 Model$/,
    /^result_0 \(DataFrame, 2 × 1\) a 1 2$/,
    /result_0 set, length 1: \{3\}$/,
    /result_0 bytes, length 3: 00 01 ff$/,
    /^result_0 \(3 values/,
    /left array of complex128, length 3 right array of text, length 2: \['a', 'b'\]$/,
    /result_0 bytes, length 2: 00 01$/,
    /result_0 1 result_1 2.5$/,
    /It returned nothing/,
  ];
  const lines: string[] = [];
  for (const [call, pattern] of expected.entries()) {
    const one = await viewOfCall(wholePage, call);
    expect.soft(one.results).toMatch(pattern);
    lines.push(...one.lines);
  }
  expect(await typesRead(lines)).toBe("Model set bytes ndarray list bytearray");
  expect(browser.complaints).toEqual([]);
});
