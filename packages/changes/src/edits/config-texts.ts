// The configs of a Python map are stored as texts, each named by a dependency of the kind `entries`. This file has the
// types of those texts, and of the object through which a plan reads them.
import type { ConfigTree, ProgramConfigs } from "@acme/protocol";

export const argumentPrefix = "argument ";

export interface StoredVariables extends ProgramConfigs {
  /** A hash of all else that identifies the function. */
  readonly rest: string;
}

export interface StoredArgument {
  readonly reference: string;
  readonly tree: ConfigTree;
}

export interface ConfigTexts {
  /** The path of a config that is a file. */
  fileOf(name: string): string | undefined;
  /** Today's state, which is empty if there is no such config. */
  stateOf(name: string): string;
  /** The text of any state. Undefined if it is gone, or is another user's. */
  textOf(state: string | undefined): Buffer | undefined;
  read<T extends StoredVariables | StoredArgument>(state: string | undefined): T | undefined;
}
