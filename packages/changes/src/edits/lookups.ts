// `findLookups` follows the configs of a Python map through its code, and lists the entries that calls may use. It
// starts from the mapped function and from what imports run, and enters each function of the user's with the values
// that it is given. A value that goes anywhere else is used whole.
//
// Example: `fit(subject)` has `low = CFG["filter"]["low"]` and `mark(BADS, subject)`, and `mark(table, name)` has
// `table[name]`. Calls then use `CFG["filter"]["low"]`, and the entry of `BADS` that their argument `subject` names.
import type { CodeUse, ConfigKey, Flow, FunctionFlows, ModuleFlows } from "@acme/protocol";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { rerunLimits } from "../limits.js";

export type Step =
  { readonly key: ConfigKey } | { readonly attribute: string } | { readonly argument: string };

/** A config is known by its variable's name, and by the path of its module or one of these. */
export const configOwners = { program: "(program)", call: "(call)" } as const;

interface Place {
  readonly owner: string;
  readonly name: string;
  readonly steps: readonly Step[];
  /** Set if an import may have taken it, and so before the program's changes to the config were made. */
  readonly isEarly?: true;
}

export interface Lookup extends Place {
  /**
   * What calls learn of the entry. With `value`, that is all of it unless it has entries itself. A variable of a
   * module that nothing uses needs only its `presence`.
   */
  readonly depth: "presence" | "value" | "whole";
}

export interface FlowModule {
  readonly path: string;
  readonly flows: ModuleFlows;
  /** The variables that are configs. */
  readonly configs: readonly string[];
}

export interface FlowFacts {
  readonly modules: readonly FlowModule[];
  readonly root: Flow;
  /** The names of the arguments. If undefined, any parameter may get any of them. */
  readonly call?: { readonly positional: readonly string[]; readonly named: readonly string[] };
  readonly held: readonly Flow[];
  readonly uses: readonly CodeUse[];
}

/** Returns undefined if the code may use anything. */
export function findLookups(facts: FlowFacts): readonly Lookup[] | undefined {
  return new Follower(facts).lookups();
}

/** One of the things that an expression may stand for. Null is anything that is none of these. */
type Value =
  | null
  | { readonly key: ConfigKey }
  | { readonly place: Place }
  | { readonly module: string }
  | FunctionValue;

type FunctionValue = { readonly function: number; readonly of: string };

type Values = readonly Value[];

interface Arguments {
  readonly args: readonly Values[];
  readonly keywords: readonly (readonly [name: string, values: Values])[];
  readonly isSpread: boolean;
  readonly isEarly: boolean;
}

interface Scope {
  readonly module: FlowModule;
  /** Undefined for the module's top level. */
  readonly function?: FunctionFlows;
  readonly given?: ReadonlyMap<string, Values>;
  readonly variables: Memo;
  /** Whether it may run during an import. */
  readonly isEarly: boolean;
}

const unknown: Values = [null];
const unknownCall: Arguments = { args: [], keywords: [], isSpread: true, isEarly: true };

const placeAt = (owner: string, name: string): Value => ({ place: { owner, name, steps: [] } });
const argumentNamed = (name: string): Values => [placeAt(configOwners.call, name)];
const withoutExtension = (path: string) => path.replace(/(?:\/__init__)?\.py$/, "");
const lastPart = (name: string) => name.slice(name.lastIndexOf("/"));

/** Remembers values. One that is needed for itself, as in `node = node["next"]`, is used whole. */
class Memo {
  readonly #values = new Map<string, Values | "pending" | "needed">();

  get(key: string, compute: () => Values, useWhole: (values: Values) => void): Values {
    const known = this.#values.get(key);
    if (typeof known === "object") return known;
    this.#values.set(key, known ? "needed" : "pending");
    if (known) return unknown;
    const values = [...new Map(compute().map((one) => [JSON.stringify(one), one])).values()];
    const isNeeded = this.#values.get(key) === "needed";
    this.#values.set(key, values);
    if (isNeeded) useWhole(values);
    return values;
  }
}

class Follower {
  readonly #facts: FlowFacts;
  readonly #modules: ReadonlyMap<string, FlowModule>;
  readonly #byLastName = new Map<string, FlowModule[]>();
  readonly #assigned: ReadonlySet<string>;
  readonly #lookups = new Map<string, Lookup>();
  readonly #loaded = new Map<FlowModule, Scope>();
  readonly #imported = new Set<FlowModule>();
  readonly #entered = new Set<FunctionFlows>();
  readonly #usedWhole = new Set<string>();
  readonly #calls = new Memo();
  #callCount = 0;
  #callDepth = 0;
  #isOpen = false;

