// `Samples` stores the profiler's samples of a worker's tasks, and turns them into a call tree in Dask's
// format. It attributes each sample to a task and hides acme's own frames. A "call" here is a node of that
// tree, not a call of a map. Corresponds to distributed/profile.py.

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
interface CallNode {
  readonly identifier: string;
  readonly description: Description;
  readonly caller: CallNode | undefined;
  readonly depth: number;
  readonly calls: Map<string, CallNode>;
}

/** The samples of one time interval. */
interface Interval {
  readonly startMs: number;
  stopMs: number;
  /** Sample counts by task function and call tree node. */
  readonly counts: Map<string, Map<CallNode, number>>;
}

type Limits = Pick<ExecLimits, "sampledMs" | "sampledCounts" | "sampledCalls" | "sampledDepth">;

/** Counts samples per time interval. `add` takes one thread's profile, and `tree` sums up a time range. */
export class Samples {
  readonly #limits: Limits;
  #root = newCall(undefined, "", "", 0);
  #callCount = 0;
  /** Oldest first. */
  #intervals: Interval[] = [];
  /** The total number of counters in all intervals. */
  #counterCount = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  add(profile: CpuProfile, { ended, running, clockMs }: SampledThread): void {
    const { samples = [], timeDeltas = [], startTime } = profile;
    if (this.#callCount > this.#limits.sampledCalls) this.#reset();
    const calls = this.#callsByNodeId(profile);
    let atUs = startTime;
    let taskIndex = 0;
    let previousCall: CallNode | undefined;
    for (const [at, id] of samples.entries()) {
      atUs += timeDeltas[at] ?? 0;
      const atMs = clockMs + atUs / 1000;
      while (taskIndex < ended.length && (ended[taskIndex] as EndedTask).stopMs < atMs)
        taskIndex += 1;
      const sampledCall = calls.get(id);
      if (sampledCall !== gcMarker) previousCall = sampledCall;
      // V8 gives garbage collection no stack, so charge it to the previous sample.
      const call =
        sampledCall === gcMarker
          ? previousCall && this.#getOrAddCall(previousCall, gcName, "", 0)
          : sampledCall;
      const functionName = ended[taskIndex]?.functionName ?? running;
      if (call !== undefined && functionName !== undefined) this.#count(atMs, functionName, call);
    }
    if (this.#counterCount > this.#limits.sampledCounts) this.#compact();
  }

  tree({ startMs, stopMs, functionName: wantedName }: SampleQuery): CallTree {
    const counts = new Map<CallNode, number>();
    for (const interval of this.#intervals) {
      if (interval.stopMs <= startMs || interval.startMs >= stopMs) continue;
      for (const [functionName, callCounts] of interval.counts) {
        if (wantedName === undefined || wantedName === functionName) addAll(counts, callCounts);
      }
    }
    for (const [leaf, count] of [...counts]) {
      for (let call = leaf.caller; call !== undefined; call = call.caller) {
        counts.set(call, (counts.get(call) ?? 0) + count);
      }
    }
    return toCallTree(this.#root, counts);
  }

  #count(atMs: number, functionName: string, call: CallNode): void {
    const { counts } = this.#intervalAt(atMs);
    const callCounts = getOrInsert(counts, functionName, () => new Map<CallNode, number>());
    const count = callCounts.get(call) ?? 0;
    if (count === 0) this.#counterCount += 1;
    callCounts.set(call, count + 1);
  }

  /** Finds or creates the interval for a time. Times arrive out of order, because threads report in turn. */
  #intervalAt(atMs: number): Interval {
    const index = this.#intervals.findLastIndex(({ startMs }) => startMs <= atMs);
    const existing = this.#intervals[index];
    if (existing !== undefined && atMs < existing.stopMs) return existing;
    const { sampledMs } = this.#limits;
    const startMs = Math.max(Math.floor(atMs / sampledMs) * sampledMs, existing?.stopMs ?? 0);
    const interval = { startMs, stopMs: startMs + sampledMs, counts: new Map() };
    this.#intervals.splice(index + 1, 0, interval);
    return interval;
  }

