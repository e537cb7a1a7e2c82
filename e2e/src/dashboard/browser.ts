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
