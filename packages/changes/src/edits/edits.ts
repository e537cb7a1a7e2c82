// Not every edit of code or of a config outdates a result. This file has the types that say what edits have changed
// since a result, and the rule by which a changed entry concerns only some calls.
import type { ConfigKey } from "@acme/protocol";
import type { Dependency } from "../model/dependency.js";
import type { KeyConditions } from "./entry-changes.js";

/** The code and the configs that a result was computed with, or that the user has accepted for it. */
export interface Basis {
  readonly code: string | undefined;
  /** The states of the dependencies of the kind `entries`, by name. */
  readonly entries: ReadonlyMap<string, string>;
}

export interface EntryEdit {
  /** As in `CFG['gain'] in config.json changed`. */
  readonly reason: string;
  /** Files and arguments are data. Variables and the texts of modules are code. */
  readonly of: "code" | "data";
  readonly conditions?: KeyConditions;
  /** For an argument, the value that the calls had. One that still has it is not concerned. */
  readonly argument?: readonly [name: string, reference: string];
  /** Set if only calls that drew from a random stream are concerned, which follows from all their arguments. */
  readonly ifDrawn?: true;
}

export interface Edits {
  /** Whether the function is the same, apart from its modules and the entries of its configs. */
  readonly isSameFunction: boolean;
  /** What differs in the code that counts of the modules. Undefined if they cannot be compared. */
  readonly inModules?: readonly string[] | undefined;
  readonly entries: readonly EntryEdit[];
}

/** Today's arguments of one call. Undefined is what cannot be told. */
export interface CallArguments {
  /** The keys that a parameter may stand for. */
  keysOf(parameter: string): readonly ConfigKey[] | undefined;
  referenceOf(parameter: string): string | undefined;
}

export const isSameCode = ({ isSameFunction, inModules }: Edits): boolean =>
  isSameFunction && inModules?.length === 0;

/** Whether an edit concerns a call, if that has not drawn from a random stream. */
export function concerns({ conditions = [], argument }: EntryEdit, call: CallArguments): boolean {
  if (argument && call.referenceOf(argument[0]) === argument[1]) return false;
  return conditions.every(([parameter, key]) => call.keysOf(parameter)?.includes(key) !== false);
}

/** Returns the basis after these states have replaced its own. */
export function withStates(basis: Basis, states: readonly Dependency[]): Basis {
  const version = states.find(([kind]) => kind === "version")?.[2];
  const entries = states.flatMap(([kind, name, state]) =>
    kind === "entries" ? [[name, `${state}`] as const] : [],
  );
  return {
    code: typeof version === "string" ? version : basis.code,
    entries: new Map([...basis.entries, ...entries]),
  };
}
