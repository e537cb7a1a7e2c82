// Serializes calls as pickles. Each task's pickle is joined from a template, which all calls share, and the call's
// own arguments. Arguments are serialized or copied synchronously. `pythonPacker` packs the calls of a Python
// function, and `packByName` those of a JavaScript function that go through Dask's own scheduler.
import { CallWriter, jsCallable, type PickleNode } from "@acme/python";
import { importedName } from "@acme/serialize";
import { ArgumentError } from "../errors.js";
import { type Pack, type PackContext, packWhenKeysKnown } from "../graph/pack.js";
import type { Packer } from "../graph/packers.js";
import { ReferenceResolver, RemoteValue, withCopiedBuffers } from "../graph/references.js";
import type {
  CallsToPack,
  PackedTemplate,
  PackedValue,
  PackingAttempt,
} from "../graph/task-batch.js";
import { getFunctionReference, type PythonFunctionInfo } from "./function-info.js";

/** A Python function, which is a task of its own so that its text is sent once. */
class SourceReference extends RemoteValue {
  readonly info: PythonFunctionInfo;

  constructor(info: PythonFunctionInfo) {
    super();
    this.info = info;
  }

  describe(): string {
    return `the Python function ${getFunctionReference(this.info).name}`;
  }

  override keyFor(session: { sources: { keyOf(info: PythonFunctionInfo): string } }): string {
    return session.sources.keyOf(this.info);
  }
}

/** Returns the packer of a Python function. It throws PythonValueError for unconvertible arguments. */
export const pythonPacker = (info: PythonFunctionInfo): Packer => ({
  pack(calls, context) {
    const target = (names: ReferenceResolver) => names.refOf(new SourceReference(info)) as string;
    return packWhenKeysKnown({ ...calls, keywords: info.keywords }, context, (saved, attempt) =>
      pickleCalls({ ...saved, target, lang: "py" }, attempt),
    );
  },
  mpiUnsupportedReason: () => "ranks is for functions of JavaScript: Python has mpi4py of its own",
});

interface CallsToPickle extends CallsToPack {
  readonly target: (names: ReferenceResolver) => PickleNode;
  readonly keywords: PythonFunctionInfo["keywords"];
  readonly lang: "py" | "js";
}

function pickleCalls(calls: CallsToPickle, context: PackContext): PackingAttempt {
  const { fn, callArgs, shared, target, keywords, lang } = calls;
  const names = new ReferenceResolver(context);
  const writer = new CallWriter({ target: target(names), shared, keywords }, names.refOf);
  const packedArgs = callArgs.map((args) => writer.item(args));
  const waitFor = [...names.waitFor];
  const copyIfDeferred = <V extends PackedValue>(values: readonly V[]) =>
    waitFor.length > 0 ? values : withCopiedBuffers(values);
  const [template] = copyIfDeferred([{ ...writer.template, name: fn.name, lang }]);
  return {
    template: template as PackedTemplate,
    packedArgs: copyIfDeferred(packedArgs),
    warnings: [],
    waitFor,
  };
}

/**
 * Packs calls of a JavaScript function by module and export name, for Dask's own scheduler.
 *
 * @throws ArgumentError if the function does not come from `importFunction`
 */
export const packByName: Pack = async (calls, context) => {
  const { fn } = calls;
  const importedFunction = importedName(fn);
  if (importedFunction === undefined) {
    throw new ArgumentError(
      `${fn.name || "this function"} cannot be sent through Dask's own scheduler, which only forwards ` +
        "what Python can represent: name it with importFunction(url, name), or give python(...)",
    );
  }
  const target = () => jsCallable({ module: importedFunction.url, export: importedFunction.name });
  return packWhenKeysKnown(calls, context, (saved, attempt) =>
    pickleCalls({ ...saved, target, keywords: {}, lang: "js" }, attempt),
  );
};
