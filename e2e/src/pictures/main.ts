// `pnpm docs:pictures`: makes the pictures in docs/images from the real product: the demo's figure, the
// tutorial's plot, and the dashboard. The chart of the benchmarks is made by `pnpm bench`. Needs Chromium.
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { AcmeCommand } from "../harness/acme-command.js";
import { repository } from "../harness/circumstances.js";
import { installShared } from "../harness/python-environments.js";

const images = join(repository, "docs/images");
const cwd = mkdtempSync(join(repository, "e2e/dist/pictures-"));
const commands = join(repository, "e2e/node_modules/.bin");
const PATH = `${dirname(installShared("python").python)}:${commands}:${process.env.PATH}`;
const env = { PATH, ACME_HOME: join(cwd, "home") };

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
  const executablePath = (await execa("sh", ["-c", "command -v chromium"])).stdout;
  const browser = await chromium.launch({ executablePath, args: ["--no-sandbox"] });
  try {
    let run = await acme.describe("many");
    for (; run.done < 30 && run.detached?.state === "running"; await sleep(1_000)) {
      run = await acme.describe("many");
    }
    const page = await browser.newPage({ viewport: { width: 1200, height: 604 } });
    await page.goto(run.detached?.dashboard?.link ?? "");
    await page.locator(".plot canvas").first().waitFor();
    await sleep(2_000);
    await page.screenshot({ path: join(images, "dashboard.png") });
  } finally {
    await browser.close();
    await acme.run("cancel", "many");
  }
}

try {
  await demoFigure();
  await tutorialPlot();
  await dashboard();
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
