// Text helpers without I/O, which the pure state machines (`core/` folders) and the dashboard may also
// import.
export { callName, callsName, indicesName } from "./call-name.js";
export {
  escapeFormula,
  inputText,
  isMissingText,
  isNumberText,
  roundedText,
  unescapeFormula,
} from "./cells.js";
export { type CsvCell, csvLine } from "./csv.js";
export {
  barText,
  formatBytes,
  formatClock,
  formatWalltime,
  pluralize,
  secondsText,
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
export { type Exemptions, matcherOf, oneOf } from "./name-patterns.js";
export { tsxIn } from "./node-options.js";
export { type UnknownOption, unknownOption } from "./option-names.js";
export { threadVariables } from "./thread-variables.js";
export {
  type Frontend,
  isInShell,
  renderWording,
  type Spelling,
  spellingFor,
  type Wording,
} from "./wording.js";
