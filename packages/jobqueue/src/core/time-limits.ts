// `replaceExpiring` retires the workers of jobs that are near their time limit, and marks those jobs for
// replacement. It uses the limit that the queue reports now, and only the batch system enforces it: workers stop
// taking tasks that could not finish, but running tasks go on until the job ends. A replacement is submitted
// shortly before the limit, so that it can take over the workers' values. The workers of a map hold no such values,
// so their replacement is submitted when the job's last call has ended.

import { hasJobForEachTask } from "./detached.js";
import { drain } from "./job-ends.js";
import { isSuspended } from "./job-states.js";
import { isFinishing, isLive, type Slot, type StepContext } from "./state.js";

export function replaceExpiring(turn: StepContext): void {
  const { state } = turn;
  if (state.closing !== null || state.detaching !== null) return;
  // Use a safety margin, since a task that hits the time limit loses its work and may have to queue again.
  const margin = hasJobForEachTask(state) ? state.limits.safeTasks : 1;
  for (const slot of state.slots.values()) {
    if (slot.status?.state === "ending") {
      // Replace a job that is ending for any reason, unless the batch system may requeue it.
      const hadWorkers = slot.phase === "up" || slot.phase === "silent";
      slot.expiring = slot.phase === "draining" || (hadWorkers && !state.requeues);
      continue;
    }
    // Do not drain a preempted job: it is requeued under the same id only if its workers stay until they
    // are signalled. The end time of a suspended job is meaningless until it is resumed.
    if (slot.isPreempted || isSuspended(slot.status)) continue;
    if (isUp(slot) && slot.workers.some(isWarned)) drain(turn, slot, "expired");
    if (isUp(slot) || isFinishing(slot)) watchLimit(turn, slot, margin);
  }
}

const isUp = (slot: Slot): boolean => isLive(slot) && slot.phase === "up";

/** A worker that got the warning signal takes no more tasks, even if its job is extended afterwards. */
const isWarned = ({ status }: Slot["workers"][number]): boolean => status === "finishing";

function watchLimit(turn: StepContext, slot: Slot, margin: number): void {
  const { state, nowMs } = turn;
  const endMs = slot.status?.endMs ?? Number.POSITIVE_INFINITY;
  const leads = leadTimes(turn, slot.limit?.ms ?? Number.POSITIVE_INFINITY, margin);
  const replaceAtMs = endMs - leads.replaceMs;
  slot.isNearLimit = nowMs >= replaceAtMs;
  // If the time limit is extended, `expiring` becomes false again and the replacement is cancelled as
  // surplus.
  const expiring = slot.isDone || (slot.isNearLimit && !state.servesMap);
  if (expiring !== slot.expiring) turn.touched.add(slot.id);
  slot.expiring = expiring;
  if (!isUp(slot)) return;
  const latestDrainMs = endMs - leads.drainMs;
  // Give workers that have just connected a chance to receive tasks first.
  const settledMs = slot.sinceMs + state.limits.settleMs;
  const drainMs = Math.min(latestDrainMs, Math.max(latestDrainMs - leads.taskMs, settledMs));
  if (nowMs >= drainMs) drain(turn, slot, "expired");
  else slot.deadlineMs = slot.isNearLimit ? drainMs : Math.min(drainMs, replaceAtMs);
}

interface LeadTimes {
  /** How long before a job's time limit its replacement is submitted. */
  readonly replaceMs: number;
  /** How long before the time limit the workers are retired. */
  readonly drainMs: number;
  /** Extra lead time for retiring the workers, because a task started within it could not finish. */
  readonly taskMs: number;
}

function leadTimes(turn: StepContext, totalMs: number, margin: number): LeadTimes {
  const { limits, nextTaskMs } = turn.state;
  // Shorten the lead times for a very short job, so that they do not use up all its time.
  const replaceMs = Math.min(limits.replaceLeadMs, totalMs / 2);
  const drainMs = Math.min(limits.drainLeadMs, totalMs / 3);
  if (nextTaskMs < totalMs - drainMs) return { replaceMs, drainMs, taskMs: margin * nextTaskMs };
  // Tasks that seem too long for any job are attempted anyway.
  warnLongTasks(turn, totalMs);
  return { replaceMs, drainMs, taskMs: 0 };
}

function warnLongTasks({ state, out }: StepContext, totalMs: number): void {
  if (state.hasWarnedOfLength || state.limits.continuesCalls) return;
  state.hasWarnedOfLength = true;
  const [taskMinutes, jobMinutes] = [state.nextTaskMs, totalMs].map((ms) =>
    Math.round(ms / 60_000),
  );
  const text = `tasks take ${taskMinutes} min or more, and a job may run for ${jobMinutes} min: they may never end`;
  out.log.push({ level: "warn", text: `${text}; ask for a longer walltime` });
}
