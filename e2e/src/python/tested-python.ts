// The interpreter that the tests of Python functions use: `python3`, or the release that
// ACME_TEST_PYTHON names, as the systems `python-3.9` and `python-3.14` do.
import { installShared, interpreterOfRelease } from "../harness/python-environments.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

export function testedPython(): string {
  const release = process.env.ACME_TEST_PYTHON;
  return release === undefined ? "python3" : interpreterOfRelease(release);
}

let withPackages: string | undefined;

/** With NumPy, pandas and joblib; skips the test where they cannot be installed. */
export function pythonWithPackages(context: SkippableContext): string {
  try {
    withPackages ??=
      process.env.ACME_TEST_PYTHON === undefined
        ? installShared("python").python
        : installShared("functions", testedPython()).python;
    return withPackages;
  } catch (error) {
    skipWithReason(context, "NumPy, pandas and joblib cannot be installed here", error);
    return "";
  }
}
