// A detached map that loses the job of its coordinator, on any SLURM that runs two jobs at once.
// CI runs it on the test cluster's caching mounts, and the system tests on real NFS.
import { expect } from "vitest";
import { type LoginShell, UserFolder } from "./login-shell.js";
import {
  attempts,
  expectEmptyQueue,
  patiently,
  programMap,
  squares,
  writeProgram,
} from "./recorded-calls.js";

const calls = 6;

/** The jobs that have coordinated the run, in order. */
async function coordinators(folder: UserFolder): Promise<string[]> {
  const log = await folder.run("cat out/.acme/coordinator.log");
  return log.flatMap((line) => /coordinator started on \S+ in job (\S+)/.exec(line)?.[1] ?? []);
}

/** The input of the call that runs in a job such as `12_0`. */
async function callIn(folder: UserFolder, name: string | undefined): Promise<number | undefined> {
  const [number] = await folder.run(`squeue --noheader --jobs ${name} --format %A`);
  return (await attempts(folder)).find(({ job }) => job === number)?.input;
}

/**
 * Expects all results, one repeated call, and an end in the job that made the last call.
 *
 * @param nodeCpus - each call asks for all CPUs of a node, so that the jobs have separate caches
 */
export async function expectTakeover(shell: LoginShell, nodeCpus: number): Promise<void> {
  const folder = new UserFolder(shell);
  await writeProgram(folder);
  await folder.run(`touch holds/{0..${calls - 1}}`);
  const map = `acme map ${programMap} --input 0:${calls} --workers 2 --cpus-per-call ${nodeCpus}`;
  await folder.run(`${map} --detach --then 'cat > then'`);
  await expect.poll(() => attempts(folder), patiently).toHaveLength(2);

  const [lostJob] = await coordinators(folder);
  const lostCall = await callIn(folder, lostJob);
  await folder.run(`scancel ${lostJob}`);
  await expect.poll(() => coordinators(folder), patiently).toHaveLength(2);
  await expect.poll(() => attempts(folder), patiently).toHaveLength(3);

  // The call in the new coordinator's job is held until all the others are done.
  const [, newJob] = await coordinators(folder);
  const lastCall = await callIn(folder, newJob);
  await folder.run(`find holds -type f ! -name ${lastCall} -delete`);
  const status = async () => JSON.parse((await folder.run("acme results out --json")).join(""));
  await expect.poll(status, patiently).toMatchObject({ done: calls - 1 });
  await folder.run("rm holds/*; acme results out --wait");

  await expectEmptyQueue(folder);
  expect(await folder.values()).toEqual(squares(calls));
  expect(await coordinators(folder)).toEqual([lostJob, newJob]);
  expect((await attempts(folder)).map(({ input }) => input)).toEqual(
    [...Array(calls).keys(), lostCall].sort(),
  );
  expect((await folder.run("cat then"))[0]).toContain(`done, ${calls} of ${calls} calls done`);
}
