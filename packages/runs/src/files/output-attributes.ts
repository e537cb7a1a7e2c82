// A result's HDF5 file has attributes that describe the returned value: the names of its outputs, their Python
// types, its form, and which outputs are in separate files. `outputAttributes` builds them, and `outputInfoIn`
// reads them.
import type { FileSummary } from "@acme/hdf5";
import type { ResultForm } from "./result-form.js";
import { isFileName, separateOutputs } from "./result-names.js";
import type { PythonTypes } from "./result-values.js";

/** See `WrittenResult`. */
export interface OutputInfo {
  readonly apart: readonly string[];
  readonly names: readonly string[];
  readonly types: PythonTypes | undefined;
  readonly form: ResultForm | undefined;
}

/** The attributes that hold JSON. */
const attributeNames = { names: "output_names", types: "python_types", form: "result_form" };

export const outputAttributes = ({ apart, names = [], types, form }: Partial<OutputInfo>) => ({
  ...separateOutputs(apart),
  ...(names.length === 0 ? {} : { [attributeNames.names]: JSON.stringify(names) }),
  ...(types && { [attributeNames.types]: JSON.stringify(types) }),
  ...(form && { [attributeNames.form]: JSON.stringify(form) }),
});

export function outputInfoIn({ attributes }: FileSummary): {
  readonly [Name in keyof OutputInfo]?: NonNullable<OutputInfo[Name]>;
} {
  const outputEntries = [...attributes].filter(([name]) => /^result_\d+$/.test(name));
  // The file is untrusted, so reject paths, which could lead out of the folder.
  const apart = outputEntries.map(([, file]) => file).filter(isFileName);
  const parsed = Object.entries(attributeNames).flatMap(([key, name]) => {
    const text = attributes.get(name);
    return typeof text === "string" ? [[key, JSON.parse(text)]] : [];
  });
  return { ...(apart.length > 0 && { apart }), ...Object.fromEntries(parsed) };
}
