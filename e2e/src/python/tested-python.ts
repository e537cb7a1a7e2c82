// The interpreter that the tests of Python functions use: `python3`, or the release that
// ACME_TEST_PYTHON names, as the systems `python-3.9` and `python-newest` do.
import { interpreterOfRelease } from "../harness/python-environments.js";

export function testedPython(): string {
  const release = process.env.ACME_TEST_PYTHON;
  return release === undefined ? "python3" : interpreterOfRelease(release);
}
