// Measures the resident memory of a process and its descendants, using /proc or `ps`. V8's heap limit
// excludes typed arrays, so only the operating system knows a worker's real usage.
//
// The entry point is `ProcessTree.measure`. It sums resident sizes, which is cheap but counts shared pages once per
// process. Only above a threshold does it take the slow "exact" measurement, which divides shared pages among their
// processes.
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { orElse } from "../values/objects.js";
import { processStat } from "./processes.js";

/** Finding descendants takes many reads, so after the first few measurements it is done only at this interval. */
const measurementsPerSearch = 5;
/** The fraction of time spent on exact measurements while memory is stable. They make Linux scan every page. */
const exactShare = 0.05;

/** The descendant program that uses the most memory, such as a process running a single task. */
export interface DescendantMemory {
  readonly pid: number;
  /** The program's other processes. They must be killed together, because a pool hangs if it loses a member. */
  readonly pool?: readonly number[];
  /** The total memory of `pid` and `pool`. */
  readonly bytes: number;
}

interface TreeMemory {
  readonly treeBytes: number;
  /** The memory of the root process alone. */
  readonly ownBytes: number;
  readonly largest?: DescendantMemory | undefined;
}

interface Descendant {
  readonly pid: number;
  readonly executable: string;
  /** The parent's `program` if both run the same executable, and otherwise this process's pid. */
  readonly program: number;
}

/** Repeatedly measures a process and its descendants. */
export class ProcessTree {
  /** Undefined if only some children of this process are measured. */
  readonly #pid: number | undefined;
  readonly #listChildren: () => number[];
  #descendants: Descendant[] = [];
  #measurementCount = 0;
  /** How much the resident total overcounted shared pages at the last exact measurement. */
  #sharedBytes = 0;
  /** When `#sharedBytes` expires, on the clock of `performance.now()`. */
  #sharedUntilMs = 0;

  /** @param root - a process, or a changing set of processes that count as descendants of an empty root */
  constructor(root: number | ReadonlySet<number>) {
    this.#pid = typeof root === "number" ? root : undefined;
    this.#listChildren = typeof root === "number" ? () => childrenOf(root) : () => [...root];
  }

