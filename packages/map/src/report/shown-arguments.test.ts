// The arguments of a Python function are shown in Python syntax.

import { kwargs, python } from "@acme/futures";
import { asFloat } from "@acme/runtime/values";
import { expect, test } from "vitest";
import { zipInputs } from "../inputs/inputs.js";
import { calledFromShell } from "../python/shell-inputs.js";
import { shownArgumentsText, toShownArguments } from "./shown-arguments.js";

const fit = python("analysis:fit");

function shown(args: readonly unknown[], fn = fit, positionalCount?: number): string {
  const inputs = zipInputs(
    fn,
    args.map((value) => [value]),
  );
  const error = Object.assign(new Error(), { positionalCount });
  return shownArgumentsText(toShownArguments({ fn, inputs }, args, error));
}

test("writes values and keywords as Python does", () => {
  const args = [[true, null, Number.NaN], { rate: asFloat(1) }, kwargs({ "a b": "it's", n: 2n })];
  expect(shown(args)).toBe(`[True, None, float('nan')], {'rate': 1.0}, **{'a b': "it's"}, n=2`);
});

test("writes the named inputs of the shell as keywords, unless Python passed them as a dict", () => {
  const args = ["a.csv", { subject: 7 }];
  const fromShell = calledFromShell(fit, [args], 1);
  expect(shown(args, fromShell)).toBe("'a.csv', subject=7");
  expect(shown(args, fromShell, 2)).toBe("'a.csv', {'subject': 7}");
  expect(shown(args, fit, 1)).toBe("'a.csv', subject=7");
});

test("shortens large and circular values", () => {
  const circular: unknown[] = [];
  circular.push(circular);
  expect(shown([new Array(1e5).fill(0), circular])).toBe("[0, 0, 0, 0, 0, ...], [[[...]]]");
  expect(shown([new Float64Array(1e5)])).toMatch(/^<Float64Array\(100000\) .{0,50}>$/);
});
