// Advice in the words of a program and of the command `acme`.

import { join } from "node:path";
import { updateText } from "@acme/runs";
import { decodeError, encodeError } from "@acme/serialize";
import { expect, test } from "vitest";
import { CommandTimeoutError } from "../../command/command-errors.js";
import { python } from "../../python/python-function.js";
import { adviseReader, howToGoOn, storedFunctionText } from "./advice.js";

const f = () => 1;

test("whoever typed a command is told a command", () => {
  const goOn = (folder: string) => howToGoOn(folder, "shell").replace("to resume: ", "");
  expect(goOn(join(process.cwd(), "out"))).toBe("npx @acme/acme resume out");
  expect(goOn(process.cwd())).toBe("npx @acme/acme resume .");
  expect(goOn("/data/of all")).toBe("npx @acme/acme resume '/data/of all'");
  expect(howToGoOn("/data/out", "shell", "fit")).toMatch(/acme resume \/data\/out --name fit$/);
  expect(updateText("shell", true)).toMatch(/--accept-new-code .* --output-dir /);
  expect(storedFunctionText(f, "shell")).toContain("--function FILE#f --accept-new-code");
});

test("whoever wrote a program is told what to write", () => {
  expect(howToGoOn("/data/out", "program")).toContain('ParallelMap.resume("/data/out")');
  const named = 'ParallelMap.resume("/data/out", { name: "fit" })';
  expect(howToGoOn("/data/out", undefined, "fit")).toContain(named);
  expect(updateText(undefined, true)).toContain("`resume: { acceptNewCode: true }`");
  const change = "ParallelMap.resume(folder, { fn, resume: { acceptNewCode: true } })";
  expect(storedFunctionText(f)).toContain(change);
  expect(storedFunctionText(python("m:f"), "shell")).toContain("--function FILE#f");
});

test("an error from a worker names flags for the command, and leaves the user's words alone", () => {
  const place = { program: "sim", args: ["timeLimitMs"], host: "n1", folder: "/data" };
  const arrived = () => decodeError(encodeError(new CommandTimeoutError(place, 5, "")).frames);
  expect(adviseReader(arrived(), "shell").message).toMatch(
    /sim timeLimitMs .* raise --time-limit,/,
  );
  expect(adviseReader(arrived(), "program").message).toContain("raise timeLimitMs,");
  expect(adviseReader(arrived(), "shell").stack).not.toContain("raise timeLimitMs");
  expect(Object.keys(arrived())).not.toContain("shellMessage");
});
