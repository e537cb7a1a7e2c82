// Which variables can be dependencies, and what is stored of them.
import { expect, test } from "vitest";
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
  ["HF_TOKEN", "1", "set"],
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
