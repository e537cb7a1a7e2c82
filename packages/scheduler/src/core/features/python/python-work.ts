// Who does what only Python can do: a worker of the client's release, or the process beside the
// scheduler; another one when the first could not, and nobody when all have failed. What is done with
// the answers is not known here.

import { assert } from "@acme/protocol";
import { formatBytes } from "@acme/runtime/text";
import { getOrInsert } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import { log, type TurnWith, wakeBy } from "../../engine/turn.js";
import { heartbeatIntervalS } from "../../engine/workers.js";
import type { FeatureEvent, UpdateGraph } from "../../events.js";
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
  /** When its doer was asked. */
  askedMs: number;
  /** How often it was taken from a worker that had fallen silent. */
  moves: number;
  helperFailures: number;
  /** When the last one failed. */
  failedAtMs: number;
  /** What the last one said. */
  lastError: string;
  /** When it is given up if nobody comes who could do it; Infinity: it need not wait yet. */
  giveUpAtMs: number;
}

/** What is known of the process beside the scheduler. */
class Helper {
  /** Its executable. */
  name: string;
  /** It is preferred to workers. */
  isFirst: boolean;
  /** Release of its dask; null: not known. */
  dask: string | null = null;
  /** It has been asked which dask it has. */
  isAsked = false;
  /** Why it could not say. */
  problem: string | null = null;
  /** Not to be asked again before. */
  askAtMs = 0;

  constructor(name: string, isFirst: boolean) {
    this.name = name;
    this.isFirst = isFirst;
  }
}

export class Questions {
  next = 0;
  open: Map<number, Question> = new Map();
  /** Those that nobody is at. */
  waiting: Set<Question> = new Set();
  /** When to look at them next, unless something changes before. */
  nextLookMs = 0;
  /** When to look next whether those who are at one are silent. */
  nextListenMs = 0;
  /** Null: there is none. */
  helper: Helper | null;
  /** Workers that run Python, by their release of dask; who was asked last stands last. */
  workers: Map<string, Set<WorkerState>> = new Map();

  constructor(settings: PythonSettings | null) {
    this.helper =
      settings?.helper == null ? null : new Helper(settings.helper, settings.isHelperFirst);
  }
}

/** A question that is not done; whoever wanted it is told why. */
interface GivenUp {
  readonly id: number;
  readonly task: QuestionTask;
  readonly error: string;
}

/** Has something done; returns its number. */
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
    failed: new Set(),
    failedAtMs: 0,
    lastError: "",
    giveUpAtMs: Number.POSITIVE_INFINITY,
  };
  questions.open.set(question.id, question);
  if (!assign(turn, question)) letWait(turn, question);
  return question.id;
}

/** An answer has come; null if nobody waits for it any more. */
export function endQuestion(turn: Turn, id: number): QuestionTask | null {
  const { questions } = turn.state;
  const question = questions.open.get(id);
  if (question === undefined) return null;
  questions.open.delete(id);
  questions.waiting.delete(question);
  question.doer = null;
  return question.task;
}

/** Nobody wants it any more. */
export function abandonQuestion(turn: Turn, id: number): void {
  if (endQuestion(turn, id) !== null) turn.out.abandoned.push(id);
}

type Failed = Extract<FeatureEvent, { type: "question-failed" }>;

/** Whoever was at it could not do it, which says nothing of others. */
export function questionFailed(turn: Turn, { questionId: id, message }: Failed): void {
  const question = turn.state.questions.open.get(id);
  if (question === undefined || question.doer === null) return;
  const { doer, task } = question;
  question.doer = null;
  question.failedAtMs = turn.nowMs;
  question.lastError = message;
  // One that kills must not do so with each graph before it.
  for (const other of goAlone(question)) other.isSuspicious = true;
  if (doer === helper) {
    question.helperFailures += 1;
    // It has died, perhaps for good.
    forgetHelper(turn.state.questions.helper);
  } else question.failed.add(doer);
  const name = doer === helper ? turn.state.questions.helper?.name : doer.address;
  const what = task.type === "unfold" ? "materialize a graph" : "plan a shuffle";
  const text = `${name} could not ${what}: ${message}`;
  const client = task.type === "unfold" ? { client: task.client } : {};
  log(turn, { level: "warn", event: `${task.type}-failed`, text, ...client });
  if (!assign(turn, question)) letWait(turn, question);
}