  /** Whether the process, or a descendant at the last measurement, runs a program of this name. */
  runs(name: string): boolean {
    if (this.#pid !== undefined && processStat(this.#pid)?.name === name) return true;
    return this.#descendants.some(({ executable }) => executable.endsWith(`/${name}`));
  }

  /** CPU time of its living descendants, and of the children that those have waited for. */
  descendantsCpuMs(): number {
    const processes = listDescendants(this.#listChildren());
    return processes.reduce((sum, { pid }) => sum + (processStat(pid)?.cpuMs ?? 0), 0);
  }

  /** @param exactAboveBytes - a total below this threshold may count shared pages several times */
  async measure(exactAboveBytes: number): Promise<TreeMemory> {
    if (process.platform !== "linux") return this.measureByPs();
    if (
      this.#measurementCount < measurementsPerSearch ||
      this.#measurementCount % measurementsPerSearch === 0
    ) {
      this.#descendants = listDescendants(this.#listChildren());
    }
    this.#measurementCount += 1;
    const resident = await this.#sum(residentBytes);
    if (resident.treeBytes <= exactAboveBytes || resident.largest === undefined) {
      this.#sharedBytes = 0;
      return resident;
    }
    const startMs = performance.now();
    const treeBytes = Math.max(0, resident.treeBytes - this.#sharedBytes);
    // The correction expires, because copy-on-write increases real usage without changing resident sizes.
    if (treeBytes <= exactAboveBytes && startMs < this.#sharedUntilMs)
      return { treeBytes, ownBytes: resident.ownBytes };
    let exact = await this.#sum(proportionalBytes);
    // Measure again: if a process exits between two reads, its share of the pages is counted twice.
    if (exact.treeBytes > exactAboveBytes) exact = await this.#sum(proportionalBytes);
    this.#sharedBytes = resident.treeBytes - exact.treeBytes;
    this.#sharedUntilMs = startMs + (performance.now() - startMs) / exactShare;
    return exact;
  }

  /** The fallback without /proc, as on macOS. It spawns `ps`, so most calls skip the measurement and return 0. */
  async measureByPs(): Promise<TreeMemory> {
    if (this.#measurementCount++ % measurementsPerSearch > 0) return { treeBytes: 0, ownBytes: 0 };
    const listing = promisify(execFile)("ps", ["-A", "-o", "pid=", "-o", "ppid=", "-o", "rss="]);
    const { stdout } = await listing.catch(() => ({ stdout: "" }));
    const rows = stdout.split("\n").map((line) => line.trim().split(/\s+/).map(Number));
    const bytesByPid = new Map(rows.map(([pid, , kibibytes = 0]) => [pid, kibibytes * 1024]));
    const tree = this.#pid === undefined ? this.#listChildren() : [this.#pid];
    for (const parent of tree) {
      for (const [pid = 0, parentPid] of rows) if (parentPid === parent) tree.push(pid);
    }
    const others = tree.map((pid) => ({ pid, bytes: bytesByPid.get(pid) ?? 0 }));
    const root = this.#pid === undefined ? undefined : others.shift();
    const treeBytes = others.reduce((sum, { bytes }) => sum + bytes, root?.bytes ?? 0);
    return {
      treeBytes,
      ownBytes: root?.bytes ?? 0,
      largest: others.sort((a, b) => b.bytes - a.bytes)[0],
    };
  }

  async #sum(measureBytes: (descendant: number) => number | Promise<number>): Promise<TreeMemory> {
    const rootBytes = this.#pid === undefined ? 0 : residentBytes(this.#pid);
    const descendants = await Promise.all(
      this.#descendants.map(async ({ pid, program }) => ({
        pid,
        program,
        bytes: await measureBytes(pid),
      })),
    );
    const treeBytes = descendants.reduce((sum, { bytes }) => sum + bytes, rootBytes);
    const programs = new Map<number, { pid: number; pool: number[]; bytes: number }>();
    for (const { pid, program, bytes } of descendants) {
      // The process has exited since the last search.
      if (bytes === 0) continue;
      const programMemory = programs.get(program);
      if (programMemory === undefined) programs.set(program, { pid, pool: [], bytes });
      else {
        programMemory.pool.push(pid);
        programMemory.bytes += bytes;
      }
    }
    const largest = [...programs.values()].sort((a, b) => b.bytes - a.bytes)[0];
    return { treeBytes, ownBytes: rootBytes, largest };
  }
}

/**
 * Returns a process with its descendants, and the memory that they hold apart from mapped files. It does not wait for
 * the thread pool, and so counts pages that they share once for each.
 */
export function familyMemory(pid: number, { withDescendants = true } = {}) {
  const pids = [pid];
  if (withDescendants) for (const member of pids) pids.push(...childrenOf(member));
  const statuses = pids.map((member) => readOrEmpty(`/proc/${member}/status`));
  const sizes = statuses.flatMap((status) =>
    ["RssAnon", "RssShmem", "VmSwap"].map((field) => parseMemoryField(status, field) ?? 0),
  );
  return { pids, bytes: sizes.reduce((sum, bytes) => sum + bytes, 0) };
}

function residentBytes(pid: number): number {
  return parseMemoryField(readOrEmpty(`/proc/${pid}/status`), "VmRSS") ?? 0;
}

/**
 * Returns the proportional set size, which divides shared pages among their processes. Mapped files are
 * excluded, because Linux can evict them. On old kernels, this falls back to including them, or to the
 * resident size.
 */
async function proportionalBytes(pid: number): Promise<number> {
  // This read must not block the thread: it scans every page, and waits for the process's memory lock.
  const rollup = await readFile(`/proc/${pid}/smaps_rollup`, "utf8").catch(() => "");
  const bytes = parseMemoryField(rollup, "Pss");
  return bytes === undefined
    ? residentBytes(pid)
    : bytes - (parseMemoryField(rollup, "Pss_File") ?? 0);
}

function parseMemoryField(text: string, field: string): number | undefined {
  const kibibytes = new RegExp(`^${field}:\\s*(\\d+) kB`, "m").exec(text)?.[1];
  return kibibytes === undefined ? undefined : Number(kibibytes) * 1024;
}

/** Lists these processes and their descendants, with parents before their children. */
function listDescendants(children: readonly number[], parent?: Descendant): Descendant[] {
  return children.flatMap((pid) => {
    const executable = orElse(() => readlinkSync(`/proc/${pid}/exe`), `unknown ${pid}`);
    const child = {
      pid,
      executable,
      program: executable === parent?.executable ? parent.program : pid,
    };
    return [child, ...listDescendants(childrenOf(pid), child)];
  });
}

/** Checks every thread, because Linux lists a child under the thread that spawned it, and tasks run in threads. */
export function childrenOf(pid: number): number[] {
  return orElse(() => readdirSync(`/proc/${pid}/task`), []).flatMap((thread) =>
    readOrEmpty(`/proc/${pid}/task/${thread}/children`).split(" ").filter(Boolean).map(Number),
  );
}

/**
 * Ignores errors, because a process may exit at any time. Linux answers from memory, so the thread pool would
 * only add several wake-ups for each file, which take the cores from the calls.
 */
const readOrEmpty = (path: string): string => orElse(() => readFileSync(path, "utf8"), "");
