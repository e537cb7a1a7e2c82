// Asks V8 about functions of this very process: where they are, which variables they captured, what
// they are bound to, in which script they stand. The debugger is on for moments only. What follows
// from the answers is not known here.
import type inspector from "node:inspector";
import type v8 from "node:v8";
import { runInThisContext } from "node:vm";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";
import { builtinModule } from "../modules/native-import.js";
import { FunctionShipError } from "../ship-error.js";
import { isNativeText } from "./builtins.js";
import { type AnyNode, childrenOf, type FunctionNode, type ScriptText } from "./syntax.js";

/** One scope of a function, innermost first; the object holds live values. */
export interface FunctionScope {
  /** V8's word, such as `Closure (make)`, `Block`, `Module`, `Script` or `Global`. */
  readonly kind: string;
  readonly variables: Record<string, unknown>;
}

/** The value of a variable; undefined while it is not initialised. */
export function valueIn({ variables }: FunctionScope, name: string): unknown {
  try {
    return variables[name];
  } catch {
    return undefined;
  }
}

/** The name that a function has by itself. */
export function functionName(fn: object): string {
  const name: unknown = Object.getOwnPropertyDescriptor(fn, "name")?.value;
  return typeof name === "string" ? name : "";
}

/** What V8 knows about a function. */
export interface InspectedFunction {
  /** Position of the parameter list or the class keyword; undefined for native code. */
  readonly position: { scriptId: string; line: number; column: number } | undefined;
  readonly scopes: readonly FunctionScope[];
  readonly bound: { target: object; self: unknown; args: readonly unknown[] } | undefined;
}

/** A script as V8 runs it: always JavaScript, whatever it was written in. */
export interface LoadedScript extends ScriptText {
  readonly url: string;
  readonly sourceMapUrl: string;
}

const slot = Symbol.for("acme.serialize.slot");
/**
 * The inspector evaluates in the main context of a thread. Test runners load modules into others, each
 * with a `globalThis` of its own.
 */
