// Detached maps without a batch system: a background process runs the calls, and restarts if it
// crashes.
import { chownSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, expect, it } from "vitest";
import { AcmeCommand, program } from "../harness/acme-command.js";
import { skipWithReason } from "../skip-with-reason.js";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { inTerminal, needTerminal } from "../terminal.js";

let acme: AcmeCommand;
const put = (name: string, text = "") => writeFileSync(join(acme.cwd, name), text);
const script = 'echo $1 >> began; while [ -e "holds.$1" ]; do sleep 0.1; done; echo $(($1 * $1))';
const map = ["map", "-c", "sh call.sh {0}", "--reads", "json", "-i", "0:4", "-o", "out", "--local"];
const detach = [...map, "--detach", "--then", "echo $ACME_RUN_STATE $ACME_DONE >> then"];
const soon = { timeout: 30_000, interval: 200 };
const values = async () => (await acme.table("out")).map((row) => row.result_0);
const release = () => rmSync(join(acme.cwd, "holds.1"));
const coordinator = () => JSON.parse(acme.lines("out/.acme/detached-state.json")[0] ?? "{}").pid;

beforeEach(() => {
  const cwd = mkdtempSync(join(tmpdir(), "acme-detach-"));
  acme = new AcmeCommand(cwd, { ACME_HOME: join(cwd, "home") });
  put("call.sh", script);
  put("holds.1");
});
afterEach(async () => {
  await acme.run("cancel", "out");
  rmSync(acme.cwd, { recursive: true, force: true });
});

async function detachAndHold(): Promise<void> {
  const submitting = acme.run(...detach);
  expect((await submitting).stderr).toMatch(/background process/);
  acme.endSession(submitting);
  await expect.poll(async () => (await acme.describe("out")).done, soon).toBe(3);
  await expect.poll(() => acme.lines("began"), soon).toHaveLength(4);
}

it("continues after a logout and a crash, and refuses a concurrent run", async () => {
  await detachAndHold();
  // The coordinator writes its progress in batches, so the pace may follow the first results.
  const status = async () => (await acme.describe("out")).detached;
  await expect.poll(status, soon).toMatchObject({
    state: "running",
    secondsLeft: expect.any(Number),
    dashboard: { link: expect.stringContaining("token=") },
  });
  expect((await acme.run("resume", "out")).stderr).toMatch(/acme\S* cancel/);
  process.kill(coordinator(), "SIGKILL");
  await expect.poll(() => acme.lines("began").length, soon).toBe(5);
  release();
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect([await values(), acme.lines("then")]).toEqual([[0, 1, 4, 9], ["done 4"]]);
  await expect.poll(() => readdirSync(join(acme.cwd, "home/detached"))).toEqual([]);
});

it("keeps finished results when cancelled, and can be resumed", async () => {
  await detachAndHold();
  await acme.run("cancel", "out");
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(130);
  expect([await values(), acme.lines("then")]).toEqual([[0, null, 4, 9], ["cancelled 3"]]);
  release();
  expect((await acme.run("resume", "out")).exitCode).toBe(0);
  expect(await acme.describe("out")).toMatchObject({ done: 4, detached: null });
});

itInSoak(
  "removes the stored environment of a killed run when it is resumed, and reports its end",
  async () => {
    await detachAndHold();
    const supervisor = acme.supervisorOf("out") as number;
    process.kill(-supervisor, "SIGKILL");
    release();
    await expect.poll(async () => (await acme.describe("out")).detached?.state, soon).toBe("died");
    expect((await acme.run("resume", "out")).exitCode).toBe(0);
    expect(readdirSync(join(acme.cwd, "home/detached"))).toEqual([]);
    expect(acme.lines("then")).toEqual([expect.stringMatching(/^died [34]$/)]);
  },
);

