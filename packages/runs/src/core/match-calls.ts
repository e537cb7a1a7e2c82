// Matches the calls of a map with those of the run in its folder by their keys, and numbers the new
// ones. Pure: it knows neither arguments nor files.
import { addTo } from "@acme/runtime/values";

/** A call whose arguments are no longer among the inputs. Its result stays until `tidy`. */
export interface RemovedCall {
  readonly id: number;
  readonly key: string;
  /** The last revision of the inputs that had it. */
  readonly revision: number;
}

/** Which calls a run has. A number is given once, and never to other arguments. */
export interface CallList {
  /** The `taskId` of each call, by position; undefined: it is the position. */
  readonly ids?: readonly number[] | undefined;
  /** Kept only where the inputs are too large to be stored, and keys cannot be made from them. */
  readonly keys?: readonly string[] | undefined;
  readonly removed: readonly RemovedCall[];
  /** The calls that had no valid result when the plan was accepted: no older result of theirs counts. */
  readonly pending?: readonly number[] | undefined;
  /** Calls whose results are never valid if they are older than that revision, as after `redo`. */
  readonly forced?: readonly (readonly [id: number, revision: number])[] | undefined;
}

export const taskIdAt = ({ ids }: CallList, position: number): number =>
  ids?.[position] ?? position;

/** For records that name a call by its position: its number too, if that is another. */
export function otherTaskId(calls: CallList, position: number): { readonly taskId?: number } {
  const taskId = taskIdAt(calls, position);
  return taskId === position ? {} : { taskId };
}

/** The calls of the run before. */
export interface EarlierCalls extends CallList {
  readonly keys: readonly string[];
  /** Other keys of the same calls: with the paths of a project that has moved. */
  readonly movedKeys?: readonly string[] | undefined;
  readonly revision: number;
}

export interface MatchedCalls extends CallList {
  /** Numbers of the calls that the run never had. */
  readonly added: ReadonlySet<number>;
  /** Calls that had been removed and are back, with the last revision that had them. */
  readonly returned: ReadonlyMap<number, number>;
  /** Numbers of the calls that the run had until now. */
  readonly dropped: readonly number[];
  /** The first position that has another call than before; undefined if there is none. */
  readonly firstChanged: number | undefined;
}

/**
 * Equal arguments match by occurrence: the second call with them is the second of before.
 *
 * @param formerKeys - the keys that an earlier version of acme gave the same calls
 */
export function matchCalls(
  before: EarlierCalls,
  keys: readonly string[],
  formerKeys: readonly string[] = [],
): MatchedCalls {
  const { revision, movedKeys = [] } = before;
  const present = before.keys.map((key, at) => ({ id: taskIdAt(before, at), key, revision }));
  const moved = movedKeys.map((key, at) => ({ id: taskIdAt(before, at), key }));
  const earlier = [...present, ...before.removed];
  // Stacks, with the first occurrence on top.
  const waiting = new Map<string, number[]>();
  for (const { id, key } of [...present, ...moved, ...before.removed].reverse()) {
    addTo(waiting, key, id);
  }
  const taken = new Set<number>();
  const added = new Set<number>();
  const take = (key: string | undefined) => {
    const stack = (key !== undefined && waiting.get(key)) || [];
    while (taken.has(stack.at(-1) as number)) stack.pop();
    return stack.pop();
  };
  const ids = keys.map((key, at) => {
    const id = take(key) ?? take(formerKeys[at]) ?? earlier.length + added.size;
    (id < earlier.length ? taken : added).add(id);
    return id;
  });
  const back = before.removed.filter(({ id }) => taken.has(id));
  const firstChanged = ids.findIndex((id, at) => id !== present[at]?.id);
  return {
    ids,
    removed: earlier.filter(({ id }) => !taken.has(id)),
    added,
    returned: new Map(back.map(({ id, revision: last }) => [id, last])),
    dropped: present.filter(({ id }) => !taken.has(id)).map(({ id }) => id),
    firstChanged: firstChanged < 0 ? undefined : firstChanged,
  };
}
