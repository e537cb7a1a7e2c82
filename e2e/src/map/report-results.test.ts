// Reports of JavaScript and of programs in a real browser: nothing that a call returned is left out in silence,
// downloads equal `--table`, and a log shows what a terminal would.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { temporaryFolder } from "./fixtures/map-site.js";
import { downloadOf, framePanel, viewOfCall } from "./fixtures/report-reader.js";

const source = `export function study(x) {
  if (x === 3) throw new Error("no data");
  if (x === 4) return Buffer.from("abc");
  if (x === 5) return [Float64Array.of(1, 2), { tags: new Set(["b"]) }];
  return {
    score: x === 1 ? -Infinity : x,
    rows: [{ x: "=1+1", value: x / 2 }, { value: -Infinity }],
    large: Array.from({ length: x === 2 ? 7000 : 1 }, (_, at) => ({ at, text: "long ".repeat(200) })),
    ...Object.fromEntries(Array.from({ length: 10 }, (_, k) => ["a" + k, [k, x, 1]])),
    tags: new Set(["a"]),
    nested: { "by name": new Map([[1, 2]]) },
    gaps: [1, null, 0.5],
    raw: Buffer.from("abc"),
    point: new (class Point { x = 1 })(),
  };
}`;

const script = `echo started >&2
for i in $(seq 1000); do printf '\\r\\033[32mstep %s of 1000\\033[0m' $i >&2; done
echo '{"hits": [{"gene": "a", "p": 0.5}], "words": ["u", "v"]}'`;

it("shows every result, as tables where it can", { timeout: 120_000 }, async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "study.mjs"), source);
  writeFileSync(join(cwd, "scan.sh"), script);
  const acme = new AcmeCommand(cwd, {});
  const run = async (line: string) => (await acme.run(...line.split(" "))).stdout;
  const open = async (folder: string) =>
    browser.open(pathToFileURL(await run(`results ${folder} --report`)).href);
  await run("map ./study.mjs#study -i 0:6 -o out --local -w 1 --on-error continue");
  const page = await open("out");

  expect(await textOf(page, ".summary")).toMatch(
    /No table or picture shows .*a8, a9, tags, nested.by name/,
  );
  const table = await downloadOf(page, ".calls");
  expect(table).toContain("\n1,1,-Inf,done,");
  expect(table).toBe(`${await run("results out --table")}\n`);
  const rows = await downloadOf(page, framePanel("rows"));
  expect(rows).toMatch(/^call,input_x,x,value,position\n0,0,'=1\+1,0,0\n0,0,,-Inf,0\n1,1,/);
  expect(rows).toBe(`${await run("results out --table --frame rows")}\n`);
  expect(await textOf(page, framePanel("rows"))).toContain(
    "1 call failed or did not finish, 2 calls returned no such table",
  );
  expect(await textOf(page, framePanel("large"))).toMatch(
    /not whole.* of 1 call\. .* --table --frame=large/,
  );
  expect(await page.locator(framePanel("large")).getByText("Download CSV").isDisabled()).toBe(true);
  await page.getByLabel("Search calls").fill("value < 1");
  await expect.poll(() => textOf(page, ".filter output")).toContain("chooses whole calls");
  await page.getByLabel("Search calls").fill("x = 1");
  await expect.poll(() => textOf(page, framePanel("rows"))).toContain("1–2 of 2 rows");
  expect(await downloadOf(page, framePanel("rows"))).toBe(
    "call,input_x,x,value,position\n1,1,'=1+1,0.5,1\n1,1,,-Inf,1\n",
  );

  const view = await viewOfCall(page, 2);
  for (const text of [
    "rows (list, 2 × 2) x value =1+1 1 -Infinity",
    "large (list, 7,000 × 2)",
    "room only for its start",
    "a7 (3 values",
    "a8 list, length 3: [ 8, 2, 1 ] a9 list",
    "tags Set, length 1",
    "gaps list, length 3: [ 1, null, 0.5 ] raw bytes, length 3: 61 62 63 point ",
  ])
    expect(view.results).toContain(text);
  const [bytes, outputs] = [await viewOfCall(page, 4), await viewOfCall(page, 5)];
  expect(bytes.results).toMatch(/result_0 bytes, length 3: 61 62 63$/);
  expect(outputs.results).toMatch(/^result_0 \(2 values.* result_1.tags Set/);
  const lines = [view, bytes, outputs].flatMap((one) => one.lines);
  const program = lines.map((line) => `console.log(${line}.constructor.name);`).join("\n");
  const read = await execa(process.execPath, ["--input-type=module", "-e", program], {
    cwd: join(repositoryRoot, "packages/acme"),
  });
  expect(read.stdout.replaceAll("\n", " ")).toBe(
    "Array Array Array Set Map Array Buffer Point Uint8Array Set",
  );

  await acme.run(
    ..."map -i x=1,2 -o scan --local -w 1 --reads json --command".split(" "),
    "sh scan.sh {x}",
  );
  const ofProgram = await viewOfCall(await open("scan"), 1);
  expect(ofProgram.results).toMatch(/^hits \(list, 1 × 2\) gene p a 0.5 .* words list, length 2/);
  expect(ofProgram.lines).toEqual([
    expect.stringMatching(/open_run\('.*scan'\).results\[1\]\["words"\]$/),
  ]);
  expect(ofProgram.log).toMatch(/^started\nstep 1000 of 1000/);
  expect(browser.complaints).toEqual([]);
});
