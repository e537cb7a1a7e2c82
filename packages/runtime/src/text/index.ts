// Text helpers without I/O, which the pure state machines (`core/` folders) and the dashboard may also
// import.
export { callName, indicesName } from "./call-name.js";
export { inputText, isNumberText, roundedText, withoutFormula } from "./cells.js";
export {
  barText,
  counted,
  formatBytes,
  formatClock,
  formatWalltime,
  shellQuote,
  shortenEnd,
  shortenMiddle,
  sizeText,
} from "./format.js";
export { isInMilliseconds, longFlag, type MapOption, type OptionCheck } from "./map-option.js";
export {
  type ComputeOptionName,
  computeOptionNames,
  type MapOptionWith,
  mapFlagGroups,
  mapOptions,
} from "./map-option-table.js";
export { tsxIn } from "./node-options.js";
export { type UnknownOption, unknownOption } from "./option-names.js";
export { threadVariables } from "./thread-variables.js";
export {
  type Frontend,
  isInShell,
  type Spelling,
  spellingFor,
  type Wording,
  worded,
} from "./wording.js";
