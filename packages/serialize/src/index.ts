// Public API of this package; nothing else is reachable from outside.
export { RemoteError } from "@acme/protocol";
export { type DecodedCall, decodeCall } from "./calls/decode-call.js";
export {
  type CallTemplate,
  type EncodedTemplate,
  encodeItems,
  encodePrimitive,
  encodeTemplate,
  encodeValue,
  encodeValues,
  Item,
  item,
} from "./calls/encode-call.js";

export { decodeError, encodeError } from "./calls/errors.js";
export { SavedValues } from "./calls/saved-values.js";
export { codeChanges, codeHash, formerCodeHash, moduleFilesOf } from "./functions/code-changes.js";
export {
  exportsOf,
  importedName,
  importFunction,
  perWorker,
  registerByValue,
  type TaskOptions,
  task,
  withFirstArgument,
} from "./functions/function-options.js";
export { entryParts, withoutModules } from "./functions/function-outline.js";
export {
  explainFunction,
  type FunctionPart,
  type FunctionReport,
  type PackedFunction,
  type PackedKind,
  type PackOptions,
  packFunction,
} from "./functions/pack-function.js";
export {
  boundArgument,
  holdsSourceText,
  mapTexts,
  relocate,
  withCurrentModules,
} from "./functions/stored-code.js";
export type { EncodeOptions } from "./functions/write-functions.js";
export { type FoundGenerator, findGenerators } from "./inspect/generators.js";
export { moduleNameOf, outlineModule } from "./inspect/outline.js";
export { defaultedParameter, type Parameter, parametersOf } from "./inspect/parameters.js";
export { serializeLimits } from "./limits.js";
export {
  decodeValue,
  type LoadOptions,
  loadFunction,
} from "./load/decode-value.js";
export {
  type ExportReference,
  importModule,
  type LoadedFunction,
  loadExport,
} from "./load/modules.js";
export { type StoredModules, useStoredModules } from "./load/stored-modules.js";
export type { ModuleEvent } from "./load/watch-hooks.js";
export { hasReceivedCode, type ModuleWatch, watchModules } from "./load/watch-modules.js";
export { isPromise, type MaybePromise } from "./maybe-promise.js";
export type { JoinedModules } from "./modules/joined-modules.js";
export { applySetUp } from "./set-up/apply-set-up.js";
export { findSetUp } from "./set-up/find-set-up.js";
export { isUnrelatedSetUp } from "./set-up/repeated-imports.js";
export { findTaskSetUp } from "./set-up/task-set-up.js";
export {
  FunctionShipError,
  type FunctionWarning,
  renamePath,
  type ShipErrorCode,
} from "./ship-error.js";
export { type ClassEncoding, registerClass } from "./values/classes.js";
export type { DecodeOptions } from "./values/decode.js";
export { hashFrames } from "./values/document.js";
export type { EncodedValue } from "./values/encode.js";
