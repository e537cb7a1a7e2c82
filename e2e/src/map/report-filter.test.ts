// The table of a Python map as the report, the command, pandas and R show it: filters, warnings and booleans.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";

const source = `import os, warnings
def fit(model, x):
    if x > 12:
        warnings.warn("slow", RuntimeWarning)
    if x > 14 and model == "+":
        warnings.warn("odd")
    if 8 <= x <= 12 and model == "random forest":
        raise ValueError("diverged")
    return {"converged": x > 2, "loss": x / 3, "curve": [x, 1], "own": int(os.environ["ACME_SEED"]), "note": "=1+1"}
`;

it("filters exactly or says that it cannot, and keeps the field and the focus in place", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, "fit.py"), source);
  const acme = new AcmeCommand(cwd, {});
  const inputs = ["-i", "model=random forest,+", "-i", "x=2,8,10,11,12,14,16"];
  const how = "--grid -o out --local -w 2 --on-error continue".split(" ");
  await acme.run("map", "fit.py#fit", ...inputs, ...how).catch(() => {});

  const table = await acme.run("results", "out", "--table");
  expect(table.stderr).toMatch(/in the column note, .*apostrophe; --table jsonl keeps it exact/);
  expect(table.stdout.split("\n").at(-1)).toMatch(
    /^13,\+,16,TRUE,[\d.]+,(\d+),'=1\+1,done,.*,13,\1,\d+,"RuntimeWarning, UserWarning"$/,
  );

  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  const field = page.getByLabel("Search calls");
  const calls = async () =>
    (await page.locator(".calls tbody td:first-child").allInnerTexts()).join();
  const download = page.getByRole("button", { name: "Download CSV" });
  const [, printed = ""] = /In common: (.*?)\. /.exec(await textOf(page, ".causes")) ?? [];
  for (const [text, expected] of [
    ["model != random forest", "7,8,9,10,11,12,13"],
    [printed, "1,2,3,4"],
    ["warnings = RuntimeWarning", "5,6,12,13"],
    ["x=2,8 converged != True", "0,1,7"],
  ] as const) {
    await field.fill(text);
    await expect.poll(calls, { message: text }).toBe(expected);
  }
  const [saved] = await Promise.all([page.waitForEvent("download"), download.click()]);
  expect(readFileSync(await saved.path(), "utf8").split("\n")[3]).toMatch(/^7,\+,2,FALSE,/);
  await field.fill("model != random forrest");
  await page.getByText("The filter was not understood: model is never random").waitFor();
  expect([await calls(), await download.isDisabled()]).toEqual(["", true]);

  await field.fill("");
  await page.locator(".calls").scrollIntoViewIfNeeded();
  const tops = async () => [(await field.boundingBox())?.y, (await download.boundingBox())?.y];
  await page.locator(".plots svg").first().waitFor();
  const before = await tops();
  for (const key of "loss = 4") {
    await page.keyboard.type(key);
    await page.evaluate("new Promise(requestAnimationFrame)");
    expect(await tops()).toEqual(before);
  }
  await expect.poll(calls).toBe("11");

  await page.locator(".calls tbody td").nth(2).click();
  await page.getByTitle("Close (Escape)").press("Enter");
  await expect
    .poll(() => page.locator(".calls tbody button:focus").allInnerTexts())
    .toEqual(["11"]);
  expect(browser.complaints).toEqual([]);
});
