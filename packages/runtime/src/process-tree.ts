// Real memory of a process and all its descendants, from /proc or `ps`. Typed arrays are outside V8's
// heap limit, so only the operating system knows what a worker takes.
import { execFile } from "node:child_process";
import { readdir, readFile, readlink } from "node:fs/promises";
import { promisify } from "node:util";
import { processStat } from "./processes.js";

/** Finding descendants takes many reads, so after the first few it is done once in so many measurements. */
const measurementsPerSearch = 5;
/** To find what is shared Linux looks at every page: while nothing grows, in this part of the time. */
const exactShare = 0.05;

/** The largest of the programs that a process started, such as one that runs a single task. */
export interface DescendantMemory {
  readonly pid: number;
  /** Further processes of its program. They end together: a pool waits for ever for one that is killed. */
  readonly pool?: readonly number[];
  /** Of all of them. */
  readonly bytes: number;
}

interface TreeMemory {
  readonly treeBytes: number;
  /** The part of it that the process itself has. */
  readonly ownBytes: number;
  readonly largest?: DescendantMemory | undefined;
}

interface Descendant {
  readonly pid: number;
  readonly executable: string;
  /** Its own pid or, if it runs what its parent runs, the `program` of that. */
  readonly program: number;
}

/** Measures one process again and again. */
export class ProcessTree {
  readonly #pid: number;
  #descendants: Descendant[] = [];
  #measurements = 0;
  /** By how much resident memory was too high when it was last looked into. */
  #sharedBytes = 0;
  #sharedUntilMs = 0;

  constructor(pid: number) {
    this.#pid = pid;
  }

  /** CPU time of its living descendants, and of the children that those have waited for. */
  async descendantsCpuMs(): Promise<number> {
    const all = await descendantsOf(this.#pid);
    return all.reduce((sum, { pid }) => sum + (processStat(pid)?.cpuMs ?? 0), 0);
  }

  /** @param exactAboveBytes - a sum below this may count pages several times */
  async measure(exactAboveBytes: number): Promise<TreeMemory> {
    if (process.platform !== "linux") return this.measureByPs();
    if (
      this.#measurements < measurementsPerSearch ||
      this.#measurements % measurementsPerSearch === 0
    ) {
      this.#descendants = await descendantsOf(this.#pid);
    }
    this.#measurements += 1;
    const resident = await this.#sum(residentBytes);
    if (resident.treeBytes <= exactAboveBytes || resident.largest === undefined) {
      this.#sharedBytes = 0;
      return resident;
    }
    const startMs = performance.now();
    const treeBytes = Math.max(0, resident.treeBytes - this.#sharedBytes);
    // Not for good: a shared page that is written to becomes two, and resident memory stays the same.
    if (treeBytes <= exactAboveBytes && startMs < this.#sharedUntilMs)
      return { treeBytes, ownBytes: resident.ownBytes };
    let exact = await this.#sum(proportionalBytes);
    // A process that ends between two reads leaves its share to one that is counted after it.
    if (exact.treeBytes > exactAboveBytes) exact = await this.#sum(proportionalBytes);
    this.#sharedBytes = resident.treeBytes - exact.treeBytes;
    this.#sharedUntilMs = startMs + (performance.now() - startMs) / exactShare;
    return exact;
  }

  /** Without /proc, as on macOS. Starts a program, so it looks only now and then, and gives 0 between. */
  async measureByPs(): Promise<TreeMemory> {
    if (this.#measurements++ % measurementsPerSearch > 0) return { treeBytes: 0, ownBytes: 0 };
    const listing = promisify(execFile)("ps", ["-A", "-o", "pid=", "-o", "ppid=", "-o", "rss="]);
    const { stdout } = await listing.catch(() => ({ stdout: "" }));
    const rows = stdout.split("\n").map((line) => line.trim().split(/\s+/).map(Number));
    const bytesOf = new Map(rows.map(([pid, , kibibytes = 0]) => [pid, kibibytes * 1024]));
    const tree = [this.#pid];
    for (const parent of tree) {
      for (const [pid = 0, its] of rows) if (its === parent) tree.push(pid);
    }
    const [own, ...others] = tree.map((pid) => ({ pid, bytes: bytesOf.get(pid) ?? 0 }));
    const treeBytes = others.reduce((sum, { bytes }) => sum + bytes, own?.bytes ?? 0);
    return {
      treeBytes,
      ownBytes: own?.bytes ?? 0,
      largest: others.sort((a, b) => b.bytes - a.bytes)[0],
    };
  }

  async #sum(bytesOf: (descendant: number) => Promise<number>): Promise<TreeMemory> {
    const own = await residentBytes(this.#pid);
    const descendants = await Promise.all(
      this.#descendants.map(async ({ pid, program }) => ({
        pid,
        program,
        bytes: await bytesOf(pid),
      })),
    );
    const treeBytes = descendants.reduce((sum, { bytes }) => sum + bytes, own);
    const programs = new Map<number, { pid: number; pool: number[]; bytes: number }>();
    for (const { pid, program, bytes } of descendants) {
      // It has ended since the search.
      if (bytes === 0) continue;
      const first = programs.get(program);
      if (first === undefined) programs.set(program, { pid, pool: [], bytes });
      else {
        first.pool.push(pid);
        first.bytes += bytes;
      }
    }
    const largest = [...programs.values()].sort((a, b) => b.bytes - a.bytes)[0];
    return { treeBytes, ownBytes: own, largest };
  }
}

async function residentBytes(pid: number): Promise<number> {
  return bytesIn(await readOrEmpty(`/proc/${pid}/status`), "VmRSS") ?? 0;
}

/**
 * Each page divided among the processes that have it, as after a fork, and without mapped files, which
 * Linux drops when memory is short. Old kernels tell only the first, or neither.
 */
async function proportionalBytes(pid: number): Promise<number> {
  const rollup = await readOrEmpty(`/proc/${pid}/smaps_rollup`);
  const bytes = bytesIn(rollup, "Pss");
  return bytes === undefined ? residentBytes(pid) : bytes - (bytesIn(rollup, "Pss_File") ?? 0);
}

function bytesIn(text: string, field: string): number | undefined {
  const kibibytes = new RegExp(`^${field}:\\s*(\\d+) kB`, "m").exec(text)?.[1];
  return kibibytes === undefined ? undefined : Number(kibibytes) * 1024;
}

/** Parents before their children. */
async function descendantsOf(ancestor: number, parent?: Descendant): Promise<Descendant[]> {
  const families = (await childrenOf(ancestor)).map(async (pid) => {
    const executable = await readlink(`/proc/${pid}/exe`).catch(() => `unknown ${pid}`);
    const child = {
      pid,
      executable,
      program: executable === parent?.executable ? parent.program : pid,
    };
    return [child, ...(await descendantsOf(pid, child))];
  });
  return (await Promise.all(families)).flat();
}

/** A child belongs to the thread that started it, and tasks run in threads. */
async function childrenOf(pid: number): Promise<number[]> {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const lists = await Promise.all(
    threads.map((thread) => readOrEmpty(`/proc/${pid}/task/${thread}/children`)),
  );
  return lists.flatMap((list) => list.split(" ").filter(Boolean).map(Number));
}

/** A process may end between two looks. */
const readOrEmpty = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
