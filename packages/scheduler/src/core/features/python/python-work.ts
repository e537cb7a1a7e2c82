// Assigns "questions": work that only Python can do, namely materializing graphs and planning shuffles.
// Each goes to a Python worker or to the scheduler's Python helper process. After a failure another process
// is tried, until none is left.

import { assert } from "@acme/protocol";
import { formatBytes } from "@acme/runtime/text";
import { getOrInsert } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import { log, type TurnWith, wakeBy } from "../../engine/turn.js";
import { heartbeatIntervalS } from "../../engine/workers.js";
import type { FeatureEvent, Unfolded, UpdateGraph } from "../../events.js";
import { coreLimits, type PythonSettings } from "../../limits.js";
import type { QuestionTask } from "../../outbox.js";
import {
  type Asked,
  bytesFor,
  helper,
  idleBeside,
  isLarge,
  isTooLarge,
  leastBusy,
} from "./python-candidates.js";

type Turn = TurnWith<{ questions: Questions }>;

interface Question extends Asked {
  readonly id: number;
  /** When the question was last assigned. */
  askedMs: number;
  /** How often the question was reassigned from an unresponsive worker. */
  moves: number;
  helperFailures: number;
  /** Why the helper cannot load the graph's code, which leaves it to the workers. Otherwise null. */
  helperLacks: string | null;
  /** When the latest attempt failed. */
  failedAtMs: number;
  lastError: string;
  /** When to give up waiting for a suitable process. Infinity until the wait begins. */
  giveUpAtMs: number;
}

/** The state of the scheduler's Python helper process. */
class Helper {
  /** The Python executable. */
  name: string;
  /** True if the helper is preferred to workers. */
  isFirst: boolean;
  /** The helper's Dask version, or null if unknown. */
  dask: string | null = null;
  /** True while a request for the helper's Dask version is pending. */
  isAsked = false;
  /** The error from the last version request, if it failed. */
  problem: string | null = null;
  /** The earliest time to retry the version request. */
  askAtMs = 0;

  constructor(name: string, isFirst: boolean) {
    this.name = name;
    this.isFirst = isFirst;
  }
}

export class Questions {
  next = 0;
  open: Map<number, Question> = new Map();
  /** The unassigned questions. */
  waiting: Set<Question> = new Set();
  /** When to next try to assign the waiting questions, unless workers change first. */
  nextLookMs = 0;
  /** When to next check for unresponsive workers with an assigned question. */
  nextListenMs = 0;
  /** Null if no helper is configured. */
  helper: Helper | null;
  /** Python workers by Dask version, least recently asked first. */
  workers: Map<string, Set<WorkerState>> = new Map();
  /** When each connected Python worker registered, oldest first. */
  joinedMs: Map<WorkerState, number> = new Map();
  lastJoinedMs = 0;

  constructor(settings: PythonSettings | null) {
    this.helper =
      settings?.helper == null ? null : new Helper(settings.helper, settings.isHelperFirst);
  }

  /** When the oldest connected Python worker and the latest one registered. Null if none is connected. */
  get workerTimes(): { oldestMs: number; newestMs: number } | null {
    const [oldestMs] = this.joinedMs.values();
    return oldestMs === undefined ? null : { oldestMs, newestMs: this.lastJoinedMs };
  }
}

/** A question that could not be answered, with the error to report. */
interface GivenUp {
  readonly id: number;
  readonly task: QuestionTask;
  readonly error: string;
}

/** Creates a question, tries to assign it, and returns its id. */
export function beginQuestion(turn: Turn, task: QuestionTask): number {
  const { questions } = turn.state;
  questions.next += 1;
  const question: Question = {
    id: questions.next,
    task,
    isWhole: false,
    doer: null,
    askedMs: 0,
    moves: 0,
    helperFailures: 0,
    helperLacks: null,
    failed: new Set(),
    failedAtMs: 0,
    lastError: "",
    giveUpAtMs: Number.POSITIVE_INFINITY,
  };
  questions.open.set(question.id, question);
  if (!assign(turn, question)) letWait(turn, question);
  return question.id;
}

/** Closes a question and returns its task, or null if it was already closed. */
export function endQuestion(turn: Turn, id: number): QuestionTask | null {
  const { questions } = turn.state;
  const question = questions.open.get(id);
  if (question === undefined) return null;
  questions.open.delete(id);
  questions.waiting.delete(question);
  question.doer = null;
  return question.task;
}

/** Cancels a question whose answer is no longer needed. */
export function abandonQuestion(turn: Turn, id: number): void {
  if (endQuestion(turn, id) !== null) turn.out.abandoned.push(id);
}

