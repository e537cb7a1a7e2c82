// Failures that wrap different errors in the same one, in the terminal and in the report in a real browser.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { firstInCi } from "../soak-mode.js";

const python = `def fit(n):
    try:
        raise [KeyError("age"), OSError(f"disk {n} is gone"), ValueError("singular")][n % 3]
    except ValueError:
        raise RuntimeError("no fit")
    except Exception as error:
        raise RuntimeError("no fit") from error
`;

const javascript = `export function fit({ n }) {
  const cause = [new TypeError("age"), new Error("disk " + n + " is gone"), "singular"][n % 3];
  throw new Error("no fit", { cause });
}`;

it.for(
  firstInCi(1, [
    ["fit.py", python],
    ["fit.mjs", javascript],
  ] as const),
)("groups the failures of %s by their causes", async ([file, source], context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, file), source);
  const acme = new AcmeCommand(cwd, {});
  const { stderr } = await acme.run(...`map ./${file}#fit -i n=0:6 -o out --local -w 1`.split(" "));
  expect(stderr.match(/2 times: calls \d, \d/g), stderr).toHaveLength(3);
  const summary = await acme.run("results", "out");
  expect(summary.stderr.match(/no fit \(and 1 more call\)\n +caused by/g)).toHaveLength(3);

  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  expect(await textOf(page, ".causes")).toMatch(
    /2 × \w+: no fit caused by \w+: '?age.* 2 × .* disk 1 is gone.* 2 × .*singular/,
  );
  await page.getByLabel("Search calls").fill("singular");
  await expect
    .poll(() => page.locator(".calls tbody td:first-child").allInnerTexts())
    .toEqual(["2", "5"]);
  await page.locator(".calls tbody tr").first().click();
  expect(await textOf(page, "dialog")).toContain("singular");
  expect(browser.complaints).toEqual([]);
});
