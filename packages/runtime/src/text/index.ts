// The pure part of this package, which cores and the dashboard may import too.
export { counted, formatBytes, shellQuote, shortenMiddle } from "./format.js";
export { tsxIn } from "./node-options.js";
export { unknownOption } from "./option-names.js";
