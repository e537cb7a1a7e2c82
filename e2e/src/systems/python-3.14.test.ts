// The tests of Python functions, on Python 3.14.
// The interpreter comes from the PATH or from conda-forge.
import { testFunctionsOn } from "./python-release.js";

await testFunctionsOn("3.14");
