// Which variables can be dependencies, and what is stored of them.
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { isUsersVariable, variableState } from "./variables.js";

test.each(["RATE", "DATA_PATH", "ENV", "TERMS", "BASH_FUNC_fit%%", "BASH_FUNC_mlp%%"])(
  "%s is the user's",
  (name) => expect(isUsersVariable(name)).toBe(true),
);

test.each([
  ...["ACME_SEED", "SLURM_JOB_ID", "CUDA_VISIBLE_DEVICES", "OMP_NUM_THREADS", "TMPDIR", "SSH_TTY"],
  ...["PATH", "LD_LIBRARY_PATH", "PWD", "CONDA_PREFIX", "BASH_FUNC_module%%", "BASH_FUNC_ml()"],
])("acme, the job or the login sets %s", (name) => expect(isUsersVariable(name)).toBe(false));

test.each([
  ["RATE", "1", "6b86b273ff34fce1"],
  ["RATE", "", "e3b0c44298fc1c14"],
  ["RATE", undefined, ""],
  ["MAX_TOKENS", "1", "6b86b273ff34fce1"],
  ["SORT_KEY", "1", "6b86b273ff34fce1"],
  ["HF_TOKEN", "hf_QwErTy12uIoP34aSdF56gHjKlZxCvBnM", "set"],
  ["HF_TOKEN", undefined, ""],
  ["OPENAI_API_KEY", "1", "set"],
  ["AWS_SECRET_ACCESS_KEY", "1", "set"],
  ["PGPASSWORD", "1", "set"],
])("%s=%j is stored as %j", (name, value, state) => {
  expect(variableState(name, { [name]: value })).toBe(state);
});

test("a word that names a property of all objects is not set", () => {
  expect(variableState("constructor", {})).toBe("");
});

test("JOB_ID is the job's only under Grid Engine", () => {
  const environments = [{}, { SGE_TASK_ID: "undefined" }];
  expect(environments.map((env) => isUsersVariable("JOB_ID", env))).toEqual([true, false]);
});

test.each(["HIGH_PASS", "DB_PASS", "DB_PW", "EOS_TOKEN"])(
  "%s counts, by a hash that only its user can make",
  (name) => {
    const folder = mkdtempSync(join(tmpdir(), "acme-variables-"));
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(folder, { recursive: true });
    });
    const stateOf = (user: string, value: string) => {
      vi.stubEnv("ACME_HOME", join(folder, user));
      return variableState(name, { [name]: value });
    };
    const states = [
      stateOf("ada", "1"),
      stateOf("ada", "5"),
      stateOf("bob", "1"),
      stateOf("ada", "1"),
    ];
    expect(states.map((state) => states.indexOf(state))).toEqual([0, 1, 2, 0]);
    expect(statSync(join(folder, "ada/key")).mode & 0o777).toBe(0o600);
  },
);

test("an address with a password has no public hash", () => {
  const stateOf = (value: string) => variableState("DATABASE_URL", { DATABASE_URL: value });
  expect(stateOf("postgres://ada:secret@db/study")).toContain("@");
  expect(stateOf("postgres://db:5432/study")).not.toContain("@");
});
