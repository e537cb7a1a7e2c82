// Public API of this package: settings from files and the environment, and the units they are written in.
// Nothing else is reachable from outside.

export { type UnknownOption, unknownOption } from "@acme/runtime/text";
export { Config } from "./config.js";
export * from "./errors.js";
export { homeFolder } from "./files.js";
export { type LoadConfigOptions, loadConfig } from "./load.js";
export { decodeText, decodePython, readPythonFile, readTextFile, type TextFile } from "./text-file.js";
export * from "./text-values.js";
export * from "./units.js";
