// A program may exit while processes that it started in the background still run. They are stopped after the grace
// period. `LeftoverProcesses` tells whether that cut short work, as with a forgotten `wait`, or only ended an idle
// helper such as `Xvfb`.
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { isLog } from "@acme/changes/records";
import { processStat } from "@acme/runtime";
import { orElse } from "@acme/runtime/values";
import { programLimits } from "./command-errors.js";

/** What a group's processes have done so far, including their children that have ended. */
interface Totals {
  readonly cpuMs: number;
  readonly writtenBytes: number;
  readonly pids: readonly string[];
}

/** What else is known of the program. */
export interface ProgramWrites {
  /** The size of its result on standard output. */
  resultBytes(): number;
  /** The files that it was observed to write; undefined if it is not observed. */
  paths(): readonly string[] | undefined;
  /** The files to which acme writes its streams. */
  logs(): readonly string[];
}

/** Create it when the program has exited. */
export class LeftoverProcesses {
  readonly #exitMs = Date.now();
  readonly #group: number;
  readonly #writes: ProgramWrites;
  #start: (Totals & { readonly resultBytes: number }) | undefined;

  constructor(group: number, writes: ProgramWrites) {
    this.#group = group;
    this.#writes = writes;
  }

  /** Call this while the processes are waited for. Most exit before the first call, and so cost nothing. */
  observe(): void {
    this.#start ??= { ...totalsOf(this.#group), resultBytes: this.#writes.resultBytes() };
  }

  /** Returns what the processes are doing, such as "writing out.csv", or undefined if they are idle. */
  findWork(): string | undefined {
    const now = totalsOf(this.#group);
    const start = this.#start ?? { ...now, resultBytes: this.#writes.resultBytes() };
    const logs = this.#writes.logs();
    const isOutput = (path: string) =>
      !isLog(path) && !logs.includes(path) && !/^\/(?:dev|proc|run)\/|[.-](?:lock|pid)$/.test(path);
    const observed = this.#writes.paths();
    const openPaths = now.pids.flatMap(filesOpenForWriting);
    const isFresh = (path: string) => orElse(() => statSync(path).mtimeMs > this.#exitMs, false);
    const path = openPaths.find(isOutput) ?? observed?.filter(isOutput).find(isFresh);
    if (path !== undefined) return `writing ${path}`;
    if (this.#writes.resultBytes() > start.resultBytes) return "printing the result";
    const mayWriteLogs = observed !== undefined || openPaths.length > 0;
    if (!mayWriteLogs && now.writtenBytes > start.writtenBytes) return "writing";
    const busyMs = Math.max(
      (Date.now() - this.#exitMs) * programLimits.busyShare,
      programLimits.pollMs,
    );
    return now.cpuMs - start.cpuMs > busyMs ? "computing" : undefined;
  }
}

const readProc = (path: string): string => orElse(() => readFileSync(`/proc/${path}`, "utf8"), "");

function totalsOf(group: number): Totals {
  const totals = { cpuMs: 0, writtenBytes: 0, pids: [] as string[] };
  for (const pid of orElse(() => readdirSync("/proc"), [])) {
    const stat = /^\d+$/.test(pid) ? processStat(pid) : undefined;
    if (stat?.group !== group) continue;
    totals.pids.push(pid);
    totals.cpuMs += stat.cpuMs;
    totals.writtenBytes += Number(/^wchar: (\d+)/m.exec(readProc(`${pid}/io`))?.[1] ?? 0);
  }
  return totals;
}

function filesOpenForWriting(pid: string): string[] {
  return orElse(() => readdirSync(`/proc/${pid}/fd`), []).flatMap((fd) => {
    const flags = Number.parseInt(
      /^flags:\s*(\d+)/m.exec(readProc(`${pid}/fdinfo/${fd}`))?.[1] ?? "0",
      8,
    );
    const path = orElse(() => readlinkSync(`/proc/${pid}/fd/${fd}`), "");
    // A deleted file has no path any more, and is no result.
    const isWritten = (flags & 3) !== 0 && orElse(() => statSync(path).isFile(), false);
    return isWritten ? path : [];
  });
}
