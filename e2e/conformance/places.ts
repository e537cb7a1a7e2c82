// Where the programs of this command and its results lie. It stands in e2e/dist when it runs, and
// what is in Python stays where it was written.
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../", import.meta.url));

/** Folder of the Python programs. */
export const programs = `${root}e2e/conformance/`;

/** What Dask's own scheduler gave is the reference of later runs and of a test, so these are committed. */
export const results = {
  cases: `${root}e2e/conformance/recorded/programs.json`,
  daskTests: `${root}e2e/conformance/recorded/dask-tests.json`,
};

export const page = `${root}docs/reference/python-conformance.md`;
