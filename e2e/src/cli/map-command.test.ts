// `acme map`, `acme resume` and `acme results` in an empty folder: their stdout, stderr and exit
// codes.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

const analysis = `
export interface Design { readonly by: number }
export const power = (x: number, { by }: Design): number[] => [x, x ** by];
export function picky(x: number): number {
  if (x === 2) throw new RangeError("no twos");
  return x;
}
export default (x: number, y: number): number => x + y;
export const slow = async (x: number): Promise<number> => {
  if (x > 1) await new Promise((resolve) => setTimeout(resolve, 60_000));
  return x;
};
`;

/** A folder with a TypeScript module, and the command in it. */
function workplace() {
  const cwd = mkdtempSync(join(tmpdir(), "acme-map-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, "analysis.ts"), analysis);
  const acme = (...words: string[]) =>
    execa(process.execPath, [program, ...words], { cwd, reject: false, timeout: 90_000 });
  return { cwd, acme };
}

test("maps a TypeScript function into one array, which acme results describes", async () => {
  const { cwd, acme } = workplace();
  const words = ["./analysis.ts#power", "--input", "0:4", "--share", "by=3"];
  const map = await acme("map", ...words, "-w", "2", "--result-shape", "_,2", "-o", "out");
  expect(map.stderr).toContain("4/4");
  expect([map.exitCode, map.stdout]).toEqual([0, join(cwd, "out", "power.h5")]);
  const results = await acme("results", "out", "--verify");
  expect([results.exitCode, results.stdout]).toEqual([0, ""]);
  expect(results.stderr).toMatch(
    /done +4 \(100 %\)\nfailed +0\nmissing +0\ntime .*\nslowest .*\nsize +[\d.]+ KiB/,
  );
  expect(results.stderr).toMatch(/result_0 +4 x 2\n\nfor plots and a table: .* --report/);
  expect(results.stderr).toMatch(/\nverified: 4 files, 0 problems$/);
  const reported = JSON.parse((await acme("results", "out", "--json")).stdout);
  expect(reported).toMatchObject({
    function: "power",
    calls: 4,
    done: 4,
    shape: [4, 2],
    failures: [],
  });
});

test("prints in-memory results as JSON lines, also for a default export", async () => {
  const { acme } = workplace();
  const words = ["./analysis.ts", "-i", "1,2,3", "-i", "[10,20,30]", "--output", "memory", "-q"];
  const { exitCode, stdout, stderr } = await acme("map", ...words, "-w", "1");
  expect([exitCode, stdout]).toEqual([0, "11\n22\n33"]);
  expect(stderr).not.toContain("3/3");
});

test("a failed call exits with 1, keeps finished results, and resumes with new code", async () => {
  const { cwd, acme } = workplace();
  const map = await acme("map", "./analysis.ts#picky", "-i", "0:4", "-w", "2", "-o", "out");
  expect([map.exitCode, map.stdout]).toEqual([1, join(cwd, "out", "picky.h5")]);
  expect(map.stderr).toContain("RangeError: no twos");
  expect(map.stderr).toMatch(/to see the results: .*acme\.js results out --report/);
  expect((await acme("status", "out")).stderr).toMatch(/out is a run folder, .* results out$/);
  const results = await acme("results", "out", "--paths");
  expect(results.stderr).toMatch(
    /failures:\n {2}call 2 \(x: 2\): RangeError: no twos\n\nto resume: .*acme\.js resume out\n/,
  );
  expect(results.stderr).toMatch(
    /\ncall +x +result_0 +seconds\n +0 +0 +0 .*\n +1 +1 +1 .*\n +3 +3 +3 /,
  );
  expect(results.stdout.split("\n")).toHaveLength(3);
  writeFileSync(join(cwd, "analysis.ts"), analysis.replace("x === 2", "x === 1000"));
  const changed = await acme("resume", "out", "-w", "1");
  expect(changed.exitCode).toBe(1);
  expect(changed.stderr).toMatch(
    /analysis\.ts was edited .*--function FILE#picky --accept-new-code/,
  );
  const fixed = ["--function", "analysis.ts#picky", "--accept-new-code", "--paths"];
  const resumed = await acme("resume", "out", "-w", "1", ...fixed);
  expect(resumed.exitCode, resumed.stderr).toBe(0);
  expect(resumed.stdout.split("\n")).toHaveLength(4);
  expect(resumed.stderr).toMatch(/results are in .*\n.*to see the results: /);
});

itInSoak("hints include --name if a folder holds runs of two functions", async () => {
  const { cwd, acme } = workplace();
  const where = ["-w", "1", "-o", "two"];
  await acme("map", "./analysis.ts#power", "-i", "0:2", "--share", "by=3", ...where);
  const map = await acme("map", "./analysis.ts#picky", "-i", "0:4", ...where);
  expect(map.stderr).toMatch(/to resume: .*acme\.js resume two --name picky/);
  expect((await acme("results", "two")).stderr).toContain(" or --name power");
  const results = await acme("results", "two", "--name", "picky");
  expect(results.stderr).toMatch(/to resume: .*acme\.js resume .*two --name picky/);
  writeFileSync(join(cwd, "analysis.ts"), analysis.replace("x === 2", "x === 1000"));
  const changed = ["--name", "picky", "--function", "analysis.ts#picky"];
  const { stderr } = await acme("resume", "two", ...changed, "-w", "1");
  expect(stderr).toContain(`${join(cwd, "two")} holds 3 results of another version`);
  expect(stderr).toMatch(/to keep (?:it|them): .* accept /);
});

test("maps a program over lines of a file", async () => {
  const { cwd, acme } = workplace();
  writeFileSync(join(cwd, "subjects.txt"), "sub-01\nsub 02; echo $HOME\n");
  const line = 'sh -c \'echo aside >&2; printf "%s|%s" "$1" "$STUDY"\' sh {subject}';
  const words = [
    "--input",
    "subject=@subjects.txt",
    "--env",
    "STUDY=rest",
    "--log",
    "logs/{subject}.log",
  ];
  const map = await acme("map", "-c", line, ...words, "--output", "memory", "-w", "2");
  expect(map.stdout, map.stderr).toBe('"sub-01|rest"\n"sub 02; echo $HOME|rest"');
  expect(readdirSync(join(cwd, "logs"))).toHaveLength(2);
  expect(readFileSync(join(cwd, "logs", "sub-01.log"), "utf8")).toContain("aside");
});

itInSoak("runs one call per table row, and reports a missing program once", async () => {
  const { cwd, acme } = workplace();
  writeFileSync(join(cwd, "participants.tsv"), "participant_id\tage\n007\t34\n012\tn/a\n");
  const words = ["--input", "participants.tsv", "-w", "1", "--output", "memory"];
  const map = await acme("map", "-c", "echo {participant_id} {age}", ...words);
  expect(map.stdout, map.stderr).toBe('"007 34"\n"012 n/a"');
  const missing = await acme("map", "-c", "no-such-program {participant_id}", ...words);
  expect(missing.exitCode).toBe(1);
  expect(missing.stderr.match(/not in PATH/g)).toHaveLength(1);
  expect(missing.stderr).toContain("  2 times: calls 0, 1");
});

test("invalid arguments exit with 2 and change nothing", async () => {
  const { cwd, acme } = workplace();
  const wrong: [string[], RegExp][] = [
    [["map"], /give a function, as .* or a program with --command/],
    [["map", "analysis.ts#nothing", "-i", "1"], /exports no function nothing; it exports .*picky/],
    [["map", "analysis.ts#power", "-i", "0:3", "-i", "0:4"], /add --grid for a call with each/],
    [["map", "analysis.ts#picky", "-i", "0:3", "--result-shape", "x"], /"x" is not a size/],
    [["map", "analysis.ts#picky", "-i", "0:3", "--workers", "many"], /Give a whole number/],
    [["map", "analysis.ts#picky", "-i", "0:3", "--on-error", "cry"], /Allowed choices/],
    [["map", "-c", "awk {print}  {", "-i", "0:3"], /literal brace/],
    [["map", "-c", "echo {0} > out.txt", "-i", "0:3"], /not run by a shell.* add --shell/],
    [["map", "-c", "echo {0}", "-i", "0:3", "--log", "all.log"], /as in all\.\{taskId\}\.log/],
    [
      ["map", "-c", "echo {age}", "-i", "id=a,b"],
      /no input has a field of that name; there are id/,
    ],
    [["map", "analysis.ts#picky", "--log", "x", "-i", "0:3"], /for programs only/],
  ];
  for (const [words, why] of firstInCi(3, wrong)) {
    const { exitCode, stdout, stderr } = await acme(...words);
    expect([exitCode, stdout], stderr).toEqual([2, ""]);
    expect(stderr).toMatch(why);
  }
  expect(readdirSync(cwd)).toEqual(["analysis.ts"]);
  const nothing = await acme("results", ".");
  expect([nothing.exitCode, nothing.stdout]).toEqual([1, ""]);
  const help = await acme("map", "--help");
  expect([help.exitCode, help.stderr]).toEqual([0, ""]);
  expect(help.stdout).toContain("--result-shape 28,28,_");
});

itInSoak("Ctrl-C keeps finished results, prints how to resume, and exits with 130", async () => {
  const { cwd, acme } = workplace();
  const running = acme("map", "./analysis.ts#slow", "-i", "0:6", "-w", "2", "-o", "out");
  const payload = join(cwd, "out", "slow_payload");
  const done = () =>
    existsSync(payload) ? readdirSync(payload).filter((f) => f.endsWith(".h5")) : [];
  await expect.poll(done, { timeout: 60_000 }).toHaveLength(2);
  // A result is on disk a moment before the map hears of it and writes it down.
  const journal = join(cwd, "out", ".acme", "manifest.ndjson");
  const heard = () => readFileSync(journal, "utf8").match(/"state":"done"/g);
  await expect.poll(heard, { timeout: 20_000 }).toHaveLength(2);
  running.kill("SIGINT");
  const { exitCode, stderr } = await running;
  expect(exitCode).toBe(130);
  expect(stderr).toMatch(/2 of 6 calls of slow are done\n.*to resume/);
  const { stdout } = await acme("results", "out", "--json");
  expect(JSON.parse(stdout)).toMatchObject({ done: 2, failed: 0, missing: 4 });
});
