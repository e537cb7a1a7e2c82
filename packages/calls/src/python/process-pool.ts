// Each slot keeps its Python processes between calls. `withProcess` chooses one for a call, in this
// order: the process of the call's own map, one left by an earlier map, the spare (started in advance), or a new
// one.
import { perSlot, runningTask } from "@acme/runtime/task";
import { pythonProcessLimits } from "../limits.js";
import { type ProgramContext, programContext } from "../task-context.js";
import { anyCode, callMemoryBytes, type PythonSpec } from "./python-spec.js";
import { type ProcessCallback, SlotProcess, type ThreadProcesses } from "./slot-process.js";

interface SlotProcesses extends ThreadProcesses {
  /** A process that has imported only installed packages, and belongs to no map yet. */
  spare?: SlotProcess | undefined;
  /** The `PythonSpec.id` of the latest maps that have had a process. */
  readonly begunMaps: Set<string>;
  /** The last code whose modules or set-up could not run twice in a process. Trying again would waste an import. */
  unrepeatableCode?: string;
}

const slotProcesses = perSlot(
  (): SlotProcesses => ({ idle: new Map(), exits: new Map(), begunMaps: new Set() }),
);

const codeOf = ({ reuse, served }: PythonSpec): string =>
  JSON.stringify([reuse, served.texts, "text" in served && served.text]);

/** Keeps a spare that was started for the same code. */
export function startSpare(like: PythonSpec, gracePeriodMs: number | undefined): void {
  const thread = slotProcesses();
  if (thread.spare?.isSpareFor(like)) return;
  void thread.spare?.close();
  thread.spare = new SlotProcess(
    like,
    { ...programContext(), gracePeriodMs },
    { thread, startMs: 0 },
  );
  thread.spare.prepare();
}

/** @param round - for a growing map, rises whenever its program has submitted further calls */
export function withProcess<T>(
  spec: PythonSpec,
  use: ProcessCallback<T>,
  round?: number,
): Promise<T> {
  const context = programContext();
  context.signal.throwIfAborted();
  const thread = slotProcesses();
  thread.activeId = spec.id;
  let idleProcess = thread.idle.get(spec.id);
  if (round !== undefined && idleProcess?.isOutdatedIn(round)) {
    void idleProcess.close();
    idleProcess = undefined;
  }
  const result = idleProcess?.acquire()
    ? idleProcess.use(context, use)
    : findProcess(spec, context).then((process) => process.use(context, use));
  context.stopsWith?.(result);
  return result;
}

async function findProcess(requested: PythonSpec, context: ProgramContext): Promise<SlotProcess> {
  const thread = slotProcesses();
  const startMs = performance.now();
  // Wait for the previous process to release its memory, GPU and open files.
  await thread.exits.get(requested.id);
  if (context.cannotRepeat && requested.reuse !== anyCode)
    thread.unrepeatableCode = codeOf(requested);
  const isUnrepeatable =
    thread.unrepeatableCode !== undefined && thread.unrepeatableCode === codeOf(requested);
  // Outside a worker, nothing tells a process that its map has ended.
  const isOutside = runningTask() === undefined && requested.reuse !== anyCode;
  const spec = isUnrepeatable || isOutside ? { ...requested, reuse: undefined } : requested;
  const kept = await takeOver(spec, context, startMs);
  if (kept !== undefined) {
    // Its imports would compete with this map. It is started again afterwards.
    if (thread.spare?.isImporting) void thread.spare.close();
    return kept;
  }
  const { reuse, reason } = thread.refusal ?? {};
  thread.refusal = undefined;
  if (reason !== undefined && reuse === requested.reuse)
    context.write?.(`acme: the last map's process is not reused, because ${reason}\n`);
  if (isUnrepeatable)
    thread.refusal = {
      reuse: requested.reuse,
      reason: "your modules or set-up cannot run twice in it",
    };
  makeRoom(spec);
  const candidate = thread.spare;
  thread.spare = undefined;
  if (candidate && (await candidate.adopt(spec, context, startMs))) return candidate;
  context.signal.throwIfAborted();
  return new SlotProcess(spec, context, { thread, startMs });
}

/**
 * Returns a reusable process of an earlier map, if there is one, and closes the waiting processes that do not suit
 * this map. A map that may still be running loses its process only to a new map, or the two would take it from each
 * other at every turn.
 */
async function takeOver(spec: PythonSpec, context: ProgramContext, startMs: number) {
  const { idle, begunMaps } = slotProcesses();
  const isNewMap = !begunMaps.has(spec.id);
  begunMaps.add(spec.id);
  if (begunMaps.size > pythonProcessLimits.knownMaps)
    begunMaps.delete(begunMaps.values().next().value as string);
  for (const candidate of [...idle.values()]) {
    if (candidate.isInPool && spec.reuse !== anyCode && !candidate.hasEndedMap) continue;
    if (!candidate.isIdle || !(isNewMap || candidate.hasEndedMap)) continue;
    if (!candidate.mayServe(spec) || context.needsNewProcess) {
      if (candidate.awaitsNextMap) await candidate.close();
    } else if (await candidate.reassign(spec, context, startMs)) return candidate;
  }
  return undefined;
}

/** Closes the processes that have been idle longest, unless they are few or use little memory and no GPU. */
function makeRoom(spec: PythonSpec): void {
  const { idlePerThread, smallIdlePerThread, keptShare } = pythonProcessLimits;
  const idle = [...slotProcesses().idle.values()].filter((one) => one.isIdle);
  const areSmall = () =>
    idle.length < smallIdlePerThread &&
    idle.reduce((sum, one) => sum + one.keptBytes, 0) <= keptShare * callMemoryBytes(spec) &&
    !idle.some((one) => one.usesGpu());
  while (idle.length >= idlePerThread && !areSmall()) void idle.shift()?.close();
}
