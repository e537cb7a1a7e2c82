// Submits parts of an array with `acme sbatch --local`, and checks that messages and commands use
// array indices.
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { arrayProject, runFolder } from "./fixtures/array-project.js";

vi.setConfig({ testTimeout: 240_000 });

const patiently = { timeout: 120_000, interval: 100 };

it("computes only the given indices, and keeps the failures of the others", async () => {
  const { acme, write, submit } = arrayProject("1-3", "test -e licence; echo $ID >> made");
  expect(await submit()).toMatchObject({ exitCode: 1, made: "" });
  write("licence", "");
  const then = ["--then", "echo $ACME_RUN_STATE > state"];
  expect(await submit("--only", "--array=2", ...then)).toMatchObject({ exitCode: 0, made: "2" });
  expect(acme.lines("state")).toEqual(["done"]);
  expect(await acme.describe(runFolder)).toMatchObject({ calls: 3, done: 1, failed: 2 });
  const listed = JSON.parse(readFileSync(join(acme.cwd, runFolder, "failures.json"), "utf8"));
  expect(listed).toMatchObject({ calls: 3, failed: 2, failures: [{ index: 0 }, { index: 2 }] });
  const plain = await submit("--array=3", "--then", ":");
  expect(plain).toMatchObject({ exitCode: 0, made: "1,3" });
  expect(plain.stderr).toMatch(/includes index 1 from earlier ranges.*--only/);
});

itInSoak("leaves an outdated index outside the range outdated", async () => {
  const { acme, write, submit } = arrayProject("1-2", 'sed -n "$ID"p list >> made');
  write("list", "a\nb\n");
  await submit();
  write("list", "A\nB\n");
  expect((await submit("--only", "--array=1")).stderr).toContain("list changed");
  expect(await submit("--only", "--array=1", "--update")).toMatchObject({ exitCode: 0, made: "A" });
  expect(await submit("--only", "--array=1")).toMatchObject({ exitCode: 0, made: "" });
  expect((await submit("--only", "--array=1", "--redo", "0")).made).toBe("A");
  expect((await submit("--only", "--array=1", "--accept-new-code")).made).toBe("");
  expect(await acme.describe(runFolder)).toMatchObject({ calls: 2, done: 1, missing: 1 });
  const confused = await submit("--only", "--array=1", "--redo", "1");
  expect(confused.stderr).toMatch(/call 1 is index 2.*--redo 0 for index 1/);
  expect((await submit("--update")).made).toBe("B");
});

itInSoak("still leaves indices out after another coordinator has taken over", async () => {
  const body =
    "test -e licence; touch began; until [ -e go ]; do sleep 0.1; done; echo $ID >> made";
  const { acme, write, submit, exists } = arrayProject("1-4", body);
  await submit();
  write("licence", "");
  const submitted = submit("--only", "--array=2-3%1");
  await vi.waitUntil(() => exists("began"), patiently);
  const state = join(acme.cwd, runFolder, ".acme/detached-state.json");
  const coordinator = () => JSON.parse(readFileSync(state, "utf8")).pid;
  const first = coordinator();
  process.kill(first, "SIGKILL");
  await vi.waitUntil(() => coordinator() !== first, patiently);
  write("go", "");
  expect((await submitted).exitCode).toBe(0);
  expect([...new Set(acme.lines("made"))].sort()).toEqual(["2", "3"]);
  expect(await acme.describe(runFolder)).toMatchObject({ done: 2, failed: 2 });
});

it("computes a range that is submitted during a run afterwards, and interrupts nothing", async () => {
  const body =
    "echo $ID >> began; until [ -e go ]; do sleep 0.1; done; test $ID != 1; echo $ID >> made";
  const { acme, write, submit, exists } = arrayProject("1-2%1", body);
  const first = submit();
  await vi.waitUntil(() => exists("began"), patiently);
  const second = submit("--array=3");
  const queued = async () => (await acme.describe(runFolder)).detached?.queued;
  await vi.waitUntil(queued, patiently);
  write("go", "");
  // Each command's exit code is about its own indices, and the second does not retry index 1.
  expect([(await first).exitCode, (await second).exitCode]).toEqual([1, 0]);
  expect(acme.lines("began")).toEqual(["1", "2", "3"]);
  expect(acme.lines("made")).toEqual(["2", "3"]);
});

