// Public API of this package; nothing else is reachable from outside.

export type {
  MaterializedGraph,
  PlacedShuffle,
  ProgressRequest,
  SpecSlab,
  UnplacedShuffle,
  UploadedFile,
} from "@acme/protocol";
export {
  PickleFormatError,
  PythonCrashError,
  PythonError,
  PythonValueError,
  RunSpecError,
} from "./errors.js";
export {
  firstAnswers,
  type MaterializeRequest,
  materializeRequest,
  type PickledGraph,
  requestToWorker,
  runFields,
  thinGraph,
} from "./graphs/materialize-request.js";
export {
  MaterializedReader,
  type PythonGraphFailure,
} from "./graphs/materialized-graph.js";
export { type QuickGraph, quickMaterialize } from "./graphs/quick-materialize.js";
export { pickleLimits, pythonLimits } from "./limits.js";
export {
  type PickleNode,
  PyBuffer,
  PyFloat,
  PyFrozenSet,
  PyGlobal,
  PyObject,
  PyTuple,
  pyCall,
  pyGlobal,
} from "./pickle/nodes.js";
export { readPickle } from "./pickle/read-pickle.js";
export {
  type Pickle,
  type PickleOptions,
  PickleWriter,
  writePickle,
} from "./pickle/write-pickle.js";
export { CallProcess } from "./processes/call-process.js";
export type { PackagePlace, ProcessFiles, ServedFunction } from "./processes/call-types.js";
export {
  FunctionProcess,
  type FunctionProcessOptions,
  type FunctionPython,
} from "./processes/function-process.js";
export type { HeldArrays } from "./processes/held-arrays.js";
export { PythonHelper } from "./processes/materializing-process.js";
export type { LineHub, LineSender } from "./processes/process-line.js";
export {
  type PythonCallRules,
  type PythonImport,
  type PythonSource,
  type PythonTextName,
  pythonArguments,
  pythonText,
  type RunFields,
  sourceCall,
} from "./python-programs.js";
export {
  readProgressRequest,
  schedulerPickles,
  uploadedFile,
} from "./scheduler-pickles.js";
export { layoutFields, readLayout, standardWorkerPlugins } from "./shuffle.js";
export { evaluateSpec, readSpecValue, type SpecSurroundings } from "./specs/evaluate-spec.js";
export {
  type JsReference,
  jsCallable,
  keyNode,
  type RunSpec,
  readRunSpec,
  type Spec,
} from "./specs/run-spec.js";
export {
  CallWriter,
  KeywordArguments,
  type PythonCalls,
  type ReferenceOf,
  type WrittenCall,
} from "./specs/write-calls.js";
export type { ArrayData, PythonArray } from "./values/arrays.js";
export {
  exceptionPayload,
  jsException,
  PythonException,
  pickledException,
  pythonException,
} from "./values/exceptions.js";
export {
  type FieldNote,
  type PartNote,
  pythonFields,
  readFilledFields,
  readPickledFields,
  readPickledNotes,
  readPickledParts,
} from "./values/pickled-fields.js";
export {
  type Frame,
  type FrameColumn,
  type FramePart,
  type FrameValues,
  readPickledFrames,
} from "./values/pickled-frames.js";
export {
  PythonObject,
  readPython,
  readPythonException,
  readPythonPickle,
} from "./values/read-value.js";
export { pythonNode, writePython } from "./values/write-value.js";
