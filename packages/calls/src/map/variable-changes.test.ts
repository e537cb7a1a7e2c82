// Which variables of a worker give way to those of the program.

import type { Environment } from "@acme/changes/records";
import { describeInherited } from "@acme/runtime";
import { expect, it } from "vitest";
import { variableChanges } from "./variable-changes.js";

/** @param start - the environment from which the worker was started, if acme has started it */
function changes(program: Environment, worker: Environment, start?: Environment, nodeZone = "UTC") {
  const inherited = start === undefined ? "" : describeInherited(start);
  return Object.fromEntries(
    variableChanges(
      { variables: program, timeZone: program.TZ ?? "Etc/UTC" },
      { variables: worker, inherited, systemTimeZone: nodeZone },
    ),
  );
}

it("applies what the program has set, changed or removed since the worker started", () => {
  const start = { SAME: "1", CHANGED: "1", REMOVED: "1", LC_ALL: "C" };
  const program = { SAME: "1", CHANGED: "2", ADDED: "", LC_ALL: "de_DE" };
  expect(changes(program, start, start)).toStrictEqual({
    CHANGED: "2",
    REMOVED: undefined,
    ADDED: "",
    LC_ALL: "de_DE",
  });
});

it("keeps what a prologue has set, changed or removed", () => {
  const start = { STUDY: "main", PROXY: "a", PATH: "/bin" };
  const worker = { STUDY: "pilot", FSLDIR: "/fsl", PATH: "/fsl/bin:/bin" };
  expect(changes(start, worker, start)).toStrictEqual({});
  expect(changes({ ...start, STUDY: "B", PATH: "/own:/bin" }, worker, start)).toStrictEqual({
    STUDY: "B",
    PATH: "/own:/fsl/bin:/bin",
  });
});

it("keeps the variables of the job and the node", () => {
  const names = ["SLURM_JOB_ID", "CUDA_VISIBLE_DEVICES", "TMPDIR", "HOSTNAME", "OMP_NUM_THREADS"];
  const all = (value: string) => Object.fromEntries(names.map((name) => [name, value]));
  expect(changes(all("program"), all("worker"), {})).toStrictEqual({});
  expect(changes(all("program"), all("worker"))).toStrictEqual({});
});

it("tells a temperature from the folder that a node has set", () => {
  const node = { TEMP: "/local/7", SCRATCH: "/local/7" };
  expect(changes({ TEMP: "350", PMI_THRESHOLD: "2" }, {}, {})).toStrictEqual({
    TEMP: "350",
    PMI_THRESHOLD: "2",
  });
  expect(changes({ TEMP: "350" }, node, {})).toStrictEqual({ TEMP: "350" });
  expect(changes({ TEMP: "/local/1", SCRATCH: "/local/1" }, node)).toStrictEqual({});
  expect(changes({ SCRATCH: "/other" }, node, node)).toStrictEqual({
    TEMP: undefined,
    SCRATCH: "/other",
  });
});

it("removes nothing from a worker of unknown origin, and only adds to a fresh job", () => {
  const [program, worker] = [
    { A: "1", B: "1", PATH: "/mine" },
    { B: "2", C: "2", PATH: "/bin" },
  ];
  expect(changes(program, worker)).toStrictEqual({ A: "1", B: "1" });
  expect(changes(program, { ...worker, PBS_JOBID: "7" })).toStrictEqual({ A: "1" });
  expect(changes(program, { ...worker, SLURM_EXPORT_ENV: "NONE" })).toStrictEqual({ A: "1" });
});

it("sets the time zone on a node that has another one", () => {
  expect(changes({}, {}, {}, "Asia/Tokyo")).toStrictEqual({ TZ: "Etc/UTC" });
  expect(changes({}, { TZ: "CET" }, {}, "Asia/Tokyo")).toStrictEqual({});
});
