// What others see of a command line and of options, with the near misses that must stay visible.
import { expect, test } from "vitest";
import { firstPrivateAt, isPrivateOption, publicCommand } from "./private-values.js";

test.each([
  [["--env", "token=a b"], "--env token=…"],
  [["--env=TOKEN=a", "-w", "1"], "--env=TOKEN=… -w 1"],
  [["--export=ALL,A=1,B=2", "job.sh"], "--export=ALL,A=… job.sh"],
  [["--exp", "A=1"], "--exp A=…"],
  [["--export", "NONE"], "--export NONE"],
  [["--prologue", "login a", "--then=curl a"], "--prologue … --then=…"],
  [["--job-option", "--export=ALL,a=1"], "--job-option --export=ALL,a=…"],
  [
    ["--job-option=-v a=1", "--job-option=--qos=long"],
    "--job-option=-v a=… --job-option=--qos=long",
  ],
  [["-c", "KEY='a b' fit {N}"], "-c KEY=… fit {N}"],
  [["-i", "NAME=a b,c", "N=1,2", "--expected=a=b"], "-i NAME=a b,c N=1,2 --expected=a=b"],
])("others see %j as %s", (words, shown) => {
  expect(publicCommand(words).join(" ")).toBe(shown);
  expect(firstPrivateAt(shown)).toBe(-1);
});

test("finds the first private value among joined words", () => {
  expect(firstPrivateAt("map --prologue export A=1 --env B=2")).toBe("map --prologue ".length);
});

test("directives are private only if they assign variables", () => {
  expect(isPrivateOption("jobOptions", ["--qos=long", "--export=A=1"])).toBe(true);
  expect(isPrivateOption("jobOptions", ["--qos=long", "--export=NONE"])).toBe(false);
});
