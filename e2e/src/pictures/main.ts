// `pnpm docs:pictures`: makes the pictures in docs/images from the real product: the demo's figure, the
// tutorial's plot, a report, and the dashboard. The chart of the benchmarks is made by `pnpm bench`. Needs Chromium.
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { type Browser, chromium } from "playwright-core";
import { AcmeCommand } from "../harness/acme-command.js";
import { repository } from "../harness/circumstances.js";
import { installShared } from "../harness/python-environments.js";

const images = join(repository, "docs/images");
const cwd = mkdtempSync(join(repository, "e2e/dist/pictures-"));
const commands = join(repository, "e2e/node_modules/.bin");
const PATH = `${dirname(installShared("python").python)}:${commands}:${process.env.PATH}`;
const env = { PATH, ACME_HOME: join(cwd, "home") };

async function startBrowser(): Promise<Browser> {
  const executablePath = (await execa("sh", ["-c", "command -v chromium"])).stdout;
  return chromium.launch({ executablePath, args: ["--no-sandbox"] });
}

async function demoFigure(): Promise<void> {
  const demo = join(repository, "scripts/demo.mjs");
  await execa(process.execPath, [demo, "--output", "demo", "--resamples", "10"], { cwd, env });
  copyFileSync(join(cwd, "demo/connectome.svg"), join(images, "connectome.svg"));
}

/** Follows the tutorial up to its plot. */
async function tutorialPlot(): Promise<void> {
  const page = readFileSync(join(repository, "docs/tutorial.md"), "utf8");
  for (const [, language, code = ""] of page.matchAll(/^```(sh|python)\n([\s\S]*?)^```$/gm)) {
    await execa(language === "sh" ? "sh" : "python3", ["-c", code], { cwd, env });
    if (language === "python") break;
  }
  copyFileSync(join(cwd, "rates.png"), join(images, "tutorial.png"));
}

/** Of the tutorial's analysis before its fix, so that a call fails, with many more subjects. */
async function dashboard(): Promise<void> {
  const acme = new AcmeCommand(cwd, env);
  await execa("python3", ["make_data.py", "99"], { cwd, env });
  const analysis = join(cwd, "analysis.py");
  writeFileSync(analysis, readFileSync(analysis, "utf8").replace(' if ms != "n/a"', ""));
  const inputs = ["--input", "participants.csv", "--share", "resamples=4000"];
  await acme.run("map", "analysis.py#fit", ...inputs, "-o", "many", "--local", "--detach");
  const browser = await startBrowser();
  try {
    let run = await acme.describe("many");
    for (; run.done < 30 && run.detached?.state === "running"; await sleep(1_000)) {
      run = await acme.describe("many");
    }
    const page = await browser.newPage({ viewport: { width: 1200, height: 576 } });
    await page.goto(run.detached?.dashboard?.link ?? "");
    await page.locator(".plot canvas").first().waitFor();
    await sleep(2_000);
    await page.screenshot({ path: join(images, "dashboard.png") });
  } finally {
    await browser.close();
    await acme.run("cancel", "many");
  }
}

const sweep = `import math, random

def train(lr, depth, seed):
    if lr * depth > 0.7:
        raise FloatingPointError(f"the loss diverged at step {round(100 / lr)}")
    noise = random.Random(f"{lr} {depth} {seed}").gauss(0, 0.05)
    return {"loss": 0.2 + noise + (math.log10(lr) + 2) ** 2 / 2 + abs(depth - 6) / 8}
`;

async function report(): Promise<void> {
  const acme = new AcmeCommand(cwd, env);
  writeFileSync(join(cwd, "sweep.py"), sweep);
  const inputs = ["--grid", "-i", "lr=0.001,0.003,0.01,0.03,0.1,0.3", "-i", "depth=2:12:2"];
  await acme.run("map", "sweep.py#train", ...inputs, "-i", "seed=0:5", "-o", "sweep", "--local");
  const { stdout: file } = await acme.run("results", "sweep", "--report");
  // The picture is not to show where it was made.
  writeFileSync(file, readFileSync(file, "utf8").replaceAll(cwd, "/data/ada"));
  const browser = await startBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 820, height: 944 } });
    await page.goto(pathToFileURL(file).href);
    await page.locator(".usage svg").last().waitFor();
    await page.screenshot({ path: join(images, "report.png") });
  } finally {
    await browser.close();
  }
}

try {
  await report();
  await demoFigure();
  await tutorialPlot();
  await dashboard();
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
