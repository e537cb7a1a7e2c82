// The options that are tried for the outcome job and for mail.
import { expect, it } from "vitest";
import { readHeader } from "./directives.js";
import { smallJobChoices } from "./small-jobs.js";

const choices = (line: string) =>
  smallJobChoices(readHeader(`#!/bin/sh\n#SBATCH ${line}`, "job.sh")).map((one) => one.join(" "));

it("asks for a GPU only after all smaller jobs, and for the script's size last", () => {
  expect(choices("-p gpu --gres=gpu:4 -c 8 --exclusive -t 2")).toEqual([
    "--partition=gpu --time=5 --ntasks=1 --mem=300M",
    "--time=5 --ntasks=1 --mem=300M",
    "--partition=gpu --time=5 --ntasks=1",
    "--time=5 --ntasks=1",
    "--partition=gpu --time=2 --ntasks=1",
    "--partition=gpu --time=2 --ntasks=1 --gres=gpu:1",
    "--partition=gpu --time=2 --cpus-per-task=8 --exclusive --gres=gpu:4",
  ]);
});

it("leaves the script's reservation only if no size works in it", () => {
  const isReserved = choices("--reservation=course --gpus=2").map((one) => one.includes("=course"));
  expect(isReserved).toEqual([true, true, true, true, false, false, false, false]);
});
