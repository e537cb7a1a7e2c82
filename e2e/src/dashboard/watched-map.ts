// A map of the command line whose later calls wait until a test lets them go on, so that the test can open
// its dashboard first.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { expect } from "vitest";
import { command, type Running, startMs, TestFolder } from "../cluster-processes/processes.js";

const source = (gate: string) => `import { existsSync } from "node:fs";
export async function fit(x) {
  while (x >= 2 && !existsSync(${JSON.stringify(gate)})) await new Promise((resolve) => setTimeout(resolve, 20));
  if (x === 4) throw new RangeError("diverged");
  return x;
}`;

/** Six calls: two end at once, and one of the others fails. */
export class WatchedMap implements AsyncDisposable {
  readonly folder = new TestFolder();
  readonly running: Running;

  constructor(...flags: string[]) {
    writeFileSync(this.folder.file("fit.mjs"), source(this.folder.file("go")));
    this.running = this.acme("map", "fit.mjs#fit", "-i", "0:6", "-o", "out", ...flags);
  }

  acme(...words: string[]): Running {
    return command("acme", words, [], { cwd: this.folder.path });
  }

  /** Of an attached map, once the first two calls are done. */
  async link(): Promise<string> {
    const address = () => / status (tls:\S+)/.exec(this.#log())?.[1];
    await expect.poll(address, { timeout: startMs }).toBeDefined();
    const { stdout } = await this.acme("status", address() as string);
    await this.begun();
    return String(stdout);
  }

  #log(): string {
    const name = readdirSync(this.folder.file("out")).find((one) => one.endsWith(".log"));
    return readFileSync(this.folder.file(`out/${name}`), "utf8");
  }

  async begun(): Promise<void> {
    const files = () => readdirSync(this.folder.file("out/fit_payload"));
    await expect.poll(files, { timeout: startMs }).toEqual(["fit_0.h5", "fit_1.h5"]);
  }

  goOn(): void {
    writeFileSync(this.folder.file("go"), "");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.goOn();
    await this.running;
    this.folder[Symbol.dispose]();
  }
}
