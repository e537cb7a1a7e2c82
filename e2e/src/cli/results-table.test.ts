// `acme results --table` during a run, after the run was killed, and as the input of the next map.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

const analysis = `
export async function train({ lr }) {
  if (lr === 2) throw new RangeError("diverged");
  if (lr === 3) await new Promise((resolve) => setTimeout(resolve, 60_000));
  return { loss: -lr / 2, note: "=best" };
}
export const again = ({ subject, score }) => ({ both: subject + " " + (score + 1) });
`;

function workplace() {
  const cwd = mkdtempSync(join(tmpdir(), "acme-table-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, "analysis.mjs"), analysis);
  const acme = (...words: string[]) =>
    execa(process.execPath, [program, ...words], { cwd, reject: false, timeout: 90_000 });
  /** Without the columns from seconds on. */
  const table = async (folder: string) => {
    const { stdout } = await acme("results", folder, "--table");
    return stdout.split("\n").map((line) => line.split(",").slice(0, -8).join());
  };
  return { cwd, acme, table };
}

test("prints the same table during a run and after the run was killed", async () => {
  const { cwd, acme, table } = workplace();
  const map = acme("map", "./analysis.mjs#train", "-i", "lr=1,2,3", "-w", "2", "-o", "out");
  const journal = join(cwd, "out", ".acme", "manifest.ndjson");
  const ended = () => existsSync(journal) && readFileSync(journal, "utf8").match(/"i":/g)?.length;
  await expect.poll(ended, { timeout: 60_000 }).toBe(2);
  const expected = [
    "call,lr,loss,note,status,error",
    "0,1,-0.5,'=best,done,",
    "1,2,,,failed,RangeError: diverged",
    "2,3,,,missing,",
  ];
  expect(await table("out")).toEqual(expected);
  map.kill("SIGKILL");
  await map;
  expect(await table("out")).toEqual(expected);
  expect((await acme("results", "out")).stderr).toMatch(/results +loss, note\n/);
});

test("a program's JSON output becomes columns that the next map can take as input", async () => {
  const { cwd, acme, table } = workplace();
  writeFileSync(join(cwd, "score.sh"), `echo "{\\"score\\": 1$1}"`);
  const first = ["--command", "sh score.sh {subject}", "--reads", "json", "-i", "subject=007,12"];
  const map = await acme("map", ...first, "-w", "1", "-o", "scores", "--container", "linked");
  expect(map.stderr).toContain("results scores --report (or --table)");
  const { stdout } = await acme("results", "scores", "--table", "tsv");
  writeFileSync(join(cwd, "scores.tsv"), stdout);
  await acme("map", "./analysis.mjs#again", "-i", "scores.tsv", "-w", "1", "-o", "next");
  const [header, ...rows] = await table("next");
  expect(header).toMatch(/^call,input_call,subject,score,input_status,.*,both,status,error$/);
  expect(rows.map((row) => row.split(",").at(-3))).toEqual(["007 1008", "12 113"]);
  const wrong = await acme("results", "--table", "next");
  expect([wrong.exitCode, wrong.stderr]).toEqual([2, expect.stringContaining("csv, tsv, jsonl")]);
});
