// Only the file and variable accesses of the user's code and its packages are dependencies of a call, not those of
// Node or acme. `callerFinder` returns a function with which a hook finds out from the stack who called it.
import { fileURLToPath } from "node:url";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { nodeObserverLimits } from "../limits.js";
import type { Owner } from "./node-packages.js";

/** `node` is Node's own work for another operation. `nobody` means that the event loop called directly. */
export type Caller = "user" | "package" | "acme" | "loader" | "node" | "nobody";

/**
 * @param hook - the running function; only the frames below it count
 * @param isDirect - if true, Node counts as the caller even where it works for another
 */
export type FindCaller = (hook: (...args: never[]) => unknown, isDirect?: boolean) => Caller;

type Sites = readonly NodeJS.CallSite[];

/** acme's replacements for functions of `fs`, which capture output or serve stored modules, only pass calls on. */
const isStandIn = (site: NodeJS.CallSite): boolean =>
  /^(?:read|write|append)FileSync\d*$/.test(site.getFunctionName() ?? "");

/** Parts of Node whose uses are either recorded as a whole, like `cp`, or not the program's, like source maps. */
const internalPattern =
  /^node:(?:assert|internal\/(?:fs\/(?!utils|promises)|source_map|assert|errors|util\/inspect))/;

export function callerFinder(ownerOf: (file: string) => Owner): FindCaller {
  const paths = new Map<string, string>();
  const pathOf = (name: string) =>
    name.startsWith("file:")
      ? getOrInsert(paths, name, () => orElse(() => fileURLToPath(name), name))
      : name;

  function callerIn(sites: Sites, isDirect: boolean, isWhole: boolean): Caller | undefined {
    let fallback: Caller = "nobody";
    for (const site of sites) {
      const name = site.getFileName();
      if (!name) continue;
      if (name.startsWith("node:")) {
        if (name.startsWith("node:internal/modules/")) return "loader";
        if (isDirect || internalPattern.test(name)) return "node";
        if (/^node:(?:internal\/)?fs\b/.test(name)) fallback = "node";
        continue;
      }
      const owner = ownerOf(pathOf(name));
      if (owner === "acme" && isStandIn(site)) continue;
      if (owner !== "borrowed") return owner === "user" && fallback === "acme" ? "package" : owner;
      fallback = "acme";
    }
    return isWhole ? fallback : undefined;
  }

  const { firstFrames, mostFrames } = nodeObserverLimits;
  return (hook, isDirect = false) =>
    callerIn(callSites(hook, firstFrames), isDirect, false) ??
    (callerIn(callSites(hook, mostFrames), isDirect, true) as Caller);
}

const keepSites = (_error: Error, sites: NodeJS.CallSite[]) => sites;

function callSites(hook: Parameters<FindCaller>[0], count: number): Sites {
  const { prepareStackTrace, stackTraceLimit } = Error;
  // Unlike an assignment, `Reflect.set` does not throw if the program has frozen `Error`.
  Reflect.set(Error, "prepareStackTrace", keepSites);
  Reflect.set(Error, "stackTraceLimit", count);
  const holder: { stack?: unknown } = {};
  Error.captureStackTrace(holder, hook);
  const { stack } = holder;
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace);
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  // V8 gives a text while it formats another stack, as when a library reads a source map for that.
  return Array.isArray(stack) ? stack : [];
}
