// What must hold on a real NFS server, as tests of the file that calls this. An ordinary user runs
// them, and the login node and both compute nodes are separate clients of the server.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type LoginShell, UserFolder } from "../slurm/login-shell.js";
import { attempts, expectEmptyQueue, programMap, writeProgram } from "../slurm/recorded-calls.js";
import { expectTakeover } from "../slurm/takeover.js";
import { itRunsMainFeatures } from "./main-features.js";
import { NfsGuest, type NfsVersion } from "./nfs-guest.js";

const slow = { timeout: 900_000 };

/** Returns the user's shell, for further tests in the same guest. */
export function itWorksOnNfs(version: NfsVersion): LoginShell {
  let guest: NfsGuest;
  const shell: LoginShell = (script) => guest.asUser(script);

  beforeAll(() => {
    guest = new NfsGuest(version);
    return guest.ready();
  }, slow.timeout);
  afterEach(async () => {
    await guest.setQuota(undefined);
    await shell("scancel --me");
  });
  afterAll(() => guest.halt());

  it("has an ordinary user, whose home is on NFS on every node", slow, async () => {
    const report = "echo $(id --user --name) $(findmnt --noheadings --output options --target ~)";
    const lines = await new UserFolder(shell).run(`${report}; srun --nodes 2 bash -c '${report}'`);
    expect(lines).toEqual(Array(3).fill(expect.stringMatching(`^ada .*,vers=${version},`)));
  });

  it("ends a detached run that lost its coordinator in the job of its last call", slow, () =>
    expectTakeover(shell, 1),
  );

  it("stops a detached run at a full quota, and resumes only what is missing", slow, async () => {
    const calls = 24;
    const resultBytes = 500_000;
    const folder = new UserFolder(shell);
    await writeProgram(folder, `printf '"%0${resultBytes}d"' "$1"`);
    // Room for the run's own files, and for about a third of its results.
    await guest.setQuota(Math.round((calls * resultBytes) / 3 / 1024));
    await folder.run(`acme map ${programMap} --input 0:${calls} --workers 2 --detach`);
    const { exitCode, stderr } = await folder.attempt("acme results out --wait");
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/died: .*quota/i)]);
    await expectEmptyQueue(folder);
    const stopped = JSON.parse((await folder.run("acme results out --json")).join(""));
    expect(stopped.done).toBeGreaterThan(0);
    expect(stopped.failed).toBe(0);
    const attemptsBefore = (await attempts(folder)).length;
    expect(attemptsBefore).toBeLessThan(calls);

    await guest.setQuota(undefined);
    await folder.run("acme resume out --detach; acme results out --wait");
    expect((await attempts(folder)).length - attemptsBefore).toBe(calls - stopped.done);
    expect((await folder.values()).map(Number)).toEqual([...Array(calls).keys()]);
    await expectEmptyQueue(folder);
  });

  it.each(["", "--detach"])(
    "gives up earlier versions of results at a full quota: %s",
    slow,
    async (flag) => {
      const folder = new UserFolder(shell);
      await writeProgram(folder, `printf '"%0500000d"' "$(($1 * RATE))"`);
      const update = (rate: number) =>
        folder.run(
          `RATE=${rate} acme map ${programMap} --input 0:6 --workers 2 --update ${flag}; acme results out --wait`,
        );
      for (const rate of [1, 2, 3, 1]) await update(rate);
      expect(await attempts(folder)).toHaveLength(18);
      // Room for one more result.
      await guest.setQuota(800);
      await update(4);
      expect((await folder.values()).map(Number)).toEqual([0, 4, 8, 12, 16, 20]);
      await expectEmptyQueue(folder);
    },
  );

  itRunsMainFeatures(shell);
  return shell;
}
