// Advice in the syntax of programs and of the `acme` command.

import { join } from "node:path";
import { CommandTimeoutError } from "@acme/calls";
import { python } from "@acme/futures";
import { commandText } from "@acme/runtime";
import { decodeError, encodeError } from "@acme/serialize";
import { expect, test } from "vitest";
import { spellChoices } from "../rerun/refusal.js";
import {
  adaptErrorToFrontend,
  debugHint,
  inputsText,
  resumeHint,
  storedFunctionText,
  summaryText,
  viewResultsHint,
} from "./advice.js";

const f = () => 1;

test("advice for the command line uses commands and flags", () => {
  const goOn = (folder: string) =>
    resumeHint(folder, "shell").replace(`to resume: ${commandText("acme")} `, "");
  expect(goOn(join(process.cwd(), "out"))).toBe("resume out");
  expect(goOn(process.cwd())).toBe("resume .");
  expect(goOn("/data/of all")).toBe("resume '/data/of all'");
  expect(resumeHint("/data/out", "shell", "fit")).toMatch(/ resume \/data\/out --name fit$/);
  expect(storedFunctionText(f, "shell")).toContain("--function FILE#f --accept-new-code");
});

test("advice for programs uses JavaScript syntax", () => {
  expect(resumeHint("/data/out", "program")).toContain('ParallelMap.resume("/data/out")');
  const named = 'ParallelMap.resume("/data/out", { name: "fit" })';
  expect(resumeHint("/data/out", undefined, "fit")).toContain(named);
  const change = "ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })";
  expect(storedFunctionText(f)).toContain(change);
  expect(storedFunctionText(python("m:f"), "shell")).toContain("--function FILE#f");
});

test.each([
  ["shell", "--update", "--accept-new-code", "--output-dir"],
  ["python", "update=True", "accept_new_code=True", "output_dir"],
  [undefined, "`resume: { update: true }`", "`resume: { acceptNewCode: true }`", "outputDir"],
] as const)("the ways on after a change, for %s", (advice, update, acceptNewCode, outputDir) => {
  expect(spellChoices({ options: { advice } })).toMatchObject({ update, acceptNewCode, outputDir });
});

test("a worker's error names flags on the command line, and keeps the user's text", () => {
  const place = { program: "sim", args: ["timeLimitMs"], host: "n1", folder: "/data" };
  const arrived = () => decodeError(encodeError(new CommandTimeoutError(place, 5, "")).frames);
  expect(adaptErrorToFrontend(arrived(), "shell").message).toMatch(
    /sim timeLimitMs .* raise --time-limit,/,
  );
  expect(adaptErrorToFrontend(arrived(), "program").message).toContain("raise timeLimitMs,");
  expect(adaptErrorToFrontend(arrived(), "shell").stack).not.toContain("raise timeLimitMs");
  expect(Object.keys(arrived())).not.toContain("shellMessage");
});

test("the results are shown by a command, and in Python by a method", () => {
  expect(viewResultsHint("/data/out", "program", "fit")).toContain(
    "results /data/out --name fit --report",
  );
  expect(viewResultsHint("/data/out", "python")).toMatch(
    /\.report\(\) .* acme_js\.open_run\("\/data\/out"\)$/,
  );
});

test.each([
  [
    "argument 1.lr: one per call (3) · argument 1.{depth, seed}: same for all calls",
    "lr: one per call (3) · depth, seed: same for all calls",
  ],
  ["argument 1: one per call (3)", ""],
  [
    "x: one per call (3) · argument 2: same for all calls",
    "x: one per call (3) · argument 2: same for all calls",
  ],
])("names inputs as the user does: %s", (description, text) => {
  expect(inputsText(description)).toBe(text);
});

test.each([
  [1, 0, "computed 1 call of f; results are in out/f.h5"],
  [5, 3, "computed 2 calls of f, kept 3 from before; results are in out/f.h5"],
  [1, 1, "the result already exists in out/f.h5"],
])("summarizes %i results, of which %i were kept", (done, resumed, text) => {
  expect(summaryText("f", { done, resumed, failed: 0 }, `${process.cwd()}/out/f.h5`)).toBe(text);
});

test("does not claim that all results exist if the remaining calls have failed again", () => {
  expect(summaryText("f", { done: 3, resumed: 3, failed: 1 }, "/data/f.h5")).toBe(
    "computed 0 calls of f, kept 3 from before; results are in /data/f.h5",
  );
});

test("suggests acme debug only where it can run the call", () => {
  const run = { paths: { folder: "/data/of all" }, nameInFolder: "fit", hasStoredInputs: true };
  expect(debugHint({ index: 17 }, run, "shell")).toMatch(/ debug '\/data\/of all' 17 --name fit$/);
  expect(debugHint({ index: 17 }, { ...run, hasStoredInputs: false }, "shell")).toBe("");
  expect(debugHint({ index: 3, taskId: 17 }, undefined, "python")).toBe("to debug: pmap.debug(3)");
});
