// The tests of Python functions, on the newest Python of conda-forge.
import { newestMinorVersion } from "../harness/python-environments.js";
import { testFunctionsOn } from "./python-release.js";

await testFunctionsOn(`3.${newestMinorVersion()}`);
