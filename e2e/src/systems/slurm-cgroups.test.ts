// Memory limits by cgroups, as most clusters have them: the kernel kills the largest process of a job that
// exceeds its memory. The sizes are small, because page faults are slow in the guest.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type LoginShell, UserFolder } from "../slurm/login-shell.js";
import { expectEmptyQueue } from "../slurm/recorded-calls.js";
import { NfsGuest } from "./nfs-guest.js";

const slow = { timeout: 900_000 };
/** More than the first jobs of both tests have, including acme's own share. */
const tooManyMib = 560;

let guest: NfsGuest;
const shell: LoginShell = (script) => guest.asUser(script);

beforeAll(() => {
  guest = new NfsGuest("3", { hasCgroups: true });
  return guest.ready();
}, slow.timeout);
afterEach(() => shell("scancel --me"));
afterAll(() => guest.halt());

/** A command that fills a buffer of this many MiB. */
const hold = (mib: string) => `dd if=/dev/zero of=/dev/null bs="${mib}"M count=1 status=none`;

it("gives a larger job to the call that the kernel has killed", slow, async () => {
  const folder = new UserFolder(shell);
  await folder.write("call.sh", `set -e\n${hold("$1")}\necho $SLURM_MEM_PER_NODE`);
  await folder.run(
    `acme map --command 'bash call.sh {0}' --reads json --input 1,${tooManyMib},2 -o out \\
      --workers 1 --mem-per-call 300MiB --max-mem 1GiB`,
  );
  expect(await folder.values()).toEqual([500, 800, 500]);
  await expectEmptyQueue(folder);
});

it("fails only the index of a script that exceeds --mem, as sbatch does", slow, async () => {
  const folder = new UserFolder(shell);
  await folder.write(
    "job.sh",
    `#!/bin/bash -e
#SBATCH --array=1-3%1 --mem=50 --time=20
mib=1
[ $SLURM_ARRAY_TASK_ID != 2 ] || mib=${tooManyMib}
${hold("$mib")}
touch $1/$SLURM_ARRAY_TASK_ID`,
  );
  await folder.run("mkdir plain ours; ! sbatch --wait job.sh plain");
  const { exitCode, stderr } = await folder.attempt(
    "acme sbatch --wait --output-dir out job.sh ours",
  );
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining("index 2 did not succeed")]);
  const report = await folder.attempt("acme results out");
  expect(report.stdout + report.stderr).toMatch(/memory/);
  expect(await folder.run("echo plain/* ours/*")).toEqual(["plain/1 plain/3 ours/1 ours/3"]);
  await expectEmptyQueue(folder);
});

it("lets local calls share what their cgroup has free", slow, async () => {
  const folder = new UserFolder(shell);
  // The script would ignore a kill of `dd` alone, and print a wrong size.
  // The smallest call ends early, so that the largest starts beside the other two.
  const read = "{ sleep $(($1 > 1 ? 20 : 5)); head -c 9 | wc -c; }";
  const call = `dd if=/dev/zero bs="$1"M count=1 status=none | ${read}`;
  await folder.write("call.sh", call);
  const map = "acme map --local --workers 3 --command 'bash call.sh {0}' --reads json -o out";
  await folder.write("job.sh", `${map} --input 260,261,1,900 --on-error continue`);
  const { stderr } = await folder.attempt("srun --mem=700 bash job.sh");
  expect(stderr).toContain("memory ran out, and runs again with fewer calls beside it");
  expect(stderr).toMatch(/killed while it used [\d.]+ MiB and ran alone, because no more of/);
  expect(stderr).not.toContain("oom");
  expect((await folder.values()).slice(0, 3)).toEqual([9, 9, 9]);
});