it("names indices and sbatch's flags, and finds the run by its script", async () => {
  const { acme, submit } = arrayProject("5,7", "echo printed by $ID; test $ID = 5 || kill -9 $$");
  const output = (await submit()).stderr.split("\n");
  expect(output).toEqual([
    expect.stringMatching(
      /^acme: submitted indices 5,7 of job.sh; .* results job.sh; .* cancel job.sh$/,
    ),
    expect.stringMatching(/^acme: index 7 did not succeed; .* results job.sh$/),
  ]);
  const summary = (await acme.run("results", "job.sh")).stderr;
  expect(summary).toMatch(/index 7: .*raise --mem\).* log job.sh --index 7,/s);
  const log = acme.lines(`${runFolder}/.acme/coordinator.log`).join("\n");
  expect(log).toMatch(/index 7 was killed.* debug \S+ --index 7/s);
  expect(summary + log).not.toMatch(/call \d|--mem-per-call| resume /);
  expect((await acme.run("log", "job.sh", "--index", "5")).stdout).toBe("printed by 5");
  const byNumber = await acme.run("log", runFolder, "1");
  expect(byNumber.stdout).toContain("printed by 7");
  expect(byNumber.stderr).toContain("index 7 failed");
});

itInSoak("selects the right index after a lower one was added", async () => {
  const { acme, submit } = arrayProject("5", "echo printed by $ID; echo $ID >> made");
  await submit();
  await submit("--array=2");
  const debugged = await acme.run("debug", "job.sh", "--index", "2");
  expect(debugged.stdout).toBe("printed by 2");
  expect(debugged.stderr).not.toMatch(/call \d/);
  expect((await acme.run("log", "job.sh", "--index", "0")).stderr).toContain("indices 2,5");
  const { stderr } = await submit("--array=2", "--update");
  const advice = /^acme: nothing was submitted.* to compute index 2 again, add ([^;\n]*)$/.exec(
    stderr,
  );
  expect((await submit(...(advice?.[1] ?? "").split(" "))).made).toBe("2");
});

itInSoak(
  "lists the runs of a script that has several, and distinguishes scripts of one name",
  async () => {
    const { acme, write, submit } = arrayProject("1", "echo $ID");
    await submit();
    expect((await acme.run("results")).stderr).toMatch(/results job.sh:\n +.acme-sbatch\/job.sh /);
    mkdirSync(join(acme.cwd, "other"));
    write("other/job.sh", "#!/bin/sh\necho other\n");
    expect((await acme.run("cancel", "other/job.sh")).exitCode).toBe(1);
    await acme.run("sbatch", "--local", "--wait", "other/job.sh");
    expect((await acme.run("log", "other/job.sh", "0")).stdout).toBe("other");
    expect((await acme.run("log", "job.sh", "0")).stdout).toBe("1");
    expect((await submit("--export=ALL,RATE=2")).stderr).toMatch(
      / cancel .acme-sbatch\/job.sh-\w+$/m,
    );
    const { exitCode, stderr } = await acme.run("cancel", "job.sh");
    expect(exitCode).toBe(2);
    expect(stderr).toMatch(/job.sh has 2 runs.*RATE=2/s);
  },
);

itInSoak("reports that a list has only grown, unless something else has changed too", async () => {
  const { env, write, submit } = arrayProject(
    "1-2",
    'echo $(sed -n "$ID"p list)$(cat unit)$RATE >> made',
  );
  write("list", "a\nb\n");
  write("unit", "m\n");
  await submit();
  write("list", "a\nb\nc\n");
  expect((await submit("--array=3")).stderr).toMatch(
    /may be outdated: list has only grown.* redo .* accept /s,
  );
  write("unit", "s\n");
  expect((await submit("--array=3")).stderr).toMatch(/are outdated.*--update.* accept /s);
  write("unit", "m\n");
  env.RATE = "2";
  const { stderr } = await submit("--array=3");
  expect(stderr).toContain("the variable RATE changed");
  expect(stderr).not.toMatch(/grown|inserted|glob/);
  delete env.RATE;
  expect((await submit("--array=3", "--accept-new-code")).made).toBe("cm");
  expect(await submit()).toMatchObject({ exitCode: 0, made: "" });
  write("list", "new\na\nb\nc\n");
  expect((await submit()).stderr).toContain("list changed");
});

itInSoak("refuses a range at once if its list has grown during the run", async () => {
  const wait = "test $ID = 1 || until [ -e go ]; do sleep 0.1; done";
  const { acme, write, submit } = arrayProject("1-2%1", `sed -n "$ID"p list >> made; ${wait}`);
  write("list", "a\nb\n");
  const first = submit();
  await vi.waitUntil(
    async () => acme.lines("made").length === 2 && (await acme.describe(runFolder)).done === 1,
    patiently,
  );
  write("list", "a\nb\nc\n");
  expect((await submit("--array=3")).stderr).toContain("list has only grown");
  const second = submit("--array=3", "--accept-new-code");
  await vi.waitUntil(async () => (await acme.describe(runFolder)).detached?.queued, patiently);
  write("go", "");
  expect([(await first).exitCode, (await second).exitCode]).toEqual([0, 0]);
  expect(acme.lines("made")).toEqual(["a", "b", "c"]);
});
