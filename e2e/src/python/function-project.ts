// A folder with Python files, and maps of their functions, for tests that need no more than that.
// Which cluster and interpreter are used is for the tests to say.
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type ComputeMapOptions, ParallelMap, python } from "@acme/client";
import { execa } from "execa";
import { testedPython } from "./tested-python.js";

export const program = fileURLToPath(
  new URL("../../../packages/acme/bin/acme.js", import.meta.url),
);

export class FunctionProject implements Disposable {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-function-")));

  constructor(files: Readonly<Record<string, string>>) {
    for (const [name, text] of Object.entries(files)) this.write(name, text);
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), text);
  }

  read(name: string): string {
    return readFileSync(this.path(name), "utf8");
  }

  /** The values of `f` in a file, by default in memory. */
  values(file: string, inputs: readonly unknown[], options: ComputeMapOptions): Promise<unknown> {
    const map = new ParallelMap(python(`${this.path(file)}:f`), [...inputs]);
    return map.compute({ python: testedPython(), progress: false, output: "memory", ...options });
  }

  /** Runs `acme map` or `acme resume` with one local worker. */
  acme(words: readonly string[], env: Readonly<Record<string, string>> = {}) {
    const all = [program, ...words, "--local", "-w", "1", "--python", testedPython()];
    return execa(process.execPath, all, { cwd: this.folder, env, reject: false });
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