  constructor(facts: FlowFacts) {
    this.#facts = facts;
    this.#modules = new Map(facts.modules.map((one) => [one.path, one]));
    for (const one of facts.modules)
      addTo(this.#byLastName, lastPart(withoutExtension(one.path)), one);
    this.#assigned = new Set(facts.modules.flatMap(({ flows }) => flows.assigned));
  }

  lookups(): Lookup[] | undefined {
    const { root, held, uses } = this.#facts;
    const scope = this.#load({ path: "", flows: noFlows, configs: [] });
    for (const one of this.#evaluate(root, scope)) this.#callRoot(one);
    for (const flow of held) this.#useWhole(this.#evaluate(flow, scope));
    const seen = uses.flatMap(([path, use, name]) => {
      const module = this.#modules.get(path);
      return module ? { module, use, name, scope: this.#load(module) } : [];
    });
    // What was reached in a way that the flows do not show may have been used in any way.
    for (const { module, use, name, scope: top } of seen) {
      if (use === "listed" || use === "text" || !this.#imported.has(module)) this.#useScope(top);
      for (const [at, one] of module.flows.functions.entries()) {
        if (use === "ran" && [one.name, "*"].includes(name) && !this.#entered.has(one))
          this.#useWhole([{ function: at, of: module.path }]);
      }
    }
    return this.#isOpen ? undefined : [...this.#lookups.values()];
  }

  #callRoot(root: Value): void {
    const { call } = this.#facts;
    const own = root && "function" in root ? this.#functionOf(root) : undefined;
    const { positional = [], named = own?.named ?? [] } = call ?? {};
    const keywords = named.map((name) => [name, argumentNamed(name)] as const);
    const given = {
      args: positional.map(argumentNamed),
      keywords,
      isSpread: false,
      isEarly: false,
    };
    // An input may also leave a parameter at its default.
    const calls = call || !own?.defaults ? [given] : [given, this.#withDefaults(given, own)];
    for (const one of calls) this.#useWhole(this.#call(root, one));
  }

  #withDefaults({ keywords }: Arguments, { defaults = {} }: FunctionFlows): Arguments {
    const required = keywords.filter(([name]) => !Object.hasOwn(defaults, name));
    return { args: [], keywords: required, isSpread: false, isEarly: false };
  }

  #functionOf(value: FunctionValue): FunctionFlows {
    return this.#modules.get(value.of)?.flows.functions[value.function] as FunctionFlows;
  }

  /** Follows what a module's import runs. */
  #load(module: FlowModule): Scope {
    let scope = this.#loaded.get(module);
    if (scope !== undefined) return scope;
    scope = { module, variables: new Memo(), isEarly: true };
    this.#loaded.set(module, scope);
    const { flows } = module;
    this.#isOpen ||= flows.isOpen;
    const defaults = flows.functions.flatMap((one) => Object.values(one.defaults ?? {}));
    for (const flow of [...flows.stars, ...defaults]) this.#evaluate(flow, scope);
    this.#run(scope);
    return scope;
  }

  #run(scope: Scope): Values {
    const { bindings, uses, steps, returns } = scope.function ?? scope.module.flows;
    for (const name of Object.keys(bindings)) this.#variable(name, scope);
    for (const flow of steps) this.#note(this.#evaluate(flow, scope), "value");
    for (const flow of uses) this.#useWhole(this.#evaluate(flow, scope));
    return returns.flatMap((flow) => this.#evaluate(flow, scope));
  }

  #evaluate(flow: Flow, scope: Scope): Values {
    const found = flow === null ? unknown : this.#valuesOf(flow, scope);
    // Where `from config import CFG` has bound another object than the program's, workers get that too.
    const isImport = flow?.[0] === "attribute" && flow[1]?.[0] === "module";
    const values = scope.isEarly && !isImport ? found.map(asEarly) : found;
    this.#note(values, scope.function ? "value" : "presence");
    return values;
  }

  #valuesOf(flow: NonNullable<Flow>, scope: Scope): Values {
    switch (flow[0]) {
      case "key":
        return [{ key: flow[1] }];
      case "name":
        return this.#variable(flow[1], scope);
      case "global":
        return this.#variable(flow[1], this.#load(scope.module));
      case "scope":
        this.#useScope(scope);
        return unknown;
      case "module":
        return this.#import(flow[1]);
      case "function":
        return [{ function: flow[1], of: scope.module.path }];
      case "variable":
        return [placeAt(configOwners.program, flow[1])];
      case "item":
        return this.#item(this.#evaluate(flow[1], scope), this.#evaluate(flow[2], scope));
      case "attribute":
        return this.#evaluate(flow[1], scope).flatMap((one) => this.#attribute(one, flow[2]));
      case "call":
        return this.#evaluateCall(flow, scope);
    }
  }

