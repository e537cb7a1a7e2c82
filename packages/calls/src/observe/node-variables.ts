// A result is outdated when an environment variable that its call read has changed. `hookVariables` records which
// variables the user's own code reads, through a proxy in place of `process.env`.
//
// Copying or enumerating the environment is no read. It shows as a request for all names, followed by
// requests for their descriptors and values in exactly that order.
import workerThreads from "node:worker_threads";
import { nodeObserverLimits } from "../limits.js";
import { type AnyFunction, type HookContext, intercept } from "./node-intercept.js";

/** Names that the language looks up on any object. */
const isProtocol = (name: string): boolean =>
  name === "toJSON" || name === "then" || name in Object.prototype;

/**
 * Decides which of the proxy's accesses are reads by the user's code. A period is one call, or the time between
 * two.
 */
class VariableReads {
  /** The names that code in this executor has set or deleted. */
  readonly changed = new Set<string | symbol>();
  readonly #context: HookContext;
  #period = -1;
  /** How often each name was read by others than the user in this period, or -1 once it is recorded. */
  readonly #counts = new Map<string, number>();
  #names: readonly (string | symbol)[] = [];
  /** The position in `#names` at which an enumeration continues. */
  #next = { descriptor: 0, value: 0 };

  constructor(context: HookContext) {
    this.#context = context;
  }

  #enterPeriod(): void {
    const { period } = this.#context.recording;
    if (period === this.#period) return;
    this.#period = period;
    this.#counts.clear();
    this.#names = [];
  }

  /** What acme sets on behalf of the program still counts when it is read. */
  onChange(name: string | symbol): void {
    if (!this.#context.recording.isSuspended) this.changed.add(name);
  }

  onEnumeration(names: readonly (string | symbol)[]): void {
    if (!this.#context.recording.isOn) return;
    this.#enterPeriod();
    this.#names = names;
    this.#next = { descriptor: 0, value: 0 };
  }

  onRead(name: string | symbol, hook: unknown, part?: "descriptor" | "value"): void {
    const { recording, findCaller } = this.#context;
    if (!recording.isOn || typeof name !== "string") return;
    this.#enterPeriod();
    if (part !== undefined && this.#continuesEnumeration(name, part)) return;
    const count = this.#counts.get(name) ?? 0;
    if (count < 0 || this.changed.has(name) || isProtocol(name)) return;
    const { examinedReads, sampledReads } = nodeObserverLimits;
    const isExamined = count < examinedReads || count % sampledReads === 0;
    const isUsers = isExamined && findCaller(hook as AnyFunction, true) === "user";
    this.#counts.set(name, isUsers ? -1 : count + 1);
    if (isUsers && !name.includes("\0")) recording.add({ kind: "V", path: name });
  }

  #continuesEnumeration(name: string, part: "descriptor" | "value"): boolean {
    const names = this.#names;
    let at = this.#next[part];
    // `const { A, ...rest } = process.env` leaves out the names that it has just read.
    while (at < names.length && names[at] !== name && this.#wasNamed(names[at] as string)) at += 1;
    if (names[at] !== name) return false;
    this.#next[part] = at + 1;
    return true;
  }

  #wasNamed(name: string): boolean {
    return this.#counts.get(name) === -1 || this.changed.has(name);
  }
}

export function hookVariables(context: HookContext): void {
  const reads = new VariableReads(context);
  const { env } = process;
  const handler: ProxyHandler<NodeJS.ProcessEnv> = {
    get(target, name) {
      reads.onRead(name, handler.get, "value");
      return Reflect.get(target, name);
    },
    has(target, name) {
      reads.onRead(name, handler.has);
      return name in target;
    },
    getOwnPropertyDescriptor(target, name) {
      reads.onRead(name, handler.getOwnPropertyDescriptor, "descriptor");
      return Reflect.getOwnPropertyDescriptor(target, name);
    },
    ownKeys(target) {
      const names = Reflect.ownKeys(target);
      reads.onEnumeration(names);
      return names;
    },
    set(target, name, value, receiver) {
      // An object that inherits from the environment gets a property of its own.
      if (receiver !== proxy) return Reflect.set({}, name, value, receiver);
      reads.onChange(name);
      return Reflect.set(target, name, value);
    },
    defineProperty(target, name, descriptor) {
      reads.onChange(name);
      return Reflect.defineProperty(target, name, descriptor);
    },
    deleteProperty(target, name) {
      reads.onChange(name);
      return Reflect.deleteProperty(target, name);
    },
  };
  const proxy = new Proxy(env, handler);
  process.env = proxy;
  keepCloneable(proxy, env);
}

/** A proxy cannot be cloned, so the functions that clone get its target instead. */
export function keepCloneable(proxy: object, target: object): void {
  function unwrap(value: unknown, depth: number = nodeObserverLimits.clonedDepth): unknown {
    if (value === proxy) return target;
    if (typeof value !== "object" || value === null || depth === 0) return value;
    if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return value;
    let copy: object | undefined;
    for (const [key, item] of Object.entries(value)) {
      const unwrapped = unwrap(item, depth - 1);
      if (Object.is(unwrapped, item)) continue;
      copy ??= Array.isArray(value) ? [...value] : { ...value };
      Reflect.set(copy, key, unwrapped);
    }
    return copy ?? value;
  }
  const retry = (args: unknown[], proceed: () => unknown) => {
    try {
      return proceed();
    } catch (error) {
      const [value] = args;
      if ((error as Error | undefined)?.name === "DataCloneError") args[0] = unwrap(value);
      if (Object.is(args[0], value)) throw error;
      return proceed();
    }
  };
  intercept(globalThis, "structuredClone", retry);
  intercept(workerThreads.Worker.prototype, "postMessage", retry);
  intercept(workerThreads, "Worker", (args, proceed) => {
    if (args.length > 1) args[1] = unwrap(args[1]);
    return proceed();
  });
}
