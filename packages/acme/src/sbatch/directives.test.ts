// The syntax of sbatch's options and of their values.
import { expect, it } from "vitest";
import { parseArray, parseMib, parseMinutes } from "./directive-values.js";
import { addEnvironmentOptions, readHeader } from "./directives.js";
import { rejectUnsupportedDirectives, slurmOptions } from "./resources.js";

const read = (lines: string) => readHeader(`#!/bin/sh\n#SBATCH ${lines}`, "job.sh");

it("reads directives up to the first command, and lets variables override them", () => {
  const directives = read(`-c4 --job "a #b" -Osp long # -t 1\n\n#SBATCH --mem 1G\nls\n#SBATCH -n2`);
  addEnvironmentOptions({ SBATCH_MEM_PER_CPU: "2G", SBATCH_TIMELIMIT: "1-12" }, directives);
  expect(slurmOptions(directives)).toEqual({
    batchSystem: "slurm",
    partition: "long",
    memPerCall: "8192MiB",
    walltime: "36:00:00",
    jobOptions: ["--cpus-per-task=4", '--job-name="a #b"', "--overcommit", "--oversubscribe"],
  });
});

it.each([
  ["--time = 5", "job.sh, line 2: 5 is not an option"],
  ["--me=5", "ambiguous"],
  ["-J 'open", "not closed"],
  ["-d aftercorr:5", "use afterok"],
  ["hetjob", "use sbatch itself"],
])("refuses %s", (line, message) => {
  expect(() => rejectUnsupportedDirectives(read(line))).toThrow(message);
});

it("parses ranges, sizes and times", () => {
  expect(parseArray("7,1-3,2,10-21:5%4")).toEqual({
    indices: [1, 2, 3, 7, 10, 15, 20],
    throttle: 4,
  });
  expect(parseArray("[0-1]%0")).toEqual({ indices: [0, 1] });
  for (const text of ["3-1", "1-$N", "1-5:0", "", "0-99999999999"])
    expect(() => parseArray(text)).toThrow("--array");
  expect(["500", "8gb", "2048K"].map((text) => parseMib("mem", text))).toEqual([500, 8192, 2]);
  expect(["90", "1:30", "1:30:00", "2-3", "0-1:30", "0"].map(parseMinutes)).toEqual([
    90,
    2,
    90,
    3060,
    90,
    Infinity,
  ]);
});

it("takes switches from variables as sbatch does, and leaves the variables set", () => {
  const directives = read("--overcommit");
  const env = {
    SBATCH_EXCLUSIVE: "",
    SBATCH_OVERCOMMIT: "0",
    SBATCH_REQUEUE: "yes",
    SBATCH_QOS: "",
  };
  addEnvironmentOptions(Object.freeze(env), directives);
  expect(Object.fromEntries(directives)).toEqual({ exclusive: "", requeue: "" });
});
