// What threads were seen doing, as the tree of calls that dask's profile is. Takes V8's samples, tells to
// which task each belongs, and leaves out frames that are not the user's. Knows neither how samples are
// taken nor who asks. Corresponds to distributed/profile.py.

import { fileURLToPath } from "node:url";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { ExecLimits } from "../../limits.js";
import { entryFiles } from "../start.js";

/** What `Profiler.stop` of V8's inspector gives. */
export interface CpuProfile {
  /** The root first. */
  readonly nodes: readonly CpuNode[];
  /** Microseconds of the machine's steady clock. */
  readonly startTime: number;
  /** Ids of nodes, and the microseconds between them. */
  readonly samples?: readonly number[];
  readonly timeDeltas?: readonly number[];
}

export interface CpuNode {
  readonly id: number;
  readonly callFrame: {
    readonly functionName: string;
    readonly url: string;
    /** Counts from 0; -1: none. */
    lineNumber: number;
    readonly columnNumber: number;
  };
  readonly children?: readonly number[];
}

/** A task, by its function, and when it ended. */
export interface EndedTask {
  readonly functionName: string;
  stopMs: number;
}

/** What is known of a thread beside its samples. */
export interface SampledThread {
  /** In the order in which they ended. */
  readonly ended: readonly EndedTask[];
  /** The function of the task that runs; undefined: none does. */
  readonly running: string | undefined;
  /** What the steady clock's zero is on the wall clock. */
  readonly clockMs: number;
}

export interface SampleQuery {
  /** Wall clock. */
  readonly startMs: number;
  readonly stopMs: number;
  /** Only of tasks of this function. */
  readonly functionName: string | undefined;
}

/** A tree as dask sends it. */
export interface CallTree {
  readonly identifier: string;
  readonly description: Description;
  readonly count: number;
  readonly children: ReadonlyMap<string, CallTree>;
}

interface Description {
  readonly filename: string;
  readonly name: string;
  readonly line_number: number;
  /** Its source in dask; not looked up here. */
  readonly line: "";
}

/** A function as it was called by others; all samples that went this way share it. */
interface Call {
  readonly identifier: string;
  readonly description: Description;
  readonly caller: Call | undefined;
  readonly depth: number;
  readonly calls: Map<string, Call>;
}

/** What was seen in a stretch of time. */
interface Stretch {
  readonly startMs: number;
  stopMs: number;
  /** How often each function's tasks were in each call. */
  readonly counts: Map<string, Map<Call, number>>;
}

type Limits = Pick<ExecLimits, "sampledMs" | "sampledCounts" | "sampledCalls" | "sampledDepth">;

export class Samples {
  readonly #limits: Limits;
  #root = newCall(undefined, "", "", 0);
  #callCount = 0;
  /** Oldest first. */
  #stretches: Stretch[] = [];
  /** Entries of all their counts. */
  #countCount = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  add(profile: CpuProfile, { ended, running, clockMs }: SampledThread): void {
    const { samples = [], timeDeltas = [], startTime } = profile;
    if (this.#callCount > this.#limits.sampledCalls) this.#forget();
    const calls = this.#callsOf(profile);
    let atUs = startTime;
    let next = 0;
    let last: Call | undefined;
    for (const [at, id] of samples.entries()) {
      atUs += timeDeltas[at] ?? 0;
      const atMs = clockMs + atUs / 1000;
      while (next < ended.length && (ended[next] as EndedTask).stopMs < atMs) next += 1;
      const found = calls.get(id);
      if (found !== garbage) last = found;
      // V8 does not say whose garbage it was: most likely of who ran before.
      const call = found === garbage ? last && this.#callOf(last, garbageName, "", 0) : found;
      const functionName = ended[next]?.functionName ?? running;
      if (call !== undefined && functionName !== undefined) this.#count(atMs, functionName, call);
    }
    if (this.#countCount > this.#limits.sampledCounts) this.#makeRoom();
  }

  tree({ startMs, stopMs, functionName: wanted }: SampleQuery): CallTree {
    const counts = new Map<Call, number>();
    for (const stretch of this.#stretches) {
      if (stretch.stopMs <= startMs || stretch.startMs >= stopMs) continue;
      for (const [functionName, seen] of stretch.counts) {
        if (wanted === undefined || wanted === functionName) addAll(counts, seen);
      }
    }
    for (const [seen, count] of [...counts]) {
      for (let call = seen.caller; call !== undefined; call = call.caller) {
        counts.set(call, (counts.get(call) ?? 0) + count);
      }
    }
    return treeOf(this.#root, counts);
  }

  #count(atMs: number, functionName: string, call: Call): void {
    const { counts } = this.#stretchAt(atMs);
    const seen = getOrInsert(counts, functionName, () => new Map<Call, number>());
    const count = seen.get(call) ?? 0;
    if (count === 0) this.#countCount += 1;
    seen.set(call, count + 1);
  }

  /** Threads tell one after the other, each of the time since the last question. */
  #stretchAt(atMs: number): Stretch {
    const before = this.#stretches.findLastIndex(({ startMs }) => startMs <= atMs);
    const known = this.#stretches[before];
    if (known !== undefined && atMs < known.stopMs) return known;
    const { sampledMs } = this.#limits;
    const startMs = Math.max(Math.floor(atMs / sampledMs) * sampledMs, known?.stopMs ?? 0);
    const stretch = { startMs, stopMs: startMs + sampledMs, counts: new Map() };
    this.#stretches.splice(before + 1, 0, stretch);
    return stretch;
  }

