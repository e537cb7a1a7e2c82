// Aggregates V8's samples into Dask's call tree format. It attributes each sample to a task and hides
// acme's own frames. Corresponds to distributed/profile.py.

import { fileURLToPath } from "node:url";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { ExecLimits } from "../../limits.js";
import { entryFiles } from "../start.js";

/** The result of the inspector's `Profiler.stop`. */
export interface CpuProfile {
  /** The first node is the root. */
  readonly nodes: readonly CpuNode[];
  /** In microseconds of the monotonic clock. */
  readonly startTime: number;
  /** The node id of each sample. `timeDeltas` has the microseconds between samples. */
  readonly samples?: readonly number[];
  readonly timeDeltas?: readonly number[];
}

export interface CpuNode {
  readonly id: number;
  readonly callFrame: {
    readonly functionName: string;
    readonly url: string;
    /** Zero-based, or -1 if unknown. */
    lineNumber: number;
    readonly columnNumber: number;
  };
  readonly children?: readonly number[];
}

/** The function name and end time of a finished task. */
export interface EndedTask {
  readonly functionName: string;
  stopMs: number;
}

/** The task history needed to attribute a thread's samples. */
export interface SampledThread {
  /** The finished tasks, oldest first. */
  readonly ended: readonly EndedTask[];
  /** The function of the running task, or undefined if the thread is idle. */
  readonly running: string | undefined;
  /** The offset from the monotonic clock to wall-clock time. */
  readonly clockMs: number;
}

export interface SampleQuery {
  /** In milliseconds since the epoch. */
  readonly startMs: number;
  readonly stopMs: number;
  /** If set, only tasks of this function are included. */
  readonly functionName: string | undefined;
}

/** A call tree in Dask's wire format. */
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
  /** Dask puts the source line here. acme leaves it empty. */
  readonly line: "";
}

/** A node of the call tree, shared by all samples with the same stack. */
interface Call {
  readonly identifier: string;
  readonly description: Description;
  readonly caller: Call | undefined;
  readonly depth: number;
  readonly calls: Map<string, Call>;
}

/** The samples of one time interval. */
interface Stretch {
  readonly startMs: number;
  stopMs: number;
  /** Sample counts by task function and call tree node. */
  readonly counts: Map<string, Map<Call, number>>;
}

type Limits = Pick<ExecLimits, "sampledMs" | "sampledCounts" | "sampledCalls" | "sampledDepth">;

export class Samples {
  readonly #limits: Limits;
  #root = newCall(undefined, "", "", 0);
  #callCount = 0;
  /** Oldest first. */
  #stretches: Stretch[] = [];
  /** The total number of counters in all intervals. */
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
      // V8 gives garbage collection no stack, so charge it to the previous sample.
      const call = found === garbage ? last && this.#callOf(last, garbageName, "", 0) : found;
      const functionName = ended[next]?.functionName ?? running;
      if (call !== undefined && functionName !== undefined) this.#count(atMs, functionName, call);
    }
    if (this.#countCount > this.#limits.sampledCounts) this.#compact();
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

  /** Finds or creates the interval for a time. Times arrive out of order, because threads report in turn. */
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

  /** Saves memory by merging the older half of the intervals in pairs. */
  #compact(): void {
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

  /** Maps V8's node ids to call tree nodes. Idle nodes have no entry. */
  #callsOf({ nodes }: CpuProfile): Map<number, Call | typeof garbage> {
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const calls = new Map<number, Call | typeof garbage>();
    const visit = (node: CpuNode, caller: Call, isUsers: boolean) => {
      const { functionName, url, lineNumber } = node.callFrame;
      const file = fileOf(url);
      const whose = ownerOf(file);
      // Show Node's own functions only where user code calls them directly.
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
/** V8's name for garbage collection samples. */
const garbageName = "(garbage collector)";
/** The label for acme's overhead: decoding arguments, loading code and encoding results. */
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

/** Returns a script's path. Functions sent by value have the path of their original file. */
function fileOf(url: string): string {
  // Remove the `/./` that the function loader inserts to prevent repeated source mapping.
  const name = url.replace("/./", "/");
  if (!name.startsWith("file:")) return name;
  // A script's name need not be a valid URL.
  return orElse(() => fileURLToPath(name.replace(/[?#].*$/, "")), name);
}

/** The folder that contains acme's packages, in a checkout or an installation. */
const packages = fileURLToPath(new URL("../../../", entryFiles.thread));
/** Matches other installations of acme, and its msgpack library. */
const acmeModulePattern = /\/node_modules\/(?:@acme|msgpackr)\//;

function ownerOf(file: string): "user" | "node" | "worker" {
  if (file === "" || file.startsWith("node:")) return "node";
  const isAcmeFile = file.startsWith(packages) && file.includes("/dist/", packages.length);
  return isAcmeFile || acmeModulePattern.test(file) ? "worker" : "user";
}