type Failed = Extract<FeatureEvent, { type: "question-failed" }>;

/** Records a failed attempt, and tries another process. */
export function questionFailed(turn: Turn, { questionId: id, message }: Failed): void {
  const question = turn.state.questions.open.get(id);
  if (question === undefined || question.doer === null) return;
  const { doer, task } = question;
  question.doer = null;
  question.failedAtMs = turn.nowMs;
  question.lastError = message;
  // Any graph in the batch may have crashed Python. Stop batching them, so that such a graph cannot make
  // the graphs queued before it fail too.
  for (const other of goAlone(question)) other.isSuspicious = true;
  if (doer === helper) {
    question.helperFailures += 1;
    // The helper has died, so check again whether it can start.
    forgetHelper(turn.state.questions.helper);
  } else question.failed.add(doer);
  const name = doer === helper ? turn.state.questions.helper?.name : doer.address;
  const what = task.type === "unfold" ? "materialize a graph" : "plan a shuffle";
  const text = `${name} could not ${what}: ${message}`;
  const client = task.type === "unfold" ? { client: task.client } : {};
  log(turn, { level: "warn", event: `${task.type}-failed`, text, ...client });
  if (!assign(turn, question)) letWait(turn, question);
}

/** Retries a question with the graph's large buffers, which Python turned out to need. */
export function questionLacks(turn: Turn, { questionId: id }: Pick<Failed, "questionId">): void {
  const question = turn.state.questions.open.get(id);
  if (question === undefined || question.doer === null) return;
  question.doer = null;
  question.isWhole = true;
  goAlone(question);
  if (!assign(turn, question)) letWait(turn, question);
}

/**
 * Passes a graph on to the workers if the helper could not load its code. They may have a module that was
 * reloaded, or a folder that was added to their path. Returns false if the outcome is final.
 */
export function retryOnWorker(turn: Turn, id: number, outcome: Unfolded): boolean {
  const question = turn.state.questions.open.get(id);
  if (question?.doer !== helper || !("error" in outcome) || !outcome.lacksCode) return false;
  question.doer = null;
  question.helperLacks = outcome.error;
  if (!assign(turn, question)) letWait(turn, question);
  return true;
}

/** Removes the batched graphs from a question, and returns them. */
function goAlone(question: Question): readonly UpdateGraph[] {
  const { task } = question;
  if (task.type !== "unfold") return [];
  question.task = { ...task, behind: [] };
  return task.behind;
}

/** Records the helper's Dask version, or why the helper is unavailable. */
export function helperAnswered(
  turn: Turn,
  { dask, problem }: { dask: string | null; problem: string | null },
): void {
  const { questions } = turn.state;
  if (questions.helper === null) return;
  const askAtMs = problem === null ? 0 : turn.nowMs + coreLimits.helperRetryMs;
  Object.assign(questions.helper, { dask, problem, askAtMs, isAsked: false });
  questions.nextLookMs = 0;
}

/** Assigns waiting questions after a change or deadline. Returns those that were given up. */
export function tendQuestions(turn: Turn): GivenUp[] {
  const { questions } = turn.state;
  const known = questions.helper;
  // Start a preferred helper in advance, because that takes about a second.
  if (known?.isFirst === true && known.dask === null && known.problem === null) askHelper(turn);
  if (questions.open.size > questions.waiting.size) relieveSilent(turn);
  if (questions.waiting.size === 0) return [];
  if (questions.nextLookMs > turn.nowMs && !turn.workersChanged) {
    wakeBy(turn, questions.nextLookMs);
    return [];
  }
  questions.nextLookMs = Number.POSITIVE_INFINITY;
  const givenUp: GivenUp[] = [];
  for (const question of questions.waiting) {
    if (assign(turn, question)) {
      questions.waiting.delete(question);
      continue;
    }
    const untilMs = waitsUntil(turn, question);
    if (untilMs > turn.nowMs) {
      questions.nextLookMs = Math.min(questions.nextLookMs, untilMs);
      continue;
    }
    endQuestion(turn, question.id);
    givenUp.push({ id: question.id, task: question.task, error: whyNot(turn, question) });
  }
  wakeBy(turn, questions.nextLookMs);
  return givenUp;
}

/** Reassigns the questions of unresponsive workers. A task that holds the GIL can block one for hours. */
function relieveSilent(turn: Turn): void {
  const { questions } = turn.state;
  if (turn.nowMs >= questions.nextListenMs) {
    questions.nextListenMs = turn.nowMs + heartbeatMs(turn);
    for (const question of questions.open.values()) relieve(turn, question);
  }
  wakeBy(turn, questions.nextListenMs);
}