  /** Of what was long ago, nobody has to know so well when it was: the older half is joined by twos. */
  #makeRoom(): void {
    const older = this.#stretches.splice(0, this.#stretches.length >> 1);
    const joined: Stretch[] = [];
    for (const [at, stretch] of older.entries()) {
      const last = joined.at(-1);
      if (at % 2 === 0 || last === undefined) {
        joined.push(stretch);
        continue;
      }
      last.stopMs = stretch.stopMs;
      for (const [functionName, seen] of stretch.counts) {
        const sums = last.counts.get(functionName);
        if (sums === undefined) last.counts.set(functionName, seen);
        else addAll(sums, seen);
      }
    }
    this.#stretches = [...joined, ...this.#stretches];
    const sizes = this.#stretches.flatMap(({ counts }) => [...counts.values()]);
    this.#countCount = sizes.reduce((sum, { size }) => sum + size, 0);
  }

  #forget(): void {
    this.#root = newCall(undefined, "", "", 0);
    this.#callCount = 0;
    this.#stretches = [];
    this.#countCount = 0;
  }

  /** Where the samples of each node belong; none: nobody computed. */
  #callsOf({ nodes }: CpuProfile): Map<number, Call | typeof garbage> {
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const calls = new Map<number, Call | typeof garbage>();
    const visit = (node: CpuNode, caller: Call, isUsers: boolean) => {
      const { functionName, url, lineNumber } = node.callFrame;
      const file = fileOf(url);
      const whose = ownerOf(file);
      // Of node's own, what the user has called tells most.
      const isShown = whose === "user" || (whose === "node" && isUsers);
      const name = functionName || "(anonymous)";
      const call = isShown ? this.#callOf(caller, name, file, lineNumber + 1) : caller;
      calls.set(node.id, call === this.#root ? this.#callOf(call, workerName, "", 0) : call);
      for (const id of node.children ?? []) visit(byId.get(id)!, call, whose === "user");
    };
    for (const id of nodes[0]?.children ?? []) {
      const node = byId.get(id)!;
      const { functionName } = node.callFrame;
      if (functionName === garbageName) calls.set(id, garbage);
      else if (!/^\((?:program|idle)\)$/.test(functionName)) visit(node, this.#root, false);
    }
    return calls;
  }

  #callOf(caller: Call, name: string, file: string, line: number): Call {
    if (caller.depth >= this.#limits.sampledDepth) return caller;
    const call = newCall(caller, name, file, line);
    const known = caller.calls.get(call.identifier);
    if (known !== undefined) return known;
    caller.calls.set(call.identifier, call);
    this.#callCount += 1;
    return call;
  }
}

function addAll(sums: Map<Call, number>, counts: ReadonlyMap<Call, number>): void {
  for (const [call, count] of counts) sums.set(call, (sums.get(call) ?? 0) + count);
}

const garbage = "garbage";
/** As V8 calls it. */
const garbageName = "(garbage collector)";
/** Reads arguments, loads code, writes results. */
const workerName = "(worker)";

function newCall(caller: Call | undefined, name: string, file: string, line: number): Call {
  return {
    identifier: caller === undefined ? "root" : `${name};${file};${line}`,
    description: { filename: file, name, line_number: line, line: "" },
    caller,
    depth: caller === undefined ? 0 : caller.depth + 1,
    calls: new Map(),
  };
}

function treeOf(call: Call, counts: ReadonlyMap<Call, number>): CallTree {
  const { identifier, description, calls } = call;
  const children = new Map<string, CallTree>();
  for (const [name, below] of calls)
    if (counts.has(below)) children.set(name, treeOf(below, counts));
  return { identifier, description, count: counts.get(call) ?? 0, children };
}

/** The path of a script. Functions that were sent as text have that of their author's file. */
function fileOf(url: string): string {
  // Their names may have a `/./`, which keeps loaders from mapping lines a second time.
  const name = url.replace("/./", "/");
  if (!name.startsWith("file:")) return name;
  // A script may call itself what it likes.
  return orElse(() => fileURLToPath(name.replace(/[?#].*$/, "")), name);
}

/** The folder with our packages, in the repository and where it is installed. */
const packages = fileURLToPath(new URL("../../../", entryFiles.thread));
/** The same elsewhere, and what reads and writes values for us. */
const installed = /\/node_modules\/(?:@acme|msgpackr)\//;

function ownerOf(file: string): "user" | "node" | "worker" {
  if (file === "" || file.startsWith("node:")) return "node";
  const isOurs = file.startsWith(packages) && file.includes("/dist/", packages.length);
  return isOurs || installed.test(file) ? "worker" : "user";
}
