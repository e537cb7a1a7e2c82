// Who does what only Python can do: a worker of the client's release, or the process beside the
// scheduler; another one when the first could not, and nobody when all have failed. A worker that runs out
// of memory is ended with everything it holds, so none gets more than it can take. What is done with
// the answers is not known here.
import { assert, smallFrameBytes } from "@acme/protocol";
import { addTo } from "../engine/collections.js";
import type { WorkerState } from "../engine/model.js";
import { log, type TurnWith, wakeBy } from "../engine/turn.js";
import type { FeatureEvent } from "../events.js";
import { coreLimits, type PythonSettings } from "../limits.js";
import type { QuestionTask } from "../outbox.js";
import { processMemory } from "./memory.js";

type Turn = TurnWith<{ questions: Questions }>;

/** The process beside the scheduler, where a worker could stand. */
const helper = "helper";

interface Question {
  readonly id: number;
  readonly task: QuestionTask;
  /** Large buffers of the graph go along: whoever unfolded it first has looked for them. */
  isWhole: boolean;
  /** Who is at it; null: nobody yet. */
  doer: WorkerState | typeof helper | null;
  helperFailures: number;
  /** Workers that could not do it; one that comes back is another one. */
  failed: Set<WorkerState>;
  /** When the last one failed. */
  failedAtMs: number;
  /** What the last one said. */
  lastError: string;
  /** When it is given up if nobody comes who could do it; Infinity: it need not wait yet. */
  giveUpAtMs: number;
}

/** What is known of the process beside the scheduler. */
interface Helper {
  /** Its executable. */
  name: string;
  /** It is preferred to workers. */
  isFirst: boolean;
  /** Release of its dask; null: not known. */
  dask: string | null;
  /** It has been asked which dask it has. */
  isAsked: boolean;
  /** Why it could not say. */
  problem: string | null;
  /** Not to be asked again before. */
  askAtMs: number;
}

export class Questions {
  next = 0;
  open: Map<number, Question> = new Map();
  /** Those that nobody is at. */
  waiting: Set<Question> = new Set();
  /** When to look at them next, unless something changes before. */
  nextLookMs = 0;
  /** Null: there is none. */
  helper: Helper | null;
  /** Workers that run Python, by their release of dask; who was asked last stands last. */
  workers: Map<string, Set<WorkerState>> = new Map();

