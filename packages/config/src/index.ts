// The public API of this package: settings, units, and reading text files and values.

export { formatBytes } from "@acme/runtime";
export { type UnknownOption, unknownOption } from "@acme/runtime/text";
export { Config } from "./config.js";
export {
  ConfigError,
  type ConfigErrorCode,
  type ConfigErrorOptions,
  describeOrigin,
  type Origin,
} from "./errors.js";
export { homeFolder } from "./files.js";
export { type LoadConfigOptions, loadConfig } from "./load.js";
export { type ValueType, valueTypes } from "./names.js";
export {
  decodePython,
  decodeText,
  readPythonFile,
  readTextFile,
  type TextFile,
} from "./text-file.js";
export {
  convertText,
  findSameNumber,
  looksLikeFalse,
  looksLikeName,
  looksLikePythonConstant,
  looksLikeTuple,
  parseInputNumber,
  pythonNumber,
  type TextValue,
} from "./text-values.js";
export {
  formatDuration,
  formatStamp,
  type ParseBytesOptions,
  type ParseDurationOptions,
  parseBytes,
  parseDurationMs,
  parseExactNumber,
} from "./units.js";