/** It takes more than was sent: large buffers go along from now on. */
export function questionLacks(turn: Turn, { questionId: id }: Pick<Failed, "questionId">): void {
  const question = turn.state.questions.open.get(id);
  if (question === undefined || question.doer === null) return;
  question.doer = null;
  question.isWhole = true;
  goAlone(question);
  if (!assign(turn, question)) letWait(turn, question);
}

/** @returns the graphs that went along so far */
function goAlone(question: Question): readonly UpdateGraph[] {
  const { task } = question;
  if (task.type !== "unfold") return [];
  question.task = { ...task, behind: [] };
  return task.behind;
}

/** The process beside the scheduler said which dask it has, or there is no such process. */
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

/** Gives out what waits, when something has changed or its time is up. */
export function tendQuestions(turn: Turn): GivenUp[] {
  const { questions } = turn.state;
  const known = questions.helper;
  // To start it takes a second, which nobody should wait for.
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

/** A task that holds Python's global lock keeps its worker from answering, maybe for hours. */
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
  // Who has no task is silent over the question itself, as any other would be.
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

export function joinQuestions({ state }: Turn, worker: WorkerState): void {
  if (!runsPython(worker)) return;
  const release = worker.versions.dask ?? "";
  getOrInsert(state.questions.workers, release, () => new Set()).add(worker);
}

/** What it was at is heard of from whoever has asked it. */
export function leaveQuestions({ state }: Turn, worker: WorkerState): void {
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

/** Until when it waits for somebody who could do it. */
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
  // The process beside the scheduler may be there again before.
  const isHopeful = known !== null && known.problem !== null && known.askAtMs > turn.nowMs;
  return isHopeful ? Math.min(known.askAtMs, question.giveUpAtMs) : question.giveUpAtMs;
}

/** Who has died over it is mostly started again; that it has died may be heard of a little later. */
function waitsAfterFailure(turn: Turn, question: Question): number {
  const { failed, failedAtMs } = question;
  if (failed.size === 0 || isTooRisky(turn, question)) return turn.nowMs;
  for (const { link } of failed) if (link < 0) return failedAtMs + coreLimits.questionWaitMs;
  return failedAtMs + coreLimits.questionGraceMs;
}

const failuresOf = ({ failed, helperFailures }: Question): number => failed.size + helperFailures;

const mayHelp = ({ task, helperFailures }: Question): boolean =>
  task.type === "unfold" && helperFailures < coreLimits.helperAttempts;

/** Asks whoever is next; false if there is nobody at present. */
function assign(turn: Turn, question: Question): boolean {
  const { questions, settings } = turn.state;
  if (settings.python === null) return false;
  // Whoever else would try may die of it as well, and only a worker has something to lose.
  const first = questions.helper?.isFirst === true || question.failed.size > 0;
  if (first && helps(turn, question)) return hand(turn, question, helper);
  // It is worth waiting for whoever was chosen to do this.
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

/** Whether the process beside the scheduler can do it; asks it what it is, if that is not known. */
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

/** A worker was lost over it, and the next might be. */
function isTooRisky({ state }: Turn, question: Question): boolean {
  const allowed = Math.max(coreLimits.questionWorkers, state.settings.allowedFailures + 1);
  return question.failed.size >= (isLarge(question) ? 1 : allowed);
}

/** @throws ProgramError if somebody is at work that is not known, or the other way round */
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