  constructor(settings: PythonSettings | null) {
    this.helper =
      settings?.helper == null
        ? null
        : {
            name: settings.helper,
            isFirst: settings.isHelperFirst,
            dask: null,
            isAsked: false,
            problem: null,
            askAtMs: 0,
          };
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
  if (doer === helper) {
    question.helperFailures += 1;
    // It has died, perhaps for good.
    forgetHelper(turn.state.questions.helper);
  } else question.failed.add(doer);
  const name = doer === helper ? turn.state.questions.helper?.name : doer.address;
  const what = task.type === "unfold" ? "unfold a graph" : "lay out a shuffle";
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
  if (!assign(turn, question)) letWait(turn, question);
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

export function joinQuestions({ state }: Turn, worker: WorkerState): void {
  if (!runsPython(worker)) return;
  const release = worker.versions.dask ?? "";
  const known = state.questions.workers.get(release);
  if (known === undefined) state.questions.workers.set(release, new Set([worker]));
  else known.add(worker);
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
  if (isTooLarge(turn.state, question)) return turn.nowMs;
  if (question.giveUpAtMs === Number.POSITIVE_INFINITY) {
    question.giveUpAtMs = turn.nowMs + coreLimits.questionWaitMs;
    const text = `a graph of a Python client waits. ${whyNot(turn, question)}`;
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
  const worker = isTooRisky(turn, question) ? null : leastBusy(turn, question);
  if (worker !== null) return hand(turn, question, worker);
  return !first && helps(turn, question) && hand(turn, question, helper);
}

function hand(turn: Turn, question: Question, doer: WorkerState | typeof helper): true {
  question.doer = doer;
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

/** What each worker is at that only Python can do. */
type AtWork = ReadonlyMap<unknown, readonly Question[]>;

function atWork({ open }: Questions): AtWork {
  const found = new Map<unknown, Question[]>();
  for (const question of open.values()) addTo(found, question.doer, question);
  return found;
}

/** A worker that has not failed at it, of the same dask if there is one. */
function leastBusy({ state }: Turn, question: Question): WorkerState | null {
  const { workers } = state.questions;
  const wanted = question.task.type === "unfold" ? question.task.dask : null;
  const same = wanted === null ? undefined : workers.get(wanted);
  const busy = atWork(state.questions);
  const found = same === undefined ? null : leastBusyOf(same, question, busy);
  if (found !== null) return found;
  let best: WorkerState | null = null;
  for (const others of workers.values()) {
    const one = others === same ? null : leastBusyOf(others, question, busy);
    if (one !== null && (best === null || isBusier(best, one, busy))) best = one;
  }
  return best;
}

/** Of a few; who was asked last is looked at last. */
function leastBusyOf(
  workers: ReadonlySet<WorkerState>,
  question: Question,
  busy: AtWork,
): WorkerState | null {
  let best: WorkerState | null = null;
  let looks = coreLimits.questionCandidates;
  const bytes = bytesFor(question);
  for (const worker of workers) {
    if (question.failed.has(worker) || !hasRoom(worker, bytes, busy)) continue;
    if (worker.status !== "init" && (best === null || isBusier(best, worker, busy))) best = worker;
    looks -= 1;
    if (looks === 0) break;
  }
  return best;
}

function isBusier(one: WorkerState, other: WorkerState, busy: AtWork): boolean {
  const more = (busy.get(one)?.length ?? 0) - (busy.get(other)?.length ?? 0);
  if (more !== 0) return more > 0;
  return one.processing.size * other.nthreads > other.processing.size * one.nthreads;
}

/** There are workers, and none of them will ever have the memory. */
function isTooLarge({ questions }: Turn["state"], question: Question): boolean {
  const bytes = bytesFor(question);
  for (const workers of questions.workers.values()) {
    for (const worker of workers) if (couldTake(worker, bytes)) return false;
  }
  return questions.workers.size > 0;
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
    "Send large data ahead (`client.scatter`), or start the scheduler with `--python " +
    "<executable>` of a Python that has the client's dask, which then unfolds graphs";
  if (failures === 0 && state.questions.workers.size > 0) {
    const size = sizeText(bytesFor(question));
    return `No Python worker has the memory to unfold this graph of ${size}. ${hint}`;
  }
  if (failures > 0) {
    const risk = isLarge(question) ? `. Workers are not put at risk for it again. ${hint}` : "";
    return `Nobody could unfold the graph, tried ${failures} times. The last to try said: ${lastError}${risk}`;
  }
  const known = state.questions.helper;
  const its =
    known === null
      ? ""
      : ` (${known.problem ?? `${known.name} has dask ${known.dask}, the client ${task.dask}`})`;
  const wanted = task.dask === null ? "" : ` ${task.dask}`;
  return (
    "The scheduler needs Python to unfold graphs of Python clients. No Python worker is " +
    `connected, and there is no helper${its}. Start a Python worker (\`dask worker\`), or the ` +
    `scheduler with \`--python <executable>\` of a Python that has dask${wanted}`
  );
}

/** Bytes that are sent for it: large buffers of a graph stay here, unless they are asked for. */
function bytesFor({ task, isWhole }: Question): number {
  if (task.type !== "unfold") return 0;
  let bytes = 0;
  for (const [at, { byteLength }] of (task.message.expr_ser?.frames ?? []).entries()) {
    if (isWhole || at === 0 || byteLength <= smallFrameBytes) bytes += byteLength;
  }
  return bytes;
}

/** Whether a worker has the memory now. Of small graphs nobody notices any. */
function hasRoom(worker: WorkerState, bytes: number, busy: AtWork): boolean {
  if (bytes <= coreLimits.smallGraphBytes) return true;
  const atHand = (busy.get(worker) ?? []).reduce((sum, question) => sum + bytesFor(question), 0);
  return roomOf(worker) - processMemory(worker).process >= taken(bytes + atHand);
}

/** Whether it would have the memory if it held nothing. */
const couldTake = (worker: WorkerState, bytes: number): boolean =>
  bytes <= coreLimits.smallGraphBytes || roomOf(worker) >= taken(bytes);

/** A worker was lost over it, and the next might be. */
function isTooRisky({ state }: Turn, question: Question): boolean {
  const allowed = Math.max(coreLimits.questionWorkers, state.settings.allowedFailures + 1);
  return question.failed.size >= (isLarge(question) ? 1 : allowed);
}

const isLarge = (question: Question): boolean => bytesFor(question) > coreLimits.smallGraphBytes;

const taken = (bytes: number): number => bytes * coreLimits.unfoldedBytesPerByte;

function roomOf({ memoryLimitBytes }: WorkerState): number {
  if (memoryLimitBytes === null || memoryLimitBytes === 0) return Number.POSITIVE_INFINITY;
  return memoryLimitBytes * coreLimits.unfoldMemoryShare;
}

const sizeText = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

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
