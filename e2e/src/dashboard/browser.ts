// A real browser for tests of the dashboard: opens a link as people do, reads what they see, and keeps what
// the browser complains of.
import { type Browser, chromium, type Page } from "playwright-core";
import { toolPath } from "../harness/debian-tool.js";
import type { SkippableContext } from "../skip-with-reason.js";

export class TestBrowser implements AsyncDisposable {
  /** Errors and warnings of pages, such as what the content security policy refuses. */
  readonly complaints: string[] = [];
  readonly #browser: Browser;

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  /** The test ends as skipped where no browser can be installed. */
  static async start(context: SkippableContext): Promise<TestBrowser> {
    const executablePath = await toolPath(context, "chromium", "chromium");
    return new TestBrowser(await chromium.launch({ executablePath, args: ["--no-sandbox"] }));
  }

  async open(link: string): Promise<Page> {
    const page = await this.#browser.newPage({ viewport: { width: 1360, height: 1000 } });
    page.on("console", (message) => {
      if (/error|warning/.test(message.type())) this.complaints.push(message.text());
    });
    page.on("pageerror", (error) => this.complaints.push(String(error.stack)));
    await page.goto(link);
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}

/** What people see, without line breaks. */
export async function textOf(page: Page, selector = "body"): Promise<string> {
  const element = page.locator(selector).first();
  // An element that is not yet shown, such as a dialog before it opens, has no spaces between its cells.
  await element.waitFor({ state: "visible" });
  const text = await element.innerText();
  return text.replace(/\s+/g, " ");
}

/** The tick labels of charts and legends that stick out of their picture, or lie on another label. */
export const unreadableLabels = (page: Page): Promise<string[]> =>
  page.evaluate(`[...document.querySelectorAll("svg")].flatMap((svg) => {
    const frame = svg.getBoundingClientRect();
    const labels = [...svg.querySelectorAll('[aria-label$="tick label"] text, .tick text')]
      .map((label) => ({ label, box: label.getBoundingClientRect() }))
      .filter(({ box }) => box.width > 0);
    const overlap = (a, b) => a.left < b.right && b.left < a.right && Math.abs(a.top - b.top) < 4;
    const isTurned = (label) => label.getAttribute("transform")?.includes("rotate");
    return labels
      .filter(({ label, box }) => box.left < frame.left - 1 || box.right > frame.right + 1 ||
        (!isTurned(label) && labels.some((other) => other.label !== label && overlap(box, other.box))))
      .map(({ label }) => label.textContent);
  })`);
