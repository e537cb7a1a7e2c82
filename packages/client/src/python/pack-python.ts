// Packs calls of Python functions in the form of all other calls: a template and an item per call,
// whose parts together are the pickle of a task. Everything in it is copied or written at once.

import { inflateSync } from "node:zlib";
import { type Inflate, internalKey, type TaskKey, taskKey, WireFormatError } from "@acme/protocol";
import { CallWriter, jsCallable, type PickleNode, sourceCall } from "@acme/python";
import { importedName } from "@acme/serialize";
import { ArgumentError } from "../errors.js";
import type {
  CallsToPack,
  PackedTemplate,
  PackedValue,
  PackingAttempt,
} from "../graph/call-batch.js";
import { contentKeys } from "../graph/call-keys.js";
import {
  type NameRemote,
  ReferenceNames,
  RemoteValue,
  withOwnBuffers,
} from "../graph/references.js";
import { clientLimits } from "../limits.js";
import type { FutureRecord } from "../shell/future-record.js";
import type { GraphQueue } from "../shell/graph-queue.js";
import { type PythonFacts, placeOf } from "./python-function.js";

/** A Python function, which is a task of its own so that its text is sent once. */
export class SourceReference extends RemoteValue {
  readonly facts: PythonFacts;

  constructor(facts: PythonFacts) {
    super();
    this.facts = facts;
  }

  describe(): string {
    return `the Python function ${namedIn(this.facts).name}`;
  }
}

/** What there is to know of the function where it runs. */
const namedIn = ({ target }: PythonFacts) => {
  if (target.type === "source") return target.source;
  return { module: target.module, name: target.name };
};

/**
 * Packs calls of a Python function.
 *
 * @throws PythonValueError for arguments that have no form in Python, FutureUseError
 */
export function packPython(
  facts: PythonFacts,
  calls: CallsToPack,
  name: NameRemote,
): PackingAttempt {
  const target = (names: ReferenceNames) => names.refOf(new SourceReference(facts)) as string;
  return pack({ target, keywords: facts.keywords, lang: "py" }, calls, name);
}

interface Called {
  readonly target: (names: ReferenceNames) => PickleNode;
  readonly keywords: PythonFacts["keywords"];
  readonly lang: "py" | "js";
}

function pack(
  { target, keywords, lang }: Called,
  { fn, rows, shared }: CallsToPack,
  name: NameRemote,
): PackingAttempt {
  const names = new ReferenceNames(name);
  const writer = new CallWriter({ target: target(names), shared, keywords }, names.refOf);
  const items = rows.map((row) => writer.item(row));
  const waitFor = [...names.waitFor];
  const own = <V extends PackedValue>(values: readonly V[]) =>
    waitFor.length > 0 ? values : withOwnBuffers(values);
  const [template] = own([{ ...writer.template, name: fn.name, lang }]);
  return { template: template as PackedTemplate, items: own(items), warnings: [], waitFor };
}

/**
 * Packs calls of a JavaScript function by its name, as Python programs call it.
 *
 * @throws ArgumentError for a function that was not named
 */
export function packByName({ fn, rows, shared }: CallsToPack, name: NameRemote): PackingAttempt {
  const named = importedName(fn);
  if (named === undefined) {
    throw new ArgumentError(
      `${fn.name || "this function"} cannot be sent through a scheduler of dask's own, which passes ` +
        "on what Python can be told of: name it with importFunction(url, name), or give python(...)",
    );
  }
  const target = jsCallable({ module: named.url, export: named.name });
  return pack({ target: () => target, keywords: {}, lang: "js" }, { fn, rows, shared }, name);
}

/** The task that makes a function. */
function packSource(facts: PythonFacts): {
  readonly template: PackedTemplate;
  readonly items: readonly PackedValue[];
} {
  const source = namedIn(facts);
  const called = { place: placeOf(facts.target), rules: facts.rules };
  const { target, args } = sourceCall(source, called);
  const writer = new CallWriter({ target, shared: args, keywords: {} }, () => undefined);
  const name = internalKey(`source-${source.name}`);
  return { template: { ...writer.template, name, lang: "py" }, items: [writer.item([])] };
}

