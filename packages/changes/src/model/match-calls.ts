// When a map runs again with edited inputs, each unchanged call must keep its number, and thereby its result and its
// seed. `matchCalls` matches the map's calls with those of the stored run by their keys, which identify their
// arguments, and assigns numbers to new calls.
import { addTo } from "@acme/runtime/values";

/** A call whose arguments are no longer among the inputs. Its result stays until `tidy`. */
export interface RemovedCall {
  readonly id: number;
  readonly key: string;
  /** The key of the part of its arguments that its command used, if that is not all. */
  readonly usedKey?: string | undefined;
  /** The last revision that included this call. */
  readonly revision: number;
}

/** The calls of a run. A call's number is never reused for other arguments. */
export interface CallList {
  /** The number (`taskId`) of each call, by position. Undefined if numbers equal positions. */
  readonly ids?: readonly number[] | undefined;
  /** The calls' keys. Stored only if the inputs, from which they are normally derived, are too large to store. */
  readonly keys?: readonly string[] | undefined;
  readonly removed: readonly RemovedCall[];
  /**
   * The calls that had no valid result when the plan was accepted. Their results from earlier revisions are
   * invalid.
   */
  readonly pending?: readonly number[] | undefined;
  /** Calls whose results must be from at least the given revision, for example after `redo`. */
  readonly forced?: readonly (readonly [id: number, revision: number])[] | undefined;
}

export const taskIdAt = ({ ids }: CallList, position: number): number =>
  ids?.[position] ?? position;

/** Returns `{ taskId }` if a call's number differs from its position, for records that give the position. */
export function otherTaskId(calls: CallList, position: number): { readonly taskId?: number } {
  const taskId = taskIdAt(calls, position);
  return taskId === position ? {} : { taskId };
}

/** The calls of the stored run, before the update. */
export interface StoredCalls extends CallList {
  readonly keys: readonly string[];
  /** Alternative keys for the same calls, with paths adjusted because the project has moved. */
  readonly movedKeys?: readonly string[] | undefined;
  /** For a command, the keys without the fields that it does not use. */
  readonly usedKeys?: readonly string[] | undefined;
  readonly revision: number;
}

export interface MatchedCalls extends CallList {
  /** The numbers of the calls that are new to the run. */
  readonly added: ReadonlySet<number>;
  /** Previously removed calls that are in the inputs again, with the last revision that included them. */
  readonly returned: ReadonlyMap<number, number>;
  /** The numbers of the calls that this map removes from the run. */
  readonly dropped: readonly number[];
  /** The first position whose call has changed, or undefined if there is none. */
  readonly firstChanged: number | undefined;
}

/**
 * Matches calls by key. Calls with equal arguments are matched in order of occurrence.
 *
 * @param otherKeys - for the calls that their own key does not match: their keys in the format
 *   of the stored run, or those without the fields that a command does not use
 */
export function matchCalls(
  stored: StoredCalls,
  keys: readonly string[],
  otherKeys: readonly string[] = [],
): MatchedCalls {
  const { revision, movedKeys = [], usedKeys = [] } = stored;
  const storedCalls = stored.keys.map((key, at): RemovedCall => {
    const usedKey = usedKeys[at] ?? key;
    return { id: taskIdAt(stored, at), key, revision, ...(usedKey !== key && { usedKey }) };
  });
  const movedCalls = movedKeys.map((key, at) => ({ id: taskIdAt(stored, at), key }));
  const knownCalls = [...storedCalls, ...stored.removed];
  const byUsedKey = (calls: readonly RemovedCall[]) =>
    calls.flatMap(({ id, usedKey }) => (usedKey === undefined ? [] : { id, key: usedKey }));
  const candidates = [
    ...[storedCalls, movedCalls, byUsedKey(storedCalls)],
    ...[stored.removed, byUsedKey(stored.removed)],
  ].flat();
  // For each key, a stack of its call numbers, with the first occurrence on top.
  const idsByKey = new Map<string, number[]>();
  for (const { id, key } of candidates.reverse()) addTo(idsByKey, key, id);
  const matched = new Set<number>();
  const added = new Set<number>();
  const takeId = (key: string | undefined) => {
    const stack = (key !== undefined && idsByKey.get(key)) || [];
    while (matched.has(stack.at(-1) as number)) stack.pop();
    const id = stack.pop();
    if (id !== undefined) matched.add(id);
    return id;
  };
  // Own keys go first, or a new replicate could take the number, and so the seed, of an unchanged one.
  const ids = keys.map(takeId).map((ownId, at) => {
    const id = ownId ?? takeId(otherKeys[at]) ?? knownCalls.length + added.size;
    if (id >= knownCalls.length) added.add(id);
    return id;
  });
  const restored = stored.removed.filter(({ id }) => matched.has(id));
  const firstChanged = ids.findIndex((id, at) => id !== storedCalls[at]?.id);
  return {
    ids,
    removed: knownCalls.filter(({ id }) => !matched.has(id)),
    added,
    returned: new Map(restored.map(({ id, revision: last }) => [id, last])),
    dropped: storedCalls.filter(({ id }) => !matched.has(id)).map(({ id }) => id),
    firstChanged: firstChanged < 0 ? undefined : firstChanged,
  };
}