const held = runInThisContext("globalThis") as Record<symbol, unknown>;
const group = "acme.serialize";
const store = `function () { globalThis[Symbol.for("acme.serialize.slot")] = this; }`;
const scripts = new LruMap<string, LoadedScript>(serializeLimits.parsedScripts);
/** How the script of what `new Function` and its like make begins. It has no name, which nobody need be asked for. */
const generated = /^\((async )?function\*? anonymous\([\s\S]*?\n\) \{\n/;

/** Looks at a function. Synchronous; about 0.1 ms. */
export function inspectFunction(target: object): InspectedFunction {
  try {
    held[slot] = target;
    const expression = `globalThis[Symbol.for("acme.serialize.slot")]`;
    const handle = ask<{ result: RemoteObject }>("Runtime.evaluate", {
      expression,
      objectGroup: group,
    }).result;
    const { internalProperties: internal = [] } = ask<{
      internalProperties?: readonly { readonly name: string; readonly value?: RemoteObject }[];
    }>("Runtime.getProperties", { objectId: handle.objectId, ownProperties: true });
    const find = (name: string) => internal.find((property) => property.name === name)?.value;
    return {
      position: position(find("[[FunctionLocation]]")),
      scopes: readScopes(find("[[Scopes]]")),
      bound: readBound(find),
    };
  } finally {
    delete held[slot];
    if (session !== undefined) ask("Runtime.releaseObjectGroup", { objectGroup: group });
  }
}

/**
 * The script a function is in. The first unknown script that does not run right now costs tens of
 * milliseconds, as do scripts that were loaded after it.
 */
export function loadedScript(id: string, fn: object): LoadedScript {
  const known = scripts.get(id);
  if (known !== undefined) return known;
  const source = scriptText(fn);
  if (source !== undefined) {
    const isGenerated = generated.test(source) && sourceMapUrl(source) === "";
    if (isGenerated || announced.has(id)) return keep(id, source);
    const running = runningScript(id, fn, source);
    if (running !== undefined) return running;
  }
  debug();
  const { scriptSource } = ask<{ scriptSource: string }>("Debugger.getScriptSource", {
    scriptId: id,
  });
  return keep(id, scriptSource);
}

/**
 * A script that is on the stack right now, as that of a closure is where it is written into the
 * call that sends it: V8 tells those in half a millisecond, and all scripts in forty.
 */
function runningScript(id: string, fn: object, source: string): LoadedScript | undefined {
  const mapUrl = sourceMapUrl(source);
  if (mapUrl === undefined) return undefined;
  // Without it exceptions have no stack.
  ask("Runtime.enable", {});
  const thrown = ask<{ exceptionDetails?: { stackTrace?: { callFrames: ParsedScript[] } } }>(
    "Runtime.evaluate",
    { expression: "throw 0", silent: true },
  );
  ask("Runtime.disable", {});
  const frames = thrown.exceptionDetails?.stackTrace?.callFrames ?? [];
  const url = frames.find(({ scriptId }) => scriptId === id)?.url ?? "";
  if (url === "") return undefined;
  const isModule = inspectFunction(fn).scopes.some(({ kind }) => kind === "Module");
  const script = { id, url, isModule, source, sourceMapUrl: mapUrl };
  scripts.set(id, script);
  return script;
}

function keep(id: string, source: string): LoadedScript {
  const { url = "", isModule = false, sourceMapURL = "" } = announced.get(id) ?? {};
  const script = { id, url, isModule, source, sourceMapUrl: sourceMapURL };
  scripts.set(id, script);
  return script;
}

/** The real object behind a remote one, not a copy. */
function real(remote: RemoteObject | undefined): unknown {
  if (remote?.objectId === undefined) return primitive(remote);
  ask("Runtime.callFunctionOn", { objectId: remote.objectId, functionDeclaration: store });
  return held[slot];
}

function primitive(remote: RemoteObject | undefined): unknown {
  const text = remote?.unserializableValue;
  if (text === undefined) return remote?.value;
  return text.endsWith("n") ? BigInt(text.slice(0, -1)) : Number(text);
}

function position(remote: RemoteObject | undefined): InspectedFunction["position"] {
  const at = remote?.value as
    | { scriptId: string; lineNumber: number; columnNumber: number }
    | undefined;
  if (at === undefined) return undefined;
  return { scriptId: at.scriptId, line: at.lineNumber, column: at.columnNumber };
}

function readScopes(remote: RemoteObject | undefined): FunctionScope[] {
  if (remote === undefined) return [];
  const list = Array.from(
    real(remote) as ArrayLike<{ description?: string; object?: Record<string, unknown> }>,
  );
  return list.flatMap(({ description = "", object: variables }) =>
    variables === undefined ? [] : [{ kind: description, variables }],
  );
}

function readBound(find: (name: string) => RemoteObject | undefined): InspectedFunction["bound"] {
  const target = find("[[TargetFunction]]");
  if (target === undefined) return undefined;
  const args = real(find("[[BoundArgs]]")) as ArrayLike<unknown>;
  return {
    target: real(target) as object,
    self: real(find("[[BoundThis]]")),
    args: Array.from(args ?? []),
  };
}

/** What a stop inside of a function finds, under a name that any code of this process can reach. */
interface Probe {
  readonly fn: object;
  readonly args: readonly unknown[];
  readonly end: (self: unknown) => boolean;
}

const probeSlot = Symbol.for("acme.serialize.this");
const heldProbe = globalThis as unknown as Record<symbol, Probe | undefined>;
const probe = `globalThis[Symbol.for("acme.serialize.this")]`;
/** Ends what somehow went on all the same. */
const timeoutMs = 1_000;
/** A loop that sends one function after another pays for the debugger once. */
const lingerMs = 200;
/** More than parameters in front of a rest parameter, which takes any number. */
const argumentCount = 64;

/** An arrow function has one for good. */
const known = new WeakMap<object, { readonly self: unknown }>();

/**
 * The `this` that an arrow function uses, or undefined if it cannot be found. V8
 * shows it to nobody but a debugger that has stopped inside, so the function is begun, looked at, and
 * ended before it has done anything.
 *
 * @param fn - the function
 * @param node - its syntax, which must use `this`
 */
export function lexicalThis(fn: object, node: FunctionNode): { self: unknown } | undefined {
  if (node.params.some(hasComputedKey)) return undefined;
  const found = known.get(fn) ?? stopInside(fn);
  if (found !== undefined) known.set(fn, found);
  return found;
}

// Such keys are computed before there is anything to stop at; defaults are not, as no argument lacks.
function hasComputedKey(node: AnyNode): boolean {
  return (node.type === "Property" && node.computed) || childrenOf(node).some(hasComputedKey);
}

function stopInside(fn: object): { self: unknown } | undefined {
  const places = placesToStop(fn);
  // It would do all that it does.
  if (places.length === 0) return undefined;
  let found: { self: unknown } | undefined;
  const end = (self: unknown): boolean => {
    found = { self };
    // Works as soon as the function goes on; the evaluation below is as far as it reaches.
    ask("Runtime.terminateExecution", {});
    return false;
  };
  heldProbe[probeSlot] = { fn, args: Array(argumentCount).fill(anything), end };
  const stops: string[] = [];
  try {
    for (const location of places) {
      const set = { location, condition: `${probe}?.end(this)` };
      stops.push(ask<{ breakpointId: string }>("Debugger.setBreakpoint", set).breakpointId);
    }
    begin();
  } finally {
    for (const breakpointId of stops) ask("Debugger.removeBreakpoint", { breakpointId });
    delete heldProbe[probeSlot];
  }
  return found;
}

function begin(): void {
  const expression = `(({ fn, args }) => fn(...args))(${probe})`;
  try {
    ask("Runtime.evaluate", { expression, silent: true, timeout: timeoutMs });
  } catch {
    // How an evaluation answers that was ended.
  }
}

/** All of them, since where a function begins depends on its arguments. */
function placesToStop(fn: object): readonly object[] {
  const { position } = inspectFunction(fn);
  if (position === undefined) return [];
  const { scriptId, line: lineNumber, column: columnNumber } = position;
  debug(lingerMs);
  const { locations } = ask<{ locations: object[] }>("Debugger.getPossibleBreakpoints", {
    start: { scriptId, lineNumber, columnNumber },
    restrictToFunction: true,
  });
  return locations;
}

/** Can be taken apart by any pattern, and lacks nothing. */
const anything: unknown = new Proxy(() => {}, {
  get: (_, key) => {
    if (key === Symbol.toPrimitive) return () => 1;
    return key === Symbol.iterator ? () => Array(argumentCount).fill(anything).values() : anything;
  },
});

/** A script that V8 has told of. */
interface ParsedScript {
  readonly scriptId: string;
  readonly url: string;
  readonly isModule?: boolean;
  readonly sourceMapURL?: string;
}

/** A value of this process as the inspector names it. */
interface RemoteObject {
  readonly objectId?: string;
  readonly value?: unknown;
  readonly description?: string;
  readonly unserializableValue?: string;
}

/** Scripts that were there when the debugger was on, by V8's id. */
const announced = new Map<string, ParsedScript>();
let session: inspector.Session | undefined;
let isDebugging = false;
let lingering: NodeJS.Timeout | undefined;

/**
 * Sends one command and gives its answer: a session on its own thread is answered at once.
 *
 * @throws what V8 says against it; FunctionShipError where there is no inspector
 */
function ask<T>(method: string, parameters: object): T {
  session ??= connect();
  let failure: Error | null = null;
  let answer: object | undefined;
  const sender = session as unknown as {
    post(m: string, p: object, done: (error: Error | null, result?: object) => void): void;
  };
  sender.post(method, parameters, (error, result) => {
    failure = error;
    answer = result;
  });
  if (failure !== null) throw failure;
  return answer as T;
}

/**
 * Turns the debugger on, which takes tens of milliseconds, for the rest of this synchronous block: it
 * slows every await several times.
 *
 * @param lingerMs - so much longer, for those that may ask again soon
 */
function debug(lingerMs = 0): void {
  const wasDebugging = isDebugging;
  if (!wasDebugging) {
    // All that are still there are told of again.
    announced.clear();
    ask("Debugger.enable", {});
  }
  isDebugging = true;
  if (lingerMs > 0) {
    clearTimeout(lingering);
    lingering = setTimeout(stopDebugging, lingerMs).unref();
  } else if (!wasDebugging) {
    queueMicrotask(() => {
      if (lingering === undefined) stopDebugging();
    });
  }
}

function stopDebugging(): void {
  lingering = undefined;
  isDebugging = false;
  ask("Debugger.disable", {});
}

function connect(): inspector.Session {
  let opened: inspector.Session;
  try {
    // Loaded only now: runtimes without it must still be able to load functions and values.
    const { Session } = builtinModule("node:inspector") as typeof inspector;
    opened = new Session();
    opened.connect();
  } catch (cause) {
    throw new FunctionShipError("NO_INSPECTOR", {
      what: "functions cannot be examined here: this runtime does not offer node:inspector",
      hint:
        "name the function instead: importFunction(new URL('./tasks.js', import.meta.url), " +
        "'name'); under --permission that is the only way",
      cause,
    });
  }
  const listen = opened as unknown as {
    on(event: string, listener: (message: { params: ParsedScript }) => void): void;
  };
  listen.on("Debugger.scriptParsed", ({ params }) => announced.set(params.scriptId, params));
  return opened;
}

/**
 * V8's own functions about functions. To compare texts would not do instead: the same text elsewhere is
 * another function, with other variables around it and another place in the stacks of errors.
 */
interface Natives {
  place(fn: object): string;
  source(fn: object): unknown;
}

let natives: Natives | undefined;
/** V8 does not let us, or there is no V8. */
let isRefused = false;

/**
 * The script and position of a function's code: the same for all closures of one place, and for no
 * other code of this process. Takes a tenth of a microsecond, the inspector a tenth of a millisecond.
 *
 * @param fn - not a class
 * @returns undefined for native, bound and proxied functions, and where it cannot be told
 */
export function codePlace(fn: object): string | undefined {
  return asked(fn, (v8) => v8.place(fn));
}

/**
 * The text of the whole script of a function, for which the inspector has to list all scripts.
 *
 * @returns undefined where {@link codePlace} tells nothing
 */
function scriptText(fn: object): string | undefined {
  const text = asked(fn, (v8) => v8.source(fn));
  return typeof text === "string" ? text : undefined;
}

function asked<T>(fn: object, question: (v8: Natives) => T): T | undefined {
  // V8 ends the process when it is asked about what is no function of a script.
  if (isNativeText(Function.prototype.toString.call(fn))) return undefined;
  if (isRefused) return undefined;
  natives ??= compileNatives();
  try {
    return natives && question(natives);
  } catch {
    // V8 drops bytecode that was not used for long, and cannot read this text again by itself.
    natives = compileNatives();
    return natives && question(natives);
  }
}

function compileNatives(): Natives | undefined {
  try {
    const made = withNativesSyntax(() => {
      const place = "return %FunctionGetScriptId(fn) + ':' + %FunctionGetScriptSourcePosition(fn)";
      const asks = {
        place: new Function("fn", place),
        source: new Function("fn", "return %FunctionGetScriptSource(fn)"),
      } as unknown as Natives;
      // Each is read by V8 with its first call, and tried on something whose answer is known.
      const knows = String(asks.source(compileNatives)).includes("compileNatives");
      return knows && /^\d+:\d+$/.test(asks.place(compileNatives)) ? asks : undefined;
    });
    if (made !== undefined) return made;
  } catch {
    // Not V8, or a process that may not make code from text.
  }
  isRefused = true;
  return undefined;
}

/** V8 does not tell its flags: the flag is set, and taken back, only if the code fails without it. */
function withNativesSyntax<T>(compile: () => T): T {
  try {
    return compile();
  } catch (error) {
    if ((error as Error).name !== "SyntaxError") throw error;
  }
  const { setFlagsFromString } = builtinModule("node:v8") as typeof v8;
  setFlagsFromString("--allow-natives-syntax");
  try {
    return compile();
  } finally {
    setFlagsFromString("--no-allow-natives-syntax");
  }
}

const comment = "//# sourceMappingURL=";

/**
 * The source map that a script names in its last line.
 *
 * @returns "" if it names none; undefined if such words stand elsewhere too, which V8 has to read
 */
export function sourceMapUrl(source: string): string | undefined {
  const start = source.lastIndexOf(`\n${comment}`);
  const code = start < 0 ? source : source.slice(0, start);
  if (/source(Mapping)?URL/.test(code)) return undefined;
  if (start < 0) return "";
  const url = source.slice(start + 1 + comment.length).trimEnd();
  // Whatever could end a text or a longer comment is none of it.
  return /^[\w.:;,/+=%-]*$/.test(url) ? url : undefined;
}
