// Under updates of its data and its code, a packed run stops growing, and can still undo them without a call.
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";

const source = (offset: number) => `import fs from "node:fs";
export function fit(x) {
  console.log("fitting", x, "-".repeat(50_000));
  return { sum: ${offset} + Number(fs.readFileSync(\`\${x}.txt\`, "utf8")), weights: new Float64Array(30_000) };
}`;

it("keeps its size over ten updates", { timeout: 600_000 }, async ({ onTestFinished }) => {
  const cwd = mkdtempSync(join(tmpdir(), "acme-packed-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  const map = async (...more: string[]) => {
    const words = ["fit.mjs#fit", "-i", "0:4", "--local", "-w", "1", "-o", "out", "--pack"];
    const { exitCode, stderr } = await acme.run("map", ...words, ...more);
    expect(exitCode, stderr).toBe(0);
    const names = readdirSync(join(cwd, "out"), { recursive: true, encoding: "utf8" });
    const bytes = names.reduce((sum, name) => sum + statSync(join(cwd, "out", name)).size, 0);
    return { names, bytes };
  };
  for (const x of [0, 1, 2, 3]) write(`${x}.txt`, "0");
  const sizes = [];
  for (let version = 1; version <= 5; version++) {
    write("fit.mjs", source(100 * version));
    await map("--update");
    write("1.txt", `${version}`);
    sizes.push(await map("--update"));
  }
  const [third, last] = [sizes[2]!, sizes[4]!];
  expect(last.names.length, last.names.join(" ")).toBeLessThanOrEqual(third.names.length + 1);
  expect(last.bytes).toBeLessThan(1.05 * third.bytes);
  // Without --update, an outdated result would stop the map.
  write("1.txt", "4");
  await map();
  const { stdout } = await acme.run("results", "out", "--table", "jsonl");
  expect(
    stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).sum),
  ).toEqual([500, 504, 500, 500]);
});