  /** Saves memory by merging the older half of the intervals in pairs. */
  #compact(): void {
    const older = this.#intervals.splice(0, this.#intervals.length >> 1);
    const merged: Interval[] = [];
    for (const [at, interval] of older.entries()) {
      const previous = merged.at(-1);
      if (at % 2 === 0 || previous === undefined) {
        merged.push(interval);
        continue;
      }
      previous.stopMs = interval.stopMs;
      for (const [functionName, callCounts] of interval.counts) {
        const sums = previous.counts.get(functionName);
        if (sums === undefined) previous.counts.set(functionName, callCounts);
        else addAll(sums, callCounts);
      }
    }
    this.#intervals = [...merged, ...this.#intervals];
    const sizes = this.#intervals.flatMap(({ counts }) => [...counts.values()]);
    this.#counterCount = sizes.reduce((sum, { size }) => sum + size, 0);
  }

  #reset(): void {
    this.#root = newCall(undefined, "", "", 0);
    this.#callCount = 0;
    this.#intervals = [];
    this.#counterCount = 0;
  }

  /** Maps V8's node ids to call tree nodes. Idle nodes have no entry. */
  #callsByNodeId({ nodes }: CpuProfile): Map<number, CallNode | typeof gcMarker> {
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const calls = new Map<number, CallNode | typeof gcMarker>();
    const visit = (node: CpuNode, caller: CallNode, isCalledByUser: boolean) => {
      const { functionName, url, lineNumber } = node.callFrame;
      const file = scriptPath(url);
      const owner = classifyFile(file);
      // Show Node's own functions only where user code calls them directly.
      const isShown = owner === "user" || (owner === "node" && isCalledByUser);
      const name = functionName || "(anonymous)";
      const call = isShown ? this.#getOrAddCall(caller, name, file, lineNumber + 1) : caller;
      calls.set(node.id, call === this.#root ? this.#getOrAddCall(call, workerName, "", 0) : call);
      for (const id of node.children ?? []) visit(byId.get(id)!, call, owner === "user");
    };
    for (const id of nodes[0]?.children ?? []) {
      const node = byId.get(id)!;
      const { functionName } = node.callFrame;
      if (functionName === gcName) calls.set(id, gcMarker);
      else if (!/^\((?:program|idle)\)$/.test(functionName)) visit(node, this.#root, false);
    }
    return calls;
  }

  #getOrAddCall(caller: CallNode, name: string, file: string, line: number): CallNode {
    if (caller.depth >= this.#limits.sampledDepth) return caller;
    const call = newCall(caller, name, file, line);
    const existing = caller.calls.get(call.identifier);
    if (existing !== undefined) return existing;
    caller.calls.set(call.identifier, call);
    this.#callCount += 1;
    return call;
  }
}

function addAll(sums: Map<CallNode, number>, counts: ReadonlyMap<CallNode, number>): void {
  for (const [call, count] of counts) sums.set(call, (sums.get(call) ?? 0) + count);
}

const gcMarker = "garbage";
/** V8's name for garbage collection samples. */
const gcName = "(garbage collector)";
/** The label for acme's overhead: decoding arguments, loading code and encoding results. */
const workerName = "(worker)";

function newCall(caller: CallNode | undefined, name: string, file: string, line: number): CallNode {
  return {
    identifier: caller === undefined ? "root" : `${name};${file};${line}`,
    description: { filename: file, name, line_number: line, line: "" },
    caller,
    depth: caller === undefined ? 0 : caller.depth + 1,
    calls: new Map(),
  };
}

function toCallTree(call: CallNode, counts: ReadonlyMap<CallNode, number>): CallTree {
  const { identifier, description, calls } = call;
  const children = new Map<string, CallTree>();
  for (const [name, child] of calls)
    if (counts.has(child)) children.set(name, toCallTree(child, counts));
  return { identifier, description, count: counts.get(call) ?? 0, children };
}

/** Returns a script's path. Functions sent by value have the path of their original file. */
function scriptPath(url: string): string {
  // Remove the `/./` that the function loader inserts to prevent repeated source mapping.
  const name = url.replace("/./", "/");
  if (!name.startsWith("file:")) return name;
  // A script's name need not be a valid URL.
  return orElse(() => fileURLToPath(name.replace(/[?#].*$/, "")), name);
}

/** The folder that contains acme's packages, in a checkout or an installation. */
const packagesFolder = fileURLToPath(new URL("../../../", entryFiles.thread));
/** Matches other installations of acme, and its msgpack library. */
const acmeModulePattern = /\/node_modules\/(?:@acme|msgpackr)\//;

function classifyFile(file: string): "user" | "node" | "worker" {
  if (file === "" || file.startsWith("node:")) return "node";
  const isAcmeFile =
    file.startsWith(packagesFolder) && file.includes("/dist/", packagesFolder.length);
  return isAcmeFile || acmeModulePattern.test(file) ? "worker" : "user";
}
