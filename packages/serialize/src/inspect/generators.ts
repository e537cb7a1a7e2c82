// Every worker gets its own copy of a seeded random generator, so different calls of a map may draw the same
// numbers. To detect that, `findGenerators` finds the generators that a function can reach, and gives access to
// their state.
//
// JavaScript has no standard generator, so one is recognized by its code: a function without parameters that does a
// generator's arithmetic. Its state is the numbers in its variables, and in `this` if it uses that.
import { types } from "node:util";
import { orElse } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { isNativeText } from "./builtins.js";
import { functionName, inspectFunction, valueIn } from "./inspector.js";

export interface FoundGenerator {
  /** The variables through which the function uses it, as in `simulate → random`. */
  readonly name: string;
  /** The closure or object that has the state. */
  readonly owner: object;
  /** Whether its state is a mere counter, as in `Math.sin(seed++)`. */
  readonly counts: boolean;
  state(): number[];
}

/** A value in the search queue. */
interface Reached {
  readonly name: string;
  readonly value: unknown;
  /** The object of which the value is a member, and its name there. */
  readonly holder?: object;
  readonly key?: string;
  /** The words of the code that has led here. Only members with such names are followed. */
  readonly words: ReadonlySet<string>;
  /** Whether its name, or that of the member that has led here, suggests a generator. It is searched first. */
  readonly isLikely?: boolean;
}

