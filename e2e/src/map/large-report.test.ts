// The report of 100,000 calls: how long it takes to write and to open, and how large it is.
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";

const sweep = `
export function number({ a, b, c }) {
  if (a === 99 && b === 7) throw new RangeError("diverged");
  return Math.hypot(a - 40, b - 30, c - 2) / 7;
}
export const object = (inputs) => ({ loss: number(inputs), error: Math.random(), curve: [1, 2, inputs.a] });
`;

it.for([
  ["object", "packed"],
  ["number", "files"],
])("reports 100,000 results (%s, %s)", { timeout: 900_000 }, async ([name, output], context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }), 300_000);
  writeFileSync(join(cwd, "sweep.mjs"), sweep);
  const acme = new AcmeCommand(cwd, {});
  const inputs = ["--grid", "-i", "a=0:100", "-i", "b=0:100", "-i", "c=0:10"];
  await acme.run(
    "map",
    `./sweep.mjs#${name}`,
    ...inputs,
    "--output",
    output!,
    "-o",
    "out",
    "--local",
  );
  const { stdout: file, durationMs } = await acme.run("results", "out", "--report");
  const startMs = performance.now();
  const page = await browser.open(pathToFileURL(file).href);
  await page.locator(".usage svg").last().waitFor();
  const [openMs, bytes] = [performance.now() - startMs, statSync(file).size];
  console.log(
    `${name}, ${output}: written in ${Math.round(durationMs)} ms, ${bytes} bytes, opened in ${Math.round(openMs)} ms`,
  );
  expect(await textOf(page, ".extremes")).toMatch(
    /^Lowest \w+: 0 in call 40302 \(a = 40, b = 30, c = 2\)/,
  );
  expect(await textOf(page, ".causes")).toContain("In common: a = 99, b = 7. Every such call");
  expect(bytes).toBeLessThan(20e6);
  // Times depend on the machine and its page cache. These bounds catch work that grows faster than the calls.
  expect(durationMs).toBeLessThan(120_000);
  expect(openMs).toBeLessThan(10_000);
});
