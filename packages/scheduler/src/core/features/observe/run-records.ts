// Records ended task runs on request: where and when they ran (Dask's TaskStreamPlugin), and their metadata
// (Dask's CollectTaskMetaDataPlugin). The records are bounded, and use columns and packed strings, because
// the original messages would take ten times as much memory.
//
// A "run" here is one attempt of a task. In order: the task stream (`recordRun`, `queryRuns`), the metadata
// collectors (`startCollecting`, `stopCollecting`), and the string packing that both use (`packTexts`).
import {
  LongValue,
  type TaskKey,
  type WireKey,
  type WorkerToScheduler,
  wireKey,
} from "@acme/protocol";
import type { Task } from "../../engine/model.js";
import { type RunEnd, rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { type Extensions, hasRoomForName, type PendingRequestOf } from "../waiting.js";

type Turn = TurnWith<{
  extensions: Extensions;
  collected: CollectedMetadata;
  taskStream: TaskStream | null;
}>;

type Finished = Extract<WorkerToScheduler, { op: "task-finished" }>;
type Erred = Extract<WorkerToScheduler, { op: "task-erred" }>;
type Span = ReadonlyMap<string, unknown>;

/** Fields that are equal for many runs, and stored once for all of them. */
interface RunKind extends Pick<Finished, "type" | "typename"> {
  worker: string;
  thread: unknown;
  action: string;
  status: "OK" | "error";
}

/** Fields that few runs have. */
interface RunExtras {
  /** The run's time spans, or null in the usual case of a single plain span. */
  spans: readonly Span[] | null;
  metadata: unknown;
  failure: Pick<Erred, "exception_text" | "traceback_text"> | null;
}

/** A block of consecutive runs, with one column per field. Times are in seconds since the epoch. */
interface RunPart {
  length: number;
  texts: Texts | PackedTexts;
  kinds: RunKind[];
  startS: number[];
  stopS: number[];
  nbytes: number[];
  extras: Map<number, RunExtras>;
}

/** Packed once the part is full, because separate strings take more memory than all other columns. */
interface Texts {
  keys: TaskKey[];
  stimuli: string[];
}

interface PackedTexts {
  keys: string;
  stimuli: string;
}

export class TaskStream {
  /** Only the last part can be incomplete. */
  parts: RunPart[] = [];
  /** Runs ever recorded. */
  index = 0;
  kinds = new Map<string, RunKind>();
}

/** Records a run. `stream` is null until a client first requests the task stream. */
export function recordRun(
  stream: TaskStream | null,
  key: TaskKey,
  worker: string,
  message: RunEnd,
): void {
  if (stream === null) return;
  const { startstops } = message;
  const span = singlePlainSpan(startstops);
  const runExtras = toRunExtras(message, span === null ? startstops : null);
  const part = writablePart(stream);
  if (runExtras !== null) part.extras.set(part.length, runExtras);
  part.length += 1;
  part.kinds.push(internKind(stream, worker, span?.action ?? "", message));
  part.startS.push(span?.startS ?? 0);
  part.stopS.push(lastStop(startstops));
  part.nbytes.push(message.op === "task-finished" ? message.nbytes : 0);
  stream.index += 1;
  const texts = part.texts as Texts;
  texts.keys.push(key);
  texts.stimuli.push(message.stimulus_id);
  if (part.length === coreLimits.taskStreamPart) {
    part.texts = { keys: packTexts(texts.keys), stimuli: packTexts(texts.stimuli) };
  }
}

function writablePart(stream: TaskStream): RunPart {
  const { taskStreamLength, taskStreamPart } = coreLimits;
  const { parts } = stream;
  const last = parts.at(-1);
  if (last !== undefined && last.length < taskStreamPart) return last;
  if (parts.length * taskStreamPart > taskStreamLength) parts.shift();
  const columns = { kinds: [], startS: [], stopS: [], nbytes: [] };
  const texts = { keys: [], stimuli: [] };
  const part: RunPart = { length: 0, texts, ...columns, extras: new Map() };
  parts.push(part);
  return part;
}

function toRunExtras(message: RunEnd, spans: RunExtras["spans"]): RunExtras | null {
  if (message.op === "task-erred") {
    const { exception_text, traceback_text } = message;
    return { spans, metadata: null, failure: { exception_text, traceback_text } };
  }
  const { metadata = null } = message;
  const isEmpty = metadata === null || (metadata instanceof Map && metadata.size === 0);
  return isEmpty && spans === null ? null : { spans, metadata, failure: null };
}

/** Returns the shared Kind for a run. Its bytes are copied, so that the message is not retained. */
function internKind(
  { kinds }: TaskStream,
  worker: string,
  action: string,
  message: RunEnd,
): RunKind {
  const { thread = null } = message;
  const finished = message.op === "task-finished" ? message : null;
  const { type = null, typename = "" } = finished ?? {};
  const name = `${worker} ${thread} ${action} ${typename} ${message.op}`;
  const existing = kinds.get(name);
  if (existing !== undefined && existing.thread === thread && isSameType(existing.type, type))
    return existing;
  if (kinds.size >= coreLimits.taskStreamKinds) kinds.clear();
  const typeCopy = type instanceof Uint8Array ? type.slice() : type;
  const status = finished === null ? "error" : "OK";
  const kind: RunKind = { worker, thread, action, status, type: typeCopy, typename };
  kinds.set(name, kind);
  return kind;
}

function isSameType(a: RunKind["type"], b: RunKind["type"]): boolean {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return a === b;
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

function singlePlainSpan(spans: readonly Span[]): { action: string; startS: number } | null {
  const [span] = spans;
  if (span?.size !== 3 || spans.length > 1) return null;
  const [action, startS, stopS] = ["action", "start", "stop"].map((name) => span.get(name));
  const isPlain = typeof action === "string" && typeof startS === "number";
  return isPlain && typeof stopS === "number" ? { action, startS } : null;
}

function lastStop(startstops: readonly Span[]): number {
  let last = 0;
  for (const one of startstops) {
    const stop = Number(one.get("stop"));
    if (stop > last) last = stop;
  }
  return last;
}

/** Converts a record to Dask's format. Exceptions can be large, so only their text is available. */
function toDaskRecord(part: RunPart, texts: Texts, at: number): Record<string, unknown> {
  const key = wireKey(texts.keys[at] as TaskKey);
  const { worker, thread, status, action, type, typename } = part.kinds[at] as RunKind;
  const runExtras = part.extras.get(at);
  const span = new Map<string, unknown>([
    ["action", action],
    ["start", part.startS[at]],
    ["stop", part.stopS[at]],
  ]);
  const startstops = runExtras?.spans ?? [span];
  const common = { key, worker, thread, startstops, stimulus_id: texts.stimuli[at], status };
  if (status === "error") return { ...common, ...runExtras?.failure, cause: key };
  const metadata = runExtras?.metadata ?? new Map();
  return { ...common, type, typename, nbytes: part.nbytes[at], metadata };
}

export interface StreamQuery {
  /** Seconds since the epoch. */
  startS?: number | undefined;
  stopS?: number | undefined;
  count?: number | undefined;
  /** Selects the runs from this index on, counted since recording began. */
  startIndex?: number | undefined;
}

/** Returns the runs that match a query, oldest first. */
export function queryRuns(stream: TaskStream | null, query: StreamQuery): LongValue {
  if (stream === null) return LongValue.list([], () => null);
  // Copy the list, because the stream may drop or add parts while the reply is encoded.
  const parts = [...stream.parts];
  const { taskStreamPart: size } = coreLimits;
  const [first, end] = selectedRange(stream, query);
  const indices = Array.from({ length: Math.max(0, end - first) }, (_, i) => first + i);
  let currentPart: RunPart | undefined;
  let texts: Texts | undefined;
  return LongValue.list(indices, (at) => {
    const part = parts[Math.floor(at / size)] as RunPart;
    if (texts === undefined || part !== currentPart) texts = unpackedTexts(part);
    currentPart = part;
    return toDaskRecord(part, texts, at % size);
  });
}

function unpackedTexts({ texts }: RunPart): Texts {
  const { keys, stimuli } = texts;
  if (typeof keys !== "string") return texts as Texts;
  return { keys: unpackTexts(keys) as TaskKey[], stimuli: unpackTexts(stimuli as string) };
}

/** Returns the range that a query selects, as indices into the retained runs. */
function selectedRange(stream: TaskStream, query: StreamQuery): [first: number, end: number] {
  const retainedCount = retainedRuns(stream);
  const clamp = (index: number) => Math.min(Math.max(0, index), retainedCount);
  if (query.startIndex !== undefined) {
    return [clamp(query.startIndex - (stream.index - retainedCount)), retainedCount];
  }
  let start = query.startS === undefined ? null : firstRunStoppedAfter(stream, query.startS);
  let stop = query.stopS === undefined ? null : firstRunStoppedAfter(stream, query.stopS);
  if (query.count !== undefined) {
    if (start === null) start = (stop ?? retainedCount) - query.count;
    else stop ??= start + query.count;
  }
  return [clamp(start ?? 0), clamp(stop ?? retainedCount)];
}

function retainedRuns({ parts }: TaskStream): number {
  const last = parts.at(-1);
  return last === undefined ? 0 : (parts.length - 1) * coreLimits.taskStreamPart + last.length;
}

/** Finds the first run that stopped at or after a time. Runs are roughly sorted by stop time. */
function firstRunStoppedAfter(stream: TaskStream, seconds: number): number {
  const { taskStreamPart: size } = coreLimits;
  let left = 0;
  let right = retainedRuns(stream);
  while (left < right) {
    const middle = (left + right) >> 1;
    const part = stream.parts[Math.floor(middle / size)] as RunPart;
    if ((part.stopS[middle % size] as number) < seconds) left = middle + 1;
    else right = middle;
  }
  return left;
}

/** The metadata of tasks submitted while a collector was active. */
export class CollectedMetadata {
  /** The number of collectors ever started, which is also the sequence number of the newest. */
  started = 0;
  /** Unfinished tasks, each with the value of `started` when it was submitted. */
  awaited: Map<TaskKey, number> = new Map();
  /** Ended tasks. Each task's "mark" is its number from `awaited`, negated if the task failed. */
  ended = new EndedTasks();
  /** The metadata of the few ended tasks that have any. */
  metadata: Map<TaskKey, { readonly started: number; readonly metadata: unknown }> = new Map();
}

export function startCollecting(
  turn: Turn,
  pending: PendingRequestOf<"start_task_metadata">,
): void {
  if (!hasRoomForName(turn, pending)) return;
  const { collected, extensions } = turn.state;
  const { name } = pending.request;
  removeCollector(turn, name);
  collected.started += 1;
  extensions.collectors.set(name, collected.started);
  reply(turn, pending.requestId, null);
}

export function stopCollecting(turn: Turn, pending: PendingRequestOf<"stop_task_metadata">): void {
  const { collected, extensions } = turn.state;
  const name = pending.request.name ?? "";
  const collectorNumber = extensions.collectors.get(name);
  if (collectorNumber === undefined) {
    const text = `Expected to find exactly one CollectTaskMetaDataPlugin with name ${name} but found 0.`;
    rejectRequest(turn, pending.requestId, text, "ValueError");
    return;
  }
  const ended = collected.ended.select((mark) => Math.abs(mark) >= collectorNumber);
  const metadata = new Map(collected.metadata);
  reply(turn, pending.requestId, {
    metadata: lazyMap(ended, (key) => metadata.get(key)?.metadata ?? null),
    state: lazyMap(ended, (_, mark) => (mark < 0 ? "erred" : "memory")),
  });
  removeCollector(turn, name);
}

/** Builds a lazy map, because there may be a million tasks. */
function lazyMap(tasks: SelectedTasks, make: (key: TaskKey, mark: number) => unknown) {
  const pairs = function* (): Iterable<[WireKey, unknown]> {
    for (const [key, mark] of tasks) yield [wireKey(key), make(key, mark)];
  };
  return LongValue.pairs(tasks.length, pairs());
}

/** Removes a collector, and the records that no other collector needs. */
function removeCollector({ state }: Turn, name: string): void {
  const { collectors } = state.extensions;
  const { awaited, ended, metadata } = state.collected;
  const collectorNumber = collectors.get(name);
  if (collectorNumber === undefined) return;
  collectors.delete(name);
  // Collectors are stored in the order in which they started.
  const [oldest = Number.POSITIVE_INFINITY] = collectors.values();
  if (oldest < collectorNumber) return;
  for (const [key, started] of awaited) if (started < oldest) awaited.delete(key);
  ended.retainWhere((mark) => Math.abs(mark) >= oldest);
  for (const [key, recorded] of metadata) if (recorded.started < oldest) metadata.delete(key);
}

/** Starts tracking a new graph's tasks, if a collector is active. */
export function expectTasks({ state }: Turn, tasks: readonly Task[]): void {
  if (state.extensions.collectors.size === 0) return;
  const { awaited, ended, started } = state.collected;
  for (const { key } of tasks) {
    if (awaited.size + ended.length < coreLimits.collectedTasks) awaited.set(key, started);
  }
}

/** Records a tracked task if it has just finished or failed. */
export function collectEndedTask({ state: { collected } }: Turn, task: Task): void {
  const { awaited, ended, metadata } = collected;
  if (awaited.size === 0 || (task.state !== "memory" && task.state !== "erred")) return;
  const started = awaited.get(task.key);
  if (started === undefined) return;
  awaited.delete(task.key);
  ended.add(task.key, task.state === "erred" ? -started : started);
  const recorded = task.extras?.metadata;
  if (recorded === undefined || recorded === null) metadata.delete(task.key);
  else metadata.set(task.key, { started, metadata: recorded });
}

const partLength = 1_000;

/** A block of ended tasks, in order. If a key occurs more than once, its last entry wins. */
interface EndedPart {
  /** Packed once the part is full. */
  keys: TaskKey[] | string;
  marks: number[] | Int32Array;
}

/** The entries at the time of their selection, which are unpacked lazily. */
interface SelectedTasks extends Iterable<[TaskKey, number]> {
  readonly length: number;
}

/** A compact list of task keys, each with a number (see `CollectedMetadata.ended`). */
export class EndedTasks {
  length = 0;
  parts: EndedPart[] = [];

  /** @param mark - a whole number, kept with the key */
  add(key: TaskKey, mark: number): void {
    let last = this.parts.at(-1);
    if (typeof last?.keys !== "object") {
      last = { keys: [], marks: [] };
      this.parts.push(last);
    }
    this.length += 1;
    (last.marks as number[]).push(mark);
    if ((last.keys as TaskKey[]).push(key) === partLength) pack(last);
  }

  /** Selects the entries whose mark satisfies a predicate. */
  select(isSelected: (mark: number) => boolean): SelectedTasks {
    const parts = this.parts.map(copyPart);
    const length = parts.reduce((sum, part) => sum + countSelected(part, isSelected), 0);
    return { length, [Symbol.iterator]: () => selectedEntries(parts, isSelected) };
  }

  /** Removes the entries whose mark does not satisfy a predicate. */
  retainWhere(isKept: (mark: number) => boolean): void {
    const parts: EndedPart[] = [];
    this.length = 0;
    for (const part of this.parts) {
      const count = countSelected(part, isKept);
      this.length += count;
      if (count === part.marks.length) parts.push(part);
      else if (count > 0) parts.push(partFromEntries(selectedEntries([part], isKept)));
    }
    this.parts = parts;
  }
}

function pack(part: EndedPart): void {
  part.keys = packTexts(part.keys as TaskKey[]);
  part.marks = Int32Array.from(part.marks);
}

/** A packed part is immutable, and needs no copy. */
const copyPart = (part: EndedPart): EndedPart =>
  typeof part.keys === "string" ? part : { keys: [...part.keys], marks: [...part.marks] };

function partFromEntries(entries: Iterable<[TaskKey, number]>): EndedPart {
  const part = { keys: [] as TaskKey[], marks: [] as number[] };
  for (const [key, mark] of entries) {
    part.keys.push(key);
    part.marks.push(mark);
  }
  return part;
}

function countSelected({ marks }: EndedPart, isSelected: (mark: number) => boolean): number {
  let count = 0;
  for (let i = 0; i < marks.length; i++) if (isSelected(marks[i] as number)) count += 1;
  return count;
}

function* selectedEntries(
  parts: readonly EndedPart[],
  isSelected: (mark: number) => boolean,
): Generator<[TaskKey, number]> {
  for (const { keys, marks } of parts) {
    const unpackedKeys = typeof keys === "string" ? (unpackTexts(keys) as TaskKey[]) : keys;
    for (let i = 0; i < unpackedKeys.length; i++) {
      const mark = marks[i] as number;
      if (isSelected(mark)) yield [unpackedKeys[i] as TaskKey, mark];
    }
  }
}

/** A length is stored as a sum of 16-bit characters. This value means that another character follows. */
const lengthContinues = 0xffff;

/** Packs strings into one, omitting the prefix that each shares with its predecessor. */
export function packTexts(texts: readonly string[]): string {
  const parts: string[] = [];
  let last = "";
  for (const text of texts) {
    const prefixLength = commonPrefixLength(last, text);
    parts.push(String.fromCharCode(prefixLength));
    for (let remaining = text.length - prefixLength; remaining >= 0; remaining -= lengthContinues) {
      parts.push(String.fromCharCode(Math.min(remaining, lengthContinues)));
    }
    parts.push(text.slice(prefixLength));
    last = text;
  }
  return parts.join("");
}

/** The inverse of {@link packTexts}. */
export function unpackTexts(packed: string): string[] {
  const texts: string[] = [];
  let last = "";
  for (let at = 0; at < packed.length; ) {
    const prefixLength = packed.charCodeAt(at++);
    let length = 0;
    for (; packed.charCodeAt(at) === lengthContinues; at++) length += lengthContinues;
    length += packed.charCodeAt(at++);
    last = last.slice(0, prefixLength) + packed.slice(at, at + length);
    at += length;
    texts.push(last);
  }
  return texts;
}

/** Returns the common prefix length, capped at 255 so that V8 can use one byte per character. */
function commonPrefixLength(a: string, b: string): number {
  const maxLength = Math.min(a.length, b.length, 255);
  let length = 0;
  while (length < maxLength && a.charCodeAt(length) === b.charCodeAt(length)) length += 1;
  return length;
}
