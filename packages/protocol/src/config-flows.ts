// A call depends only on those entries of a config that it looks up. A config is a dict, dataclass or namespace of
// plain data in Python. This file has the types of the two things that decide about an edit: the entries of each
// config, from `plain_data.py`, and how values flow through the code, from `flows.py`.

/** A key of a dict, or the name of a field. `True` and `1.0` are the same key as `1`. */
export type ConfigKey = string | number | null;

/** A value that has entries. */
export interface ConfigNode {
  /** Whether its entries are attributes, and not items. */
  readonly isRecord: boolean;
  /** A hash of what a lookup may depend on besides its entry: which parts are one object. */
  readonly shape: string;
  /** A hash of the whole value. */
  readonly whole: string;
  readonly entries: readonly (readonly [key: ConfigKey, value: ConfigTree])[];
}

/** A node, or the hash of any other value. */
export type ConfigTree = ConfigNode | string;

/** An expression, reduced to where its value comes from. Null is a value that is not followed. */
export type Flow =
  | null
  | readonly ["key", ConfigKey]
  /** A `name` is a variable of the function or else of its module, and `scope` stands for all of them. */
  | readonly ["name" | "global", string]
  | readonly ["scope"]
  /** The end of a module's path without `.py`, as in `/package/config`. */
  | readonly ["module", string]
  /** A function of the same module, by its position. */
  | readonly ["function", number]
  /** A config that is a variable of the program. */
  | readonly ["variable", string]
  | readonly ["item", owner: Flow, key: Flow]
  | readonly ["attribute", owner: Flow, name: string]
  /** `isSpread` says that the call has further arguments, as with `*args`. */
  | readonly [
      "call",
      callee: Flow,
      args: readonly Flow[],
      keywords: Readonly<Record<string, Flow>>,
      isSpread: boolean,
    ];

export interface ScopeFlows {
  /** All that each variable is given. Arguments are not listed. */
  readonly bindings: Readonly<Record<string, readonly Flow[]>>;
  /** The values that are used in any other way than these flows show. */
  readonly uses: readonly Flow[];
  /** Expressions whose values are dropped, or only tested for being None. */
  readonly steps: readonly Flow[];
  readonly returns: readonly Flow[];
}

/** A function or class, with everything that is nested in it. */
export interface FunctionFlows extends ScopeFlows {
  readonly name: string;
  /** The parameters that can be given by position, and by name. */
  readonly positional: readonly string[];
  readonly named?: readonly string[];
  readonly defaults?: Readonly<Record<string, Flow>>;
}

export interface ModuleFlows extends ScopeFlows {
  readonly functions: readonly FunctionFlows[];
  /** The attributes and globals that its code assigns. `*` is a computed name. */
  readonly assigned: readonly string[];
  /** The modules that it imports with `*`. */
  readonly stars: readonly Flow[];
  /** Whether it may reach any module, or the variables of other functions. */
  readonly isOpen: boolean;
}

/** A variable of a module that is spelled out, or parsed from a `file`. */
export interface ModuleConfig {
  readonly name: string;
  readonly file?: string;
  /** Its one value, or a value for each version of the file. Null if that is no plain data. */
  readonly trees: readonly (ConfigTree | null)[];
}

/** What a notebook or script adds to the flows and configs of its modules. */
export interface ProgramConfigs {
  /**
   * Each function that is sent by value is a module of its own, whose variables are those that it uses. The module
   * at position 3 is called `/3`, and its variable with the empty name is the function.
   */
  readonly functions: readonly ModuleFlows[];
  /** The mapped function. */
  readonly root: Flow;
  /** The functions and modules that objects or arguments hold. */
  readonly held: readonly Flow[];
  readonly variables: readonly (readonly [name: string, tree: ConfigTree])[];
  /** The configs of modules that the program has changed, with the values that calls get. */
  readonly stored: readonly (readonly [path: string, name: string, tree: ConfigTree])[];
}

export interface PickledConfigs extends ProgramConfigs {
  /** The names in `parts` that these configs account for. */
  readonly parts: readonly string[];
  /** The configs that are an argument of all calls. */
  readonly arguments: readonly (readonly [name: string, tree: ConfigTree])[];
  /** The variables and arguments that are a module's config, just as its text or its file has it. */
  readonly origins?: readonly (readonly [
    isArgument: boolean,
    name: string,
    path: string,
    variable: string,
  ])[];
  /** The arguments whose labels are the keys that they would look up. */
  readonly keys: readonly string[];
}
