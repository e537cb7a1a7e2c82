// The commit of the user's checkout reaches the records of a run, although no call waits for git.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { inspectFile } from "@acme/hdf5";
import { sessionsIn } from "@acme/runs";
import { expect, onTestFinished, test, vi } from "vitest";
import { consolidate } from "../control/upkeep.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { RunSession } from "./run-session.js";

/** Makes a checkout with one commit, in which git answers only after `release`. */
function slowCheckout() {
  const [tree, programs] = [temporaryFolder(), temporaryFolder()];
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("GIT_DIR", join(tree, ".git"));
  vi.stubEnv("GIT_WORK_TREE", tree);
  const git = (...args: string[]) => execFileSync("git", args, { encoding: "utf8" }).trim();
  git("init", "--quiet");
  const author = ["-c", "user.name=a", "-c", "user.email=a@example.org"];
  git(...author, "commit", "--allow-empty", "--no-gpg-sign", "--message=first");
  const commit = git("rev-parse", "HEAD");
  const gate = join(programs, "gate");
  const lines = [`until [ -e '${gate}' ]; do sleep 0.02; done`, `PATH='${process.env.PATH}'`];
  writeFileSync(join(programs, "git"), ["#!/bin/sh", ...lines, 'exec git "$@"'].join("\n"), {
    mode: 0o755,
  });
  vi.stubEnv("PATH", `${programs}${delimiter}${process.env.PATH}`);
  return { commit, release: () => writeFileSync(gate, "") };
}

// On an overloaded machine, a process's first session may take longer to begin than git is given to answer.
test("a run begins before git answers, and still records the commit", { retry: 2 }, async () => {
  const { commit, release } = slowCheckout();
  const outputDir = temporaryFolder();
  const fn = function f(x: never) {
    return x;
  };
  const options = { outputDir, container: "linked" } as const;
  const session = await RunSession.open({ fn, inputs: zipInputs(fn, [[0]]), options });
  await session.begin({ scheduler: "" });
  const { provenance, container } = session.paths;
  const recorded = async () => (await sessionsIn(provenance)).map(({ git }) => git);
  const inContainer = async () => (await inspectFile(container, []))?.attributes.get("git_commit");
  expect(await recorded()).toEqual([undefined]);

  release();
  await expect.poll(recorded, { timeout: 3_000 }).toEqual([{ commit, modified: false }]);
  session.recordResult(0, await storeResult(session.job, 0, 1));
  await session.close("done", 1);
  expect(await recorded()).toEqual([{ commit, modified: false }]);
  expect(await inContainer()).toBe(commit);

  await consolidate(outputDir);
  expect(await inContainer()).toBe(commit);
});
