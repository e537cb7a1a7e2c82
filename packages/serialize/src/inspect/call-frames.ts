// Workers repeat what the user's program has set up before a map (see ../set-up/find-set-up.ts). This file shows
// that search how far the program has run: `callFrames` lists the stack, `scriptAt` returns a frame's source, and
// `runningScopes` reads the variables of the running functions.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { filePath, scriptUrl } from "../modules/specifiers.js";
import { type FunctionScope, type LoadedScript, resolveHandle, sourceMapUrl } from "./inspector.js";
import {
  enableDebugger,
  listScripts,
  onceEvent,
  type RemoteObject,
  sendCommand,
} from "./inspector-session.js";

/** A function that is running, or that awaits one which is. */
export interface CallFrame {
  readonly url: string;
  /** The position in the script as V8 runs it. */
  readonly offset: number;
  /** Zero-based `line:column`. */
  readonly place: string;
  readonly scriptHash: string;
}

/** Returns the frames of the stack, outermost first. */
export function callFrames(): CallFrame[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  try {
    Error.stackTraceLimit = serializeLimits.programFrames;
    Error.prepareStackTrace = (_, sites) => sites;
    const sites = new Error().stack as unknown as NodeJS.CallSite[];
    return sites.toReversed().map((site) => ({
      url: scriptUrl(site.getFileName() ?? ""),
      offset: site.getPosition(),
      place: `${Number(site.getLineNumber()) - 1}:${Number(site.getColumnNumber()) - 1}`,
      scriptHash: site.getScriptHash(),
    }));
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

const scriptsByUrl = new Map<string, LoadedScript | undefined>();

/** Returns a script as V8 runs it. The debugger is needed only if that differs from the file. */
export function scriptAt(url: string, scriptHash: string): LoadedScript | undefined {
  return getOrInsert(scriptsByUrl, url, () => {
    const script = (source: string) => {
      const isModule = url.endsWith(".mjs") || /(?:^|[;}])\s*import\s*[\w{*"']/m.test(source);
      return { id: `run ${url}`, url, source, isModule, sourceMapUrl: sourceMapUrl(source) ?? "" };
    };
    const text = orElse(() => readFileSync(filePath(url) ?? "", "utf8"), "");
    if (hash("sha256", text) === scriptHash) return script(text);
    const { scriptId } = listScripts().findLast((one) => scriptUrl(one.url) === url) ?? {};
    if (scriptId === undefined) return undefined;
    return script(
      sendCommand<{ scriptSource: string }>("Debugger.getScriptSource", { scriptId }).scriptSource,
    );
  });
}

interface PausedFrame {
  readonly location: { scriptId: string; lineNumber: number; columnNumber: number };
  readonly scopeChain: readonly { readonly type: string; readonly object: RemoteObject }[];
}

export interface FrameScopes extends Pick<CallFrame, "url" | "place"> {
  readonly scopes: readonly FunctionScope[];
}

/**
 * Reads the variables of the running functions of these scripts, which takes tens of milliseconds. V8 shows a
 * variable that no closure uses only while it is paused.
 */
export function runningScopes(urls: ReadonlySet<string>): FrameScopes[] {
  enableDebugger();
  const urlsById = new Map(listScripts().map((one) => [one.scriptId, scriptUrl(one.url)]));
  const found: FrameScopes[] = [];
  onceEvent<{ callFrames: readonly PausedFrame[] }>("Debugger.paused", (paused) => {
    try {
      for (const { location, scopeChain } of paused.callFrames) {
        const url = urlsById.get(location.scriptId) ?? "";
        if (!urls.has(url)) continue;
        const scopes = scopeChain
          .filter(({ type }) => type !== "global")
          .map(({ type, object }) => ({ kind: type, variables: Object(resolveHandle(object)) }));
        found.push({ url, place: `${location.lineNumber}:${location.columnNumber}`, scopes });
      }
    } finally {
      sendCommand("Debugger.resume", {});
    }
  });
  sendCommand("Debugger.pause", {});
  return found;
}
