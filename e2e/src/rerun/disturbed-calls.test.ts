// Calls that disturb each other through a file fail, in real workers. They take turns by marker files.
import { execFile, execSync } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { Client, command, describeRun, LocalCluster, ParallelMap } from "@acme/acme";
import { afterAll, beforeAll, expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { firstInCi, itInSoak } from "../soak-mode.js";

const root = new TestFolder();
let client: Client;
beforeAll(async () => {
  const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 2 });
  client = await Client.connect(cluster, { closesCluster: true });
});
afterAll(async () => {
  await client.close();
  root[Symbol.dispose]();
});

let folderCount = 0;

/** Returns the errors of two calls, which get their number and their common folder. */
async function errorsOf(fn: (i: number, folder: string) => unknown): Promise<string[]> {
  const folder = root.file(`${++folderCount}`);
  fs.mkdirSync(folder);
  const failures = await new ParallelMap(fn, [0, 1], folder)
    .compute({ client, outputDir: `${folder}-out` })
    .then(
      () => [],
      (error: { failures: { index: number; error: Error }[] }) => error.failures,
    );
  return failures.map(({ index, error }) => `${index} ${error.message.replace(`${folder}/`, "")}`);
}

const overwritten = [expect.stringMatching(/^0 the call wrote .*tmp\.txt and read it back/)];

it.for(
  firstInCi(1, [
    ["overwrites", "echo $1 > tmp.txt", overwritten],
    ["replaces", "echo $1 > $1.part; mv $1.part tmp.txt", overwritten],
    ["removes and makes", "rm -f tmp.txt; echo $1 > tmp.txt", overwritten],
    ["repeats", "echo same > tmp.txt", []],
    ["appends to", "echo $1 >> tmp.txt", []],
  ] as const),
)("a program that %s another call's file", async ([, write, expected]) => {
  const script = `cd $2; after() { until [ -e $1 ]; do sleep 0.02; done; }
    [ $1 = 0 ] || after wrote0; ${write}; touch wrote$1; after wrote1; cat tmp.txt`;
  fs.writeFileSync(root.file("turns.sh"), script);
  const program = command("sh", [root.file("turns.sh"), "{0}", "{1}"]);
  expect(await errorsOf(program)).toEqual(expected);
});

itInSoak("a JavaScript function whose child process reads an overwritten file", async () => {
  for (const [isSync, name, expected] of [
    [true, "tmp.txt", overwritten],
    [false, "tmp.txt", overwritten],
    [true, "wrote0", []],
  ] as const) {
    const errors = await errorsOf(async (i, cwd) => {
      const after = (marker: string) => `until [ -e ${marker} ]; do sleep 0.02; done`;
      if (i === 1) execSync(after("wrote0"), { cwd });
      fs.writeFileSync(`${cwd}/tmp.txt`, `${i}`);
      fs.writeFileSync(`${cwd}/wrote${i}`, "");
      const script = `${after("wrote1")}; cat ${name}`;
      if (isSync) execSync(script, { cwd });
      else await promisify(execFile)("sh", ["-c", script], { cwd });
    });
    expect(errors).toEqual(expected);
  }
});

it("a JavaScript function that overwrites another call's file", async () => {
  const errors = await errorsOf(async (i, folder) => {
    const after = async (name: string) => {
      while (!fs.existsSync(`${folder}/${name}`)) await new Promise((go) => setTimeout(go, 20));
    };
    if (i === 1) await after("wrote0");
    fs.writeFileSync(`${folder}/tmp.txt`, `${i}`);
    fs.writeFileSync(`${folder}/wrote${i}`, "");
    await after("wrote1");
    return fs.promises.readFile(`${folder}/tmp.txt`, "utf8");
  });
  expect(errors).toEqual(overwritten);
});

it("a finished call fails too if another turns out to have been writing its file", async () => {
  const folder = root.file("late");
  fs.mkdirSync(folder);
  // Call 0 has opened the file, and writes into it only after call 1 has written its own content.
  const script = `cd $2; after() { until [ -e $1 ]; do sleep 0.02; done; }
    if [ -e alone ]; then echo $1
    elif [ $1 = 0 ]; then { touch open0; after wrote1; echo 0; } > tmp.txt; touch wrote0; after read1; cat tmp.txt
    else after open0; echo 111111 > tmp.txt; touch wrote1; after wrote0; cat tmp.txt; touch read1; fi`;
  fs.writeFileSync(root.file("late.sh"), script);
  const map = new ParallelMap(command("sh", [root.file("late.sh"), "{0}", "{1}"]), [0, 1], folder);
  const options = { client, outputDir: `${folder}-out` };
  await expect(map.compute(options)).rejects.toMatchObject({
    failedIndexes: [0, 1],
    partial: [null, null],
  });
  expect(await describeRun(options.outputDir)).toMatchObject({ done: 0, failed: 2 });
  fs.writeFileSync(`${folder}/alone`, "");
  await map.compute(options);
  expect(await describeRun(options.outputDir)).toMatchObject({ done: 2, failed: 0 });
});
