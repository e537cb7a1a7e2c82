// One run in a real browser, whose report could mislead in many ways: by its filter, its curves, its ticks, its
// ranking and its list of failures.
import { writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { TestBrowser, textOf, unreadableLabels } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { temporaryFolder } from "./fixtures/map-site.js";

const source = `import math, warnings

eye = [[int(x == y) for x in range(200)] for y in range(200)]

def train(depth, learning_rate, optimizer, seed):
    if (depth, learning_rate) == (8, 0.1) and (optimizer == "sgd" or seed == 0):
        raise FloatingPointError(f"{optimizer} overflowed")
    if depth == 2 and seed == 0:
        warnings.warn("shallow")
    loss = 1 / depth + learning_rate + (optimizer == "sgd") / 50 + seed / 1000
    if (depth, learning_rate, optimizer) == (4, 0.1, "sgd"):
        loss = math.inf if seed else 0.01
    steps = range(30)
    return {
        "loss": loss,
        "score": depth / 10 - learning_rate - (optimizer == "sgd") / 50,
        "size": 148_500_000 + depth * 1000 + seed,
        "lr": [0.1 * 0.9**step for step in steps],
        "epoch": [step + 1 for step in steps],
        "losses": [depth / (step + 1) for step in steps],
        **({"eye": eye} if (depth, seed) == (2, 0) else {}),
        "ramp": [[0, 10], [30, 50]],
    }
`;

const grid = ["depth=2,4,8", "learning_rate=0.001,0.01,0.1", "optimizer=adam,sgd", "seed=0:3"];

const filter = (page: Page, text: string) => page.getByLabel("Search calls").fill(text);
const button = (page: Page, name: string) => page.getByRole("button", { name }).first();

async function checkFilter(page: Page): Promise<void> {
  for (const [text, answer] of [
    ["depth = 2 and 8", "type depth = 2, 8"],
    ["depth = 2, 8", "36 of 54 calls"],
    ["depth = 2 & 8", "type depth = 2, 8"],
    ["depth = 2, 4 and 8", "type depth = 2, 4, 8"],
    ["depth != 2 and 8", "type depth != 2, 8"],
    ["depth != 2, 8", "18 of 54 calls"],
    ["learning_rate = 0.001 and 0.01", "type learning_rate = 0.001, 0.01"],
    ["optimizer != adam and sgd", "type optimizer != adam, sgd"],
    ["score > 0, 7", "0, 7 is ambiguous"],
    ["0.01", "as in learning_rate = 0.01"],
    ["0,7 < score", "0,7 is ambiguous"],
    ["depth = 2 and depth = 8", "type depth = 2, 8"],
    ["Depth 2", "such as depth = 2"],
    ["learning rate 0.01", "such as learning_rate = 0.001"],
    ["optimizer = adam and sgd", "type optimizer = adam, sgd"],
    ["without adam", "an exception as x != 1"],
    ["adam, sgd", "type optimizer = adam, sgd"],
    ["warnings", "such as warnings != null"],
    ["adam depth > 2", "18 of 54 calls"],
  ] as const) {
    await filter(page, text);
    await expect.poll(() => textOf(page, ".filter output"), { message: text }).toContain(answer);
  }
  await button(page, "Filter by warnings != null").click();
  await expect.poll(() => textOf(page, ".filter output")).toBe("6 of 54 calls");
  expect(await textOf(page, ".summary")).not.toContain("acme log");
}

async function checkFailures(page: Page): Promise<void> {
  expect(await textOf(page, ".causes")).toContain("No failed call passes the filter.");
  await filter(page, "optimizer = sgd");
  await expect
    .poll(() => textOf(page, ".causes"))
    .toMatch(/3 of 4 calls, by the filter 3 of 4 × FloatingPointError: sgd overflowed/);
  expect(await textOf(page, ".causes")).not.toContain("adam");
  await filter(page, "");
  await button(page, "and 1 more").click();
  await expect
    .poll(() => page.locator(".causes li button").allInnerTexts())
    .toEqual(["call 48", "call 51", "call 52", "call 53"]);
}

async function checkArrays(page: Page): Promise<void> {
  const chart = page.locator('svg[aria-label="losses of each call"]');
  const slope = async () => {
    const path = await chart.locator('[aria-label="line"] path').first().getAttribute("d");
    const [x0, y0, x1, y1] = (path ?? "").slice(1).split(/[L,]/).map(Number);
    // The y of a picture grows downwards.
    return Math.sign((y0! - y1!) / (x1! - x0!));
  };
  const drawn = async () => [
    await chart.locator('[aria-label="x-axis label"]').textContent(),
    await slope(),
  ];
  expect(await drawn()).toEqual(["index", -1]);
  expect(await page.locator('.arrays svg[aria-label$="of each call"]').count()).toBe(3);
  for (const [label, expected] of [
    ["lr", ["lr", 1]],
    ["epoch", ["epoch", -1]],
    ["the index", ["index", -1]],
  ] as const) {
    await page.getByLabel("Axis of losses").selectOption({ label });
    await expect.poll(drawn).toEqual(expected);
  }
  expect(await textOf(page, ".arrays")).toMatch(
    /eye \(200 × 200 values, shown as means of blocks of up to 4 × 4.*mean of a block/,
  );
  const legend = page.locator('.arrays h3:has-text("ramp") + .tools text');
  expect(await legend.allTextContents()).toEqual(["0", "10", "20", "30", "40", "50"]);
}

async function checkRanking(page: Page): Promise<void> {
  const rows = async () =>
    (await page.locator(".ranking tbody tr").allInnerTexts()).map((text) =>
      text.replace(/\s+/g, " ").trim(),
    );
  const best = "depth = 8, learning_rate = 0.001, optimizer = adam";
  const diverged = "depth = 4, learning_rate = 0.1, optimizer = sgd";
  expect(await textOf(page, ".extremes")).toContain(
    `Lowest mean loss: 0.127 ± 0.0025 with ${best} (3 calls) ` +
      `Not counted: 0.01 with ${diverged}, since 2 of 3 calls gave infinity.`,
  );
  await button(page, "Show more (5 left)").click();
  await expect.poll(rows).toHaveLength(19);
  const all = await rows();
  expect(all[0]).toBe(`1 ${best} 0.127 ± 0.0025`);
  expect(all.slice(0, 15).map((row) => Number.parseInt(row, 10))).toEqual(
    Array.from({ length: 15 }, (_, at) => at + 1),
  );
  expect(all.slice(15)).toEqual([
    "Not ranked: 3 settings without a value for some calls",
    `${diverged} 0.01 * 2 of 3 calls gave infinity`,
    expect.stringMatching(/^depth = 8, .* = adam 0.22.* 1 of 3 calls failed$/),
    "depth = 8, learning_rate = 0.1, optimizer = sgd no value * 3 of 3 calls failed",
  ]);
  expect(await page.locator(".plots").evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0);

  const first = async () => (await rows())[0];
  await page.getByLabel("Plot", { exact: true }).selectOption({ label: "score" });
  await expect.poll(first).toBe(`1 ${best} 0.799 ± 0`);
  await page.getByLabel("Plot", { exact: true }).selectOption({ label: "size" });
  await expect.poll(first).toMatch(/^depth = 2, .* 148502001 ± 2.5$/);
  await page.getByLabel("Best").selectOption("highest");
  await expect.poll(first).toMatch(/^1 depth = 8, /);
}

async function checkTicks(page: Page): Promise<void> {
  await button(page, "Show single calls").click();
  const labels = page.locator('svg[aria-label="size against depth"] text');
  await expect.poll(() => labels.allTextContents()).toContain("148504000");
  expect(await unreadableLabels(page)).toEqual([]);
  for (const [label, second] of [
    ["peak_bytes", "nothing"],
    ["depth", "learning_rate"],
  ] as const) {
    await page.getByLabel("against", { exact: true }).selectOption({ label });
    await page.getByLabel("and", { exact: true }).selectOption({ label: second });
    await page.locator(`svg[aria-label^="size against ${label}"]`).waitFor();
    expect(await unreadableLabels(page)).toEqual([]);
  }
  await expect.poll(() => textOf(page, ".plots figure")).toContain("mean size");
}

it("means are drawn for an input named like a colour, and beside a diverged seed", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = temporaryFolder();
  const fit = `export const fit = ({ size, weight, seed }) => ({
  loss: size === 4 && weight === "red" && seed === 0 ? 1e30 : size + seed / 10,
  time: 1700000000 + size + seed,
});`;
  writeFileSync(`${cwd}/fit.mjs`, fit);
  const acme = new AcmeCommand(cwd, {});
  const inputs = "-i size=1:5 -i weight=None,red -i seed=0:3 --grid -o out --local -w 1";
  await acme.run("map", "fit.mjs#fit", ...inputs.split(" "));
  const page = await browser.open(
    pathToFileURL((await acme.run("results", "out", "--report")).stdout).href,
  );
  const chart = page.locator('svg[aria-label="mean loss of each setting"]');
  await chart.waitFor();
  const lines = await chart.locator('[aria-label="line"] path').all();
  const strokes = await Promise.all(lines.map((line) => line.getAttribute("stroke")));
  expect(strokes).toEqual([expect.stringMatching(/^#/), expect.stringMatching(/^#/)]);
  expect(await chart.locator('[aria-label="y-axis tick label"]').textContent()).not.toMatch(
    /^[-−]/,
  );
  await page.getByLabel("Plot", { exact: true }).selectOption({ label: "time" });
  await expect.poll(() => textOf(page, ".extremes")).toContain("1700000002 ± 2.5");
});

it("a report does not mislead, also in a narrow window", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = temporaryFolder();
  writeFileSync(`${cwd}/train.py`, source);
  const acme = new AcmeCommand(cwd, {});
  const how = "--grid -o out --local -w 2 --on-error continue".split(" ");
  await acme.run("map", "train.py#train", ...grid.flatMap((input) => ["-i", input]), ...how);
  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  await page.setViewportSize({ width: 400, height: 900 });
  await checkFilter(page);
  await checkFailures(page);
  await checkArrays(page);
  await checkRanking(page);
  await checkTicks(page);
  expect(browser.complaints).toEqual([]);
});