/** Matches what generators typically compute: `>>>`, `Math.imul`, `Math.sin`, or `*` and `%` with a large constant. */
const arithmetic = />>>|Math\.(?:imul|sin)\(|[*%]\s*(?:0x[\da-f]{4,}|\d{5,})|\d{5,}n?\s*\*/i;
/** Matches a call that seeds or resets a generator. */
const seeding =
  /[^\w$](?:(?:re|set_?|init_?)?seed|srand|setState|reset|init)\s*\(|\.config\w*\(\s*\{[^}]*seed/i;
/** Libraries bury their generators deep, but under names like these. */
const generatorName = /rand|rng|twister|mersenne/i;

export const looksLikeGenerator = (text: string): boolean => arithmetic.test(text);

const textOf = (fn: object): string => Function.prototype.toString.call(fn);
const wordsOf = (text: string): Set<string> => new Set(text.match(/[A-Za-z_$][\w$]*/g));
const isInspectable = (value: unknown): value is object =>
  Object(value) === value && !types.isProxy(value);

/**
 * Searches the variables and members that `fn` and its arguments lead to. Returns no generators if the function may
 * seed one itself, since its calls then give the same results as a plain loop.
 */
export function findGenerators(fn: object, args: readonly unknown[] = []): FoundGenerator[] {
  const words = wordsOf(textOf(fn));
  const queue: Reached[] = [fn, ...args].map((value, at) => {
    return { name: at === 0 ? "the function" : "an argument", value, words };
  });
  if (!isNativeText(textOf(Math.random)))
    queue.push({ name: "Math.random", value: Math.random, words });
  const seen = new Set<unknown>();
  const found: (FoundGenerator & { readonly variables: readonly string[] })[] = [];
  let otherCode = "";
  const likely: Reached[] = [];
  const add = (...found: Reached[]) => {
    for (const one of found) (one.isLikely ? likely : queue).push(one);
  };
  for (let one = queue.shift(); one !== undefined; one = likely.shift() ?? queue.shift()) {
    const { value, holder } = one;
    if (!isInspectable(value) || seen.has(value)) continue;
    if (seen.add(value).size > serializeLimits.searchedForGenerators) break;
    const text = typeof value === "function" ? textOf(value) : "";
    add(...membersOf(value, one));
    if (text === "" || text.startsWith("class")) continue;
    if (isNativeText(text)) {
      const bound = functionName(value).startsWith("bound ") && inspectFunction(value).bound;
      if (bound) add({ ...one, value: bound.target, holder: Object(bound.self) as object });
      continue;
    }
    const ownWords = wordsOf(text);
    const variables = variablesOf(value, ownWords);
    const self = ownWords.has("this") ? holder : undefined;
    if (isGenerator(value, variables, one.key)) {
      const state = () => numbersIn([self, ...variablesOf(value, ownWords).values()]);
      const counts = text.includes("Math.sin(");
      const names = [...variables.keys()];
      found.push({ name: one.name, owner: self ?? value, counts, state, variables: names });
      if (value !== fn) continue;
    } else otherCode += `${text.slice(text.indexOf("("))}\n`;
    for (const [key, next] of variables) {
      const name = value === fn ? key : extendPath(one.name, key);
      add({
        name,
        value: next,
        words: ownWords,
        isLikely: generatorName.test(`${key} ${one.key}`),
      });
    }
    if (self !== undefined) add(...membersOf(self, { ...one, words: ownWords }));
  }
  if (seeding.test(otherCode)) return [];
  // Assigning one of a generator's variables from other code also counts as seeding it.
  const assigned = new Set(otherCode.match(/(?<!(?:const|let|var) |[.\w$])[\w$]+(?=\s*=[^=>])/g));
  return found.filter(({ variables }) => !variables.some((name) => assigned.has(name)));
}

/** Appends a name to a path, up to two names. Further ones are usually a library's, and mean nothing to the user. */
const extendPath = (path: string, name: string): string =>
  path.includes(" → ") ? path : `${path} → ${name}`;

/** A method such as `next` may leave the arithmetic to helpers. */
function isGenerator(fn: object, variables: ReadonlyMap<string, unknown>, key = ""): boolean {
  const helpers = key.startsWith("next") ? [...variables.values()] : [];
  const functions = [fn, ...helpers.filter((one) => typeof one === "function")];
  const hasParameters = (fn as () => unknown).length > 0;
  return !hasParameters && functions.some((one) => arithmetic.test(textOf(one)));
}

/**
 * Only a getter whose name suggests a generator is run, since a library may make its functions on first use. An
 * engine's `next` is often called by a function that gets it as an argument.
 */
function* membersOf(holder: object, { name, words, key }: Reached): Generator<Reached> {
  const isList = Array.isArray(holder) || ArrayBuffer.isView(holder);
  const hidden = isList
    ? []
    : Object.keys(holder).filter((one) => /^_/.test(one) && generatorName.test(one));
  for (const word of [...words, "next", ...hidden]) {
    let from: object | null = holder;
    while (isInspectable(from) && !Object.hasOwn(from, word)) from = Object.getPrototypeOf(from);
    const value: unknown = generatorName.test(word)
      ? orElse(() => Reflect.get(holder, word), undefined)
      : isInspectable(from) && Object.getOwnPropertyDescriptor(from, word)?.value;
    const isLikely = generatorName.test(`${word} ${key}`);
    if (isInspectable(value)) yield { name, value, holder, key: word, words, isLikely };
  }
}

/** The present values of the captured variables that have one of these names. */
function variablesOf(fn: object, words: ReadonlySet<string>): Map<string, unknown> {
  const variables = new Map<string, unknown>();
  for (const scope of inspectFunction(fn).scopes) {
    if (scope.kind === "Global") continue;
    for (const word of words) {
      if (!variables.has(word) && Object.hasOwn(scope.variables, word))
        variables.set(word, valueIn(scope, word));
    }
  }
  return variables;
}

/** Collects the numbers in these values and the objects within them, up to `generatorStateNumbers`. */
function numbersIn(values: readonly unknown[]): number[] {
  const numbers: number[] = [];
  const queue = new Set<object>([values]);
  for (const holder of queue) {
    const room = serializeLimits.generatorStateNumbers - numbers.length - queue.size;
    if (room <= 0) break;
    const isList = Array.isArray(holder) || types.isTypedArray(holder);
    const members: Iterable<unknown> = isList
      ? holder.slice(0, room)
      : Object.values(Object.getOwnPropertyDescriptors(holder)).map(({ value }) => value);
    for (const one of members) {
      if (typeof one === "number" || typeof one === "bigint") numbers.push(Number(one));
      else if (typeof one === "object" && isInspectable(one)) queue.add(one);
    }
  }
  return numbers;
}
