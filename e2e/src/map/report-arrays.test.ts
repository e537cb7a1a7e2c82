// The report of a run in a real browser: images look like their arrays, and what has no preview says so.
import { writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { temporaryFolder } from "./fixtures/map-site.js";

const source = `const array = (Type, shape, valueAt) =>
  ({ shape, data: Type.from({ length: shape.reduce((a, b) => a * b) }, (_, at) => valueAt(at)) });
export const draw = (x) => ({
  // Red above, blue below.
  photo: array(Uint8Array, [8, 16, 3], (at) => (at % 3 === (at < 192 ? 0 : 2) ? 255 : 0)),
  spot: array(Float64Array, [21, 21], (at) =>
    Math.exp(-((at % 21 - 10) ** 2 + (Math.floor(at / 21) - 10) ** 2) / 4)),
  tall: array(Float64Array, [120, 2], (at) => at),
});`;

const [darkest, brightest] = [
  [68, 1, 84, 255],
  [253, 231, 37, 255],
];

it("draws images in their colours and proportions, on a linear scale", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = temporaryFolder();
  writeFileSync(`${cwd}/draw.mjs`, source);
  const acme = new AcmeCommand(cwd, {});
  await acme.run(
    ..."map ./draw.mjs#draw -i 0:201 -o out --local -w 1 --walltime 2:00:00".split(" "),
  );
  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  const pixel = (group: number, x: number, y: number) =>
    page.evaluate(`(() => {
      const copy = new OffscreenCanvas(64, 64).getContext("2d");
      copy.drawImage(document.querySelectorAll(".images")[${group}].querySelector("canvas"), 0, 0);
      return [...copy.getImageData(${x}, ${y}, 1, 1).data];
    })()`);
  const aspect = async (group: number) => {
    const box = await page.locator(".images").nth(group).locator("canvas").first().boundingBox();
    return box!.width / box!.height;
  };
  await expect.poll(() => pixel(0, 0, 0)).toEqual([255, 0, 0, 255]);
  expect(await pixel(0, 15, 7)).toEqual([0, 0, 255, 255]);
  expect(await aspect(0)).toBeCloseTo(2, 1);
  expect(await aspect(2)).toBeCloseTo(1 / 12, 2);
  await expect.poll(() => pixel(1, 10, 10)).toEqual(brightest);
  expect(await pixel(1, 11, 10)).not.toEqual(brightest);
  expect(await pixel(1, 16, 10)).toEqual(darkest);
  await page.getByLabel("Colour scale").first().selectOption("logarithmic");
  await expect.poll(() => pixel(1, 16, 10)).not.toEqual(darkest);

  await page.locator(".usage svg").first().waitFor();
  expect(await page.locator(".usage.seconds").textContent()).not.toContain("walltime");

  const unreadCall = await page.evaluate(`(() => {
    const { returned } = JSON.parse(document.querySelector("script").textContent);
    return [...Array(201).keys()].findLast((call) => !(call in returned));
  })()`);
  await page.getByLabel("Search calls").fill(`call = ${unreadCall}`);
  await expect.poll(() => textOf(page, ".arrays")).toContain("no room for the arrays of 1 call.");
  await page.locator(".calls tbody tr").click();
  expect(await textOf(page, "dialog")).toContain(
    "no room for the rest of this call's result. Calls of this run returned photo, spot, tall.",
  );
  expect(browser.complaints).toEqual([]);
});