function relieve(turn: Turn, question: Question): void {
  const { doer, askedMs, moves } = question;
  // A worker without tasks is busy with the question itself, so moving the question would not help.
  if (doer === null || doer === helper || doer.processing.size === 0) return;
  const heartbeats = (turn.nowMs - Math.max(askedMs, doer.lastSeenMs)) / heartbeatMs(turn);
  if (heartbeats < coreLimits.questionHeartbeats || moves >= coreLimits.questionMoves) return;
  const idle = idleBeside(turn.state.questions, question, doer);
  if (idle === null) return;
  question.moves += 1;
  turn.out.abandoned.push(question.id);
  hand(turn, question, idle);
}

const heartbeatMs = ({ state }: Turn): number => heartbeatIntervalS(state.workers.size) * 1000;

export function joinQuestions({ state, nowMs }: Turn, worker: WorkerState): void {
  if (!runsPython(worker)) return;
  state.questions.joinedMs.set(worker, nowMs);
  state.questions.lastJoinedMs = nowMs;
  const release = worker.versions.dask ?? "";
  getOrInsert(state.questions.workers, release, () => new Set()).add(worker);
}

/** Removes a worker from the candidates. Its open questions fail separately, with `question-failed` events. */
export function leaveQuestions({ state }: Turn, worker: WorkerState): void {
  state.questions.joinedMs.delete(worker);
  const release = worker.versions.dask ?? "";
  const known = state.questions.workers.get(release);
  if (known?.delete(worker) && known.size === 0) state.questions.workers.delete(release);
}

const runsPython = ({ lang, acme }: WorkerState): boolean => lang === "py" && acme === 0;

function letWait(turn: Turn, question: Question): void {
  const { questions } = turn.state;
  questions.waiting.add(question);
  questions.nextLookMs = 0;
  wakeBy(turn, turn.nowMs);
}

/** Returns the time until which an unassigned question should keep waiting. */
function waitsUntil(turn: Turn, question: Question): number {
  const known = turn.state.questions.helper;
  if (question.task.type === "lay-out" || turn.state.settings.python === null) return turn.nowMs;
  if (known?.isAsked && mayHelp(question)) return Number.POSITIVE_INFINITY;
  if (failuresOf(question) > 0) return waitsAfterFailure(turn, question);
  if (isTooLarge(turn.state.questions, question)) return turn.nowMs;
  if (question.giveUpAtMs === Number.POSITIVE_INFINITY) {
    question.giveUpAtMs = turn.nowMs + coreLimits.questionWaitMs;
    const text = `a Python client's graph is waiting. ${whyNot(turn, question)}`;
    log(turn, { level: "warn", event: "unfold-waits", text });
  }
  // Check earlier if the helper is due to be retried before the deadline.
  const isHopeful = known !== null && known.problem !== null && known.askAtMs > turn.nowMs;
  return isHopeful ? Math.min(known.askAtMs, question.giveUpAtMs) : question.giveUpAtMs;
}

/**
 * Returns how long a failed question keeps waiting. If a worker that failed it has crashed, there is time
 * for that worker to restart. Otherwise the wait is short, in case a crash has not been noticed yet.
 */
function waitsAfterFailure(turn: Turn, question: Question): number {
  const { failed, failedAtMs } = question;
  if (failed.size === 0 || isTooRisky(turn, question)) return turn.nowMs;
  for (const { link } of failed) if (link < 0) return failedAtMs + coreLimits.questionWaitMs;
  return failedAtMs + coreLimits.questionGraceMs;
}

const failuresOf = ({ failed, helperFailures }: Question): number => failed.size + helperFailures;

const mayHelp = ({ task, helperFailures, helperLacks }: Question): boolean =>
  task.type === "unfold" && helperLacks === null && helperFailures < coreLimits.helperAttempts;

/** Assigns a question to the best available process. Returns false if there is none at present. */
function assign(turn: Turn, question: Question): boolean {
  const { questions, settings } = turn.state;
  if (settings.python === null) return false;
  // After a worker has failed, prefer the helper, which loses no results if it crashes too.
  const first = questions.helper?.isFirst === true || question.failed.size > 0;
  if (first && helps(turn, question)) return hand(turn, question, helper);
  // Wait for a preferred helper that is still starting.
  if (first && questions.helper?.isAsked && mayHelp(question)) return false;
  const worker = isTooRisky(turn, question) ? null : leastBusy(questions, question);
  if (worker !== null) return hand(turn, question, worker);
  return !first && helps(turn, question) && hand(turn, question, helper);
}

