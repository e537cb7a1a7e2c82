// The dashboard of a local map in a real browser. The scheduler has only the next few of a map's calls.
import { writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { temporaryFolder } from "../map/fixtures/map-site.js";
import { TestBrowser, textOf } from "./browser.js";

it("the time left includes the calls that are not yet submitted", async (context) => {
  await using browser = await TestBrowser.start(context);
  const acme = new AcmeCommand(temporaryFolder(), {});
  const source = "export default (x) => new Promise((resolve) => setTimeout(resolve, 1000, x));";
  writeFileSync(`${acme.cwd}/nap.mjs`, source);
  await acme.run(..."map ./nap.mjs -i 0:660 -o out --local -w 2 --detach".split(" "));
  onTestFinished(async () => void (await acme.run("cancel", "out")));
  const link = async () => (await acme.describe("out")).detached?.dashboard?.link;
  await expect.poll(link).toBeDefined();
  const page = await browser.open((await link()) as string);
  await expect.poll(() => textOf(page, ".headline")).toMatch(/time left [56] min/);
  expect(await textOf(page, ".workers"), "workers of one machine").not.toContain(" on ");
  expect(browser.complaints).toEqual([]);
});