  #variable(name: string, scope: Scope): Values {
    const { module, function: own, given } = scope;
    const { bindings } = own ?? module.flows;
    const flows = Object.hasOwn(bindings, name) ? (bindings[name] as readonly Flow[]) : undefined;
    if (own && flows === undefined) return this.#variable(name, this.#load(module));
    const ofModule = (): Values => [
      ...(module.configs.includes(name) ? [placeAt(module.path, name)] : []),
      ...(flows === undefined || this.#assigned.has(name) ? unknown : []),
      ...module.flows.stars.flatMap((one) => this.#evaluate(["attribute", one, name], scope)),
    ];
    const compute = () => [
      ...(own ? (given?.get(name) ?? []) : ofModule()),
      ...(flows ?? []).flatMap((one) => this.#evaluate(one, scope)),
    ];
    return scope.variables.get(name, compute, (values) => this.#useWhole(values));
  }

  /** Any module with the same last name may be meant, since a package's folder need not have its name. */
  #modulesNamed(name: string): FlowModule[] {
    return this.#byLastName.get(lastPart(name)) ?? [];
  }

  #import(name: string): Values {
    const found = this.#modulesNamed(name);
    for (const module of found.flatMap((one) => this.#withPackages(one))) {
      this.#imported.add(module);
      this.#load(module);
    }
    const isPackage = this.#facts.modules.some(({ path }) => path.includes(`${name}/`));
    return found.length > 0 || isPackage ? [{ module: name }] : unknown;
  }

  #withPackages(module: FlowModule): FlowModule[] {
    const folder = withoutExtension(module.path).replace(/\/[^/]*$/, "");
    const above = this.#modules.get(`${folder}/__init__.py`);
    return above && above !== module ? [...this.#withPackages(above), module] : [module];
  }

  /** Whether the name means this one module, and not perhaps an installed one. */
  #isCertain(name: string, [module, ...others]: readonly FlowModule[]): boolean {
    const path = withoutExtension(module?.path ?? "");
    const above = `${path.slice(0, -name.length)}/__init__.py`;
    return others.length === 0 && path.endsWith(name) && !this.#modules.has(above);
  }

  #attribute(owner: Value, attribute: string): Values {
    if (owner !== null && "place" in owner) return this.#stepInto(owner.place, { attribute });
    if (owner === null || !("module" in owner) || attribute.startsWith("__")) {
      // A module's `__name__` and `__file__` lead nowhere.
      if (!/^__(?:name|file|doc)__$/.test(attribute)) this.#useWhole([owner]);
      return unknown;
    }
    const modules = this.#modulesNamed(owner.module);
    const members = modules.flatMap((one) => this.#variable(attribute, this.#load(one)));
    const inner = this.#import(`${owner.module}/${attribute}`).filter((one) => one !== null);
    return [...members, ...inner, ...(this.#isCertain(owner.module, modules) ? [] : unknown)];
  }

  #item(owners: Values, keys: Values): Values {
    this.#useWhole(keys);
    return owners.flatMap((owner) =>
      keys.flatMap((key) => {
        const step = stepOf(key);
        if (owner !== null && "place" in owner && step) return this.#stepInto(owner.place, step);
        this.#useWhole([owner]);
        return unknown;
      }),
    );
  }

  #stepInto(place: Place, step: Step): Values {
    if (place.steps.length < rerunLimits.lookupSteps)
      return [{ place: { ...place, steps: [...place.steps, step] } }];
    this.#useWhole([{ place }]);
    return unknown;
  }

  #evaluateCall(flow: Extract<Flow, readonly ["call", ...unknown[]]>, scope: Scope): Values {
    const [, callee, positional, named, isSpread] = flow;
    const args = positional.map((one) => this.#evaluate(one, scope));
    const keywords = Object.entries(named).map(
      ([name, one]) => [name, this.#evaluate(one, scope)] as const,
    );
    const call = (target: Value) =>
      this.#call(target, { args, keywords, isSpread, isEarly: scope.isEarly });
    if (callee?.[0] !== "attribute" || callee[2] !== "get" || args[0] === undefined)
      return this.#evaluate(callee, scope).flatMap(call);
    return this.#evaluate(callee[1], scope).flatMap((owner) =>
      owner !== null && "place" in owner
        ? [...this.#item([owner], args[0] as Values), ...call(null)]
        : this.#attribute(owner, "get").flatMap(call),
    );
  }

  #call(target: Value, call: Arguments): Values {
    if (target !== null && "function" in target) return this.#enter(target, call);
    const callee = target !== null && "place" in target ? [target] : [];
    this.#useWhole([...callee, ...call.args.flat(), ...call.keywords.flatMap(([, one]) => one)]);
    return unknown;
  }

  #enter(target: FunctionValue, call: Arguments): Values {
    const module = this.#modules.get(target.of) as FlowModule;
    const own = this.#functionOf(target);
    const { isEarly } = call;
    const given = this.#bind(own, call, this.#load(module));
    const run = () => {
      this.#entered.add(own);
      this.#isOpen ||= ++this.#callCount > rerunLimits.followedCalls;
      this.#isOpen ||= this.#callDepth >= rerunLimits.followedCallDepth;
      if (this.#isOpen) return unknown;
      this.#callDepth += 1;
      const returned = this.#run({ module, function: own, given, isEarly, variables: new Memo() });
      this.#callDepth -= 1;
      return [...returned, null];
    };
    const key = JSON.stringify([target, isEarly, [...given]]);
    return this.#calls.get(key, run, (values) => this.#useWhole(values));
  }

  /** Gives each parameter its values. An argument without a parameter of its own is used whole. */
  #bind(own: FunctionFlows, { args, keywords, isSpread }: Arguments, top: Scope) {
    const { positional, named = [], defaults = {} } = own;
    const given = new Map<string, Values>();
    const pairs = [
      ...args.map((values, at) => [positional[at], values] as const),
      ...keywords.map(([name, values]) => [named.find((one) => one === name), values] as const),
    ];
    for (const [name, values] of pairs) {
      if (name === undefined) this.#useWhole(values);
      else given.set(name, values);
    }
    for (const name of [...positional, ...named]) {
      const flow = Object.hasOwn(defaults, name) ? (defaults[name] as Flow) : null;
      getOrInsert(given, name, () => [...this.#evaluate(flow, top), ...(isSpread ? unknown : [])]);
    }
    return given;
  }

  #note(values: Values, depth: Lookup["depth"]): void {
    for (const value of values) {
      if (value === null || !("place" in value)) continue;
      const lookup = { ...value.place, depth };
      this.#lookups.set(JSON.stringify(lookup), lookup);
    }
  }

  /** Code that the flows do not show gets these values. It may call a function, and list a module. */
  #useWhole(values: Values): void {
    this.#note(values, "whole");
    for (const value of values) {
      if (value === null || "place" in value || "key" in value) continue;
      const key = JSON.stringify(value);
      if (this.#usedWhole.has(key)) continue;
      this.#usedWhole.add(key);
      if ("function" in value) this.#useFunction(value);
      else this.#useModule(value.module);
    }
  }

  #useFunction(value: FunctionValue): void {
    const top = this.#load(this.#modules.get(value.of) as FlowModule);
    for (const flow of Object.values(this.#functionOf(value).defaults ?? {}))
      this.#useWhole(this.#evaluate(flow, top));
    this.#useWhole(this.#enter(value, unknownCall));
  }

  #useModule(name: string): void {
    // Its functions may be replaced by any others.
    this.#isOpen ||= this.#assigned.has("*");
    const inside = this.#facts.modules.filter(({ path }) => path.includes(`${name}/`));
    for (const module of [...this.#modulesNamed(name), ...inside])
      this.#useScope(this.#load(module));
  }

  #useScope(scope: Scope): void {
    const { flows, configs } = scope.module;
    for (const name of Object.keys(scope.function?.bindings ?? {}))
      this.#useWhole(this.#variable(name, scope));
    const top = this.#load(scope.module);
    for (const name of [...Object.keys(flows.bindings), ...configs])
      this.#useWhole(this.#variable(name, top).map(asEarly));
    for (const star of flows.stars) this.#useWhole(this.#evaluate(star, top));
  }
}

const asEarly = (value: Value): Value =>
  value !== null && "place" in value ? { place: { ...value.place, isEarly: true } } : value;

/** The step that looks up a key, if that is a literal or an argument of the call. */
function stepOf(key: Value): Step | undefined {
  if (key === null || "key" in key) return key ?? undefined;
  const place = "place" in key ? key.place : undefined;
  const isArgument = place?.owner === configOwners.call && place.steps.length === 0;
  return isArgument ? { argument: place.name } : undefined;
}

const noFlows: ModuleFlows = {
  ...{ bindings: {}, uses: [], steps: [], returns: [] },
  ...{ functions: [], assigned: [], stars: [], isOpen: false },
};