// The Python functions that a session has sent: each is one task, named by its content, which lives as
// long as the session remembers it, so that a thousand calls ship their file once.

interface Owner {
  readonly graphs: GraphQueue;
  readonly connectionChanges: number;
  readonly isOpen: boolean;
  /** Calls that have not ended, those that are being packed too. */
  readonly pending: number;
  isLive(key: TaskKey): boolean;
  release(record: FutureRecord): void;
}

interface Held {
  /** Null until the scheduler is told. */
  readonly record: FutureRecord | null;
  /** As the owner counted when it was told. */
  readonly connection: number;
}

export class SessionSources {
  readonly #owner: Owner;
  readonly #keys = new WeakMap<object, TaskKey>();
  /** In the order of use. */
  readonly #held = new Map<TaskKey, Held>();
  #timer: NodeJS.Timeout | undefined;
  #wasUsed = false;

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  /** The key of the task that makes the function; it is sent if the scheduler may not have it. */
  keyOf(facts: PythonFacts): TaskKey {
    this.#wasUsed = true;
    this.#timer ??= setInterval(() => this.#dropUnused(), clientLimits.pythonSourcesMs).unref();
    // Keywords are those of calls.
    const known = this.#keys.get(facts.rules ?? facts.target);
    const held = known === undefined ? undefined : this.#held.get(known);
    if (known === undefined || held === undefined || !this.#isThere(held)) {
      return this.#send(facts);
    }
    this.#held.delete(known);
    this.#held.set(known, held);
    return known;
  }

  /** An adaptive cluster would keep a job for them. Workers keep the modules that they have made. */
  #dropUnused(): void {
    const owner = this.#owner;
    const isNeeded = owner.isOpen && (this.#wasUsed || owner.pending > 0);
    this.#wasUsed = false;
    if (isNeeded) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    for (const { record } of this.#held.values()) {
      if (record !== null && owner.isOpen) owner.release(record);
    }
    this.#held.clear();
  }

  #isThere({ record, connection }: Held): boolean {
    return connection === this.#owner.connectionChanges && record?.status !== "cancelled";
  }

  #send(facts: PythonFacts): TaskKey {
    const { template, items } = packSource(facts);
    const key = contentKeys(template, items)[0] ?? taskKey(template.id);
    this.#keys.set(facts.rules ?? facts.target, key);
    const before = this.#held.get(key);
    if (before !== undefined && this.#isThere(before)) return key;
    const connection = this.#owner.connectionChanges;
    this.#held.set(key, { record: before?.record ?? null, connection });
    const options = { constraint: null, retries: 0, userPriority: 0 };
    this.#owner.graphs.add({
      batches: [{ template, keys: [key], items, desired: true, options }],
      keys: [key],
      isAgain: before !== undefined,
      onPosted: ([record]) => this.#hold(key, { record: record as FutureRecord, connection }),
    });
    return key;
  }

  #hold(key: TaskKey, held: Held): void {
    const before = this.#held.get(key)?.record ?? null;
    this.#held.set(key, held);
    if (before !== null) this.#owner.release(before);
    if (this.#held.size <= clientLimits.pythonSources) return;
    const [oldest, forgotten] = this.#held.entries().next().value as [TaskKey, Held];
    this.#held.delete(oldest);
    if (forgotten.record !== null) this.#owner.release(forgotten.record);
  }
}

// Undoes the compression that Python peers may have been told to use. We ask for none, so that only
// values that were compressed on the way to somebody else come so.

export const inflate: Inflate = (compression, bytes, maxOutputLength) => {
  if (compression === "zlib") return inflateSync(bytes, { maxOutputLength });
  throw new WireFormatError(
    `a value is compressed with ${compression}, which is not read here: set ` +
      "distributed.comm.compression to zlib or null in Python",
  );
};
