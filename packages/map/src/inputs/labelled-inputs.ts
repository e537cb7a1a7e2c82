// The inputs of a map created in Python. Most Python values cannot be represented in JavaScript, so each
// has a label for tables and messages, and an identifying reference that Python resolves.
import type { MappedArgument } from "@acme/protocol";
import { type ArgumentSource, argumentNames, decodeLabel } from "@acme/runs";
import type { Column } from "./call-source.js";
import { callArguments, type Inputs, makeInputs } from "./inputs.js";

/**
 * Builds the inputs of a Python map. Entries of `mappedArguments` that have no references come last; they are shown
 * in the results table but not passed to calls. Those that have no labels are passed but not shown.
 */
export function labelledInputs(count: number, mappedArguments: readonly MappedArgument[]): Inputs {
  const columns: Column[] = [];
  const shared: unknown[] = [];
  const sharedByName: [string, unknown][] = [];
  const perCall: [string, number][] = [];
  const isShown = ({ labels, references }: MappedArgument) => labels.length >= references.length;
  const sources = mappedArguments.flatMap((argument): ArgumentSource[] => {
    const { name, isShared, labels, references } = argument;
    if (isShared) sharedByName.push([name, references[0]]);
    else if (references.length >= labels.length)
      perCall.push([name, columns.push({ name, values: references }) - 1]);
    if (!isShown(argument)) return [];
    if (isShared) return [{ from: "shared", at: shared.push(decodeLabel(labels[0])) - 1 }];
    return [{ from: "own", at: columns.push({ name, values: labels.map(decodeLabel) }) - 1 }];
  });
  sources.push({
    from: "fields",
    at: shared.push(Object.fromEntries(sharedByName)) - 1,
    own: perCall,
  });
  const notes = mappedArguments.filter(isShown).map(({ name, isShared, labels, references }) => {
    if (references.length < labels.length) return `${name}: only in the table`;
    return `${name}: ${isShared ? "same for all calls" : `one per call (${count})`}`;
  });
  const layout = { ownCount: columns.length, arguments: sources, isLabelled: true } as const;
  return makeInputs({ count, layout, columns, shared, description: notes.join(" · ") });
}

/** The columns that hold references instead of labels. Only Python's inputs have any. */
export function referenceColumns({ layout }: Inputs): ReadonlySet<number> {
  const source = layout.isLabelled ? layout.arguments.at(-1) : undefined;
  return new Set(source?.from === "fields" ? source.own.map(([, column]) => column) : []);
}

/** The references of the arguments that all calls share, by name. */
export const sharedReferences = ({ shared }: Inputs) =>
  shared.at(-1) as Readonly<Record<string, string>>;

/** The references of all arguments of one call, by name. */
export const referencesAt = (inputs: Inputs, at: number) =>
  callArguments(inputs, at).at(-1) as Readonly<Record<string, string>>;

export function labelsAt(inputs: Inputs, at: number): Map<string, unknown> {
  const labels = callArguments(inputs, at);
  return new Map(argumentNames(inputs).map((name, k) => [name, labels[k]]));
}