function hand(turn: Turn, question: Question, doer: WorkerState | typeof helper): true {
  question.doer = doer;
  question.askedMs = turn.nowMs;
  wakeBy(turn, turn.nowMs + heartbeatMs(turn));
  if (doer !== helper) {
    const same = turn.state.questions.workers.get(doer.versions.dask ?? "");
    same?.delete(doer);
    same?.add(doer);
  }
  const at = doer === helper ? null : doer.address;
  turn.out.questions.push({
    questionId: question.id,
    at,
    task: question.task,
    isWhole: question.isWhole,
  });
  return true;
}

/** Checks whether the helper can take a question. Requests its Dask version if that is unknown. */
function helps(turn: Turn, question: Question): boolean {
  const known = turn.state.questions.helper;
  if (known === null || question.task.type !== "unfold" || !mayHelp(question)) return false;
  if (known.dask === null) {
    askHelper(turn);
    return false;
  }
  return question.task.dask === null || question.task.dask === known.dask;
}

function askHelper(turn: Turn): void {
  const known = turn.state.questions.helper;
  if (known === null || known.isAsked || known.askAtMs > turn.nowMs) return;
  known.isAsked = true;
  known.problem = null;
  turn.out.asksHelper = true;
}

function forgetHelper(known: Helper | null): void {
  if (known !== null) Object.assign(known, { dask: null, problem: null, askAtMs: 0 });
}

function whyNot({ state }: Turn, question: Question): string {
  const { task, lastError } = question;
  const failures = failuresOf(question);
  if (task.type === "lay-out") {
    return failures === 0 ? "no Python worker is connected" : lastError;
  }
  if (state.settings.python === null) {
    return "this scheduler was started without Python, which graphs of Python clients need";
  }
  if (failures === 0 && question.helperLacks !== null) {
    const why = state.questions.workers.size > 0 ? "has enough memory for it" : "is connected";
    return (
      `The scheduler's Python cannot load the code of this graph, and no Python worker ${why}. ` +
      `Start such a worker, or make the modules importable before the cluster starts. ${question.helperLacks}`
    );
  }
  const hint =
    "Scatter large data first (`client.scatter`), or start the scheduler with `--python " +
    "<executable>` of a Python that has the client's dask, which then materializes graphs";
  if (failures === 0 && state.questions.workers.size > 0) {
    const size = formatBytes(bytesFor(question), "short");
    return `No Python worker has enough memory to materialize this graph of ${size}. ${hint}`;
  }
  if (failures > 0) {
    const risk = isLarge(question)
      ? `. It is not retried on workers, since it may crash them. ${hint}`
      : "";
    return `The graph could not be materialized, tried ${failures} times. Last error: ${lastError}${risk}`;
  }
  const known = state.questions.helper;
  const its =
    known === null
      ? ""
      : ` (${known.problem ?? `${known.name} has dask ${known.dask}, the client ${task.dask}`})`;
  const wanted = task.dask === null ? "" : ` ${task.dask}`;
  return (
    "The scheduler needs Python to materialize the graphs of Python clients. No Python worker is " +
    `connected, and there is no helper${its}. Start a Python worker (\`dask worker\`), or the ` +
    `scheduler with \`--python <executable>\` of a Python that has dask${wanted}`
  );
}

/** Checks whether so many workers have failed on a question that no more should be risked. */
function isTooRisky({ state }: Turn, question: Question): boolean {
  const allowed = Math.max(coreLimits.questionWorkers, state.settings.allowedFailures + 1);
  return question.failed.size >= (isLarge(question) ? 1 : allowed);
}

/** @throws ProgramError if the questions are inconsistent with the workers or clients */
export function validateQuestions({ questions, workers, clients }: Turn["state"]): void {
  for (const question of questions.open.values()) {
    const waits = questions.waiting.has(question);
    assert(
      waits === (question.doer === null),
      `question ${question.id} waits, or somebody is at it`,
    );
  }
  for (const { id } of questions.waiting) assert(questions.open.has(id), "a lost question waits");
  let known = 0;
  for (const one of questions.workers.values()) known += one.size;
  for (const worker of workers.values()) {
    if (!runsPython(worker)) continue;
    known -= 1;
    const same = questions.workers.get(worker.versions.dask ?? "");
    assert(same?.has(worker) === true, `${worker.address} is not known to run Python`);
  }
  assert(known === 0, "workers that are gone are known to run Python");
  for (const { id, pending } of clients.values()) {
    for (const [place, one] of pending.entries()) {
      if (one.type !== "blocked") continue;
      assert(place === 0 && questions.open.has(one.by), `${id} waits for nobody`);
    }
  }
}