it("names the owner of another user's run, and asks before it loads their code", async (context) => {
  await needTerminal(context);
  if (process.getuid?.() !== 0)
    skipWithReason(context, "only root can give a file to another user");
  const loads = 'import fs from "node:fs"; fs.writeFileSync("loaded", "");';
  put("f.mjs", `${loads} export default (x) => x + fs.constants.F_OK + step; const step = 1;`);
  await acme.run("map", "f.mjs", ...map.slice(5), "-w", "1");
  chownSync(join(acme.cwd, "out/.acme/run.json"), 65_534, 65_534);
  rmSync(join(acme.cwd, "loaded"));
  const answer = (key: string) =>
    inTerminal(`${process.execPath} ${program} resume out`, {
      ...{ columns: 200, cwd: acme.cwd, env: { ACME_HOME: join(acme.cwd, "home") } },
      answers: [[/execute the code of nobody/, key]],
    });
  const declined = await answer("\n");
  expect(declined).toMatchObject({ exitCode: 1, text: expect.stringContaining("was not resumed") });
  expect(acme.lines("loaded")).toEqual([]);
  expect((await answer("y\n")).exitCode).toBe(0);
  expect(acme.lines("loaded")).toEqual([""]);
});

itInSoak("stops with the reason after three crashes without a finished call", async () => {
  const crash =
    "if (/coordinator/.test(process.argv[1])) process.abort(); export default (x) => x;";
  put("crash.mjs", crash.replace("process.abort()", '{ console.error("boom"); process.exit(7); }'));
  await acme.run("map", "crash.mjs", ...detach.slice(5));
  const { exitCode, stderr } = await acme.run("results", "out", "--wait");
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/died: .* 3 times[\s\S]*boom/)]);
  expect(acme.lines("then")).toEqual(["died 0"]);
});

itInSoak(
  "starts a new coordinator if the first stalls while it connects to its scheduler",
  { timeout: 120_000 },
  async () => {
    // The stall outlasts the timeout of 30 s, as the suspension of a job would.
    put(
      "stall.mjs",
      `import { existsSync, writeFileSync } from "node:fs";
      import { Socket } from "node:net";
      import { isMainThread } from "node:worker_threads";
      const { connect } = Socket.prototype;
      if (/coordinator/.test(process.argv[1]) && isMainThread && !existsSync("stalled")) {
        Socket.prototype.connect = function (...args) {
          Socket.prototype.connect = connect;
          writeFileSync("stalled", "");
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 31_000);
          return connect.apply(this, args);
        };
      }
      export default (x) => x * x;`,
    );
    await acme.run("map", "stall.mjs", ...detach.slice(5));
    expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
    expect(await values()).toEqual([0, 1, 4, 9]);
    const log = acme.lines("out/.acme/coordinator.log");
    expect(log.filter((line) => line.includes("coordinator started"))).toHaveLength(2);
  },
);

itInSoak("continues if only its script's modification time changes", async () => {
  await detachAndHold();
  utimesSync(join(acme.cwd, "call.sh"), 1, 1);
  release();
  await acme.run("results", "out", "--wait");
  expect(await values()).toEqual([0, 1, 4, 9]);
});

it("detaches a closure with its captured variables", async () => {
  const from = JSON.stringify(import.meta.resolve("@acme/acme"));
  put(
    "main.mjs",
    `import { ParallelMap, readResults, waitForRun } from ${from};
     const factor = 3;
     const options = { outputDir: "out", local: true, resultShape: [null, Infinity] };
     const run = await new ParallelMap((x) => new Array(x).fill(factor), [1, 2]).detach(options);
     const { detached, shape } = await waitForRun(run.folder);
     console.log(detached.state, shape);`,
  );
  const env = { ACME_HOME: join(acme.cwd, "home") };
  const { stdout } = await execa(process.execPath, ["main.mjs"], { cwd: acme.cwd, env });
  expect(stdout).toBe("done [ 2, 2 ]");
});

it.each(
  firstInCi(1, [
    [["--detach", "--output", "memory"], /in files/],
    [["--then", "true"], /need --detach/],
    [["--detach", "--cpus-per-call", "4096"], /4096 CPUs/],
    [["--detach", "--needs", "none/{0}"], /none\/0/],
  ]),
)("refuses %j before it returns", async (words, message) => {
  const { exitCode, stderr } = await acme.run(...map, ...words);
  expect([exitCode === 0, stderr]).toEqual([false, expect.stringMatching(message)]);
  expect(acme.lines("began")).toEqual([]);
});
