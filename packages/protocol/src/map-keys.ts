// Naming conventions by which the scheduler recognizes the keys of map tasks and of acme's internal tasks.

/** Returns the key prefix of all tasks in one run of a map. `id` is 32 hexadecimal digits. */
export const mapKeyPrefix = (name: string, id: string): string => `${name}-map${id}`;

/** Returns the map id in a task key, or undefined if the task does not belong to a map. */
export const mapOfKey = (key: string): string | undefined =>
  /-map([0-9a-f]{32})(?:-|$)/.exec(key)?.[1];

/** The calls that a map task was given. They start with `first`, but their numbers may have gaps. */
export interface CallsOfKey {
  readonly first: number;
  readonly count: number;
  readonly attempt: number;
}

/** Captures the first call, the number of further calls and the attempt: `…-40+9-try2` is ten calls, on attempt 2. */
const callsPattern = /-map[0-9a-f]{32}-(?:python-\d+-)?(\d+)(?:\+(\d+)(?:s\d+)?)?(?:-try(\d+))?$/;

/** Reads the calls from the key of a map task. Returns undefined for other keys. */
export function callsOfKey(key: string): CallsOfKey | undefined {
  const [, first, others = 0, attempt = 1] = callsPattern.exec(key) ?? [];
  if (first === undefined) return undefined;
  return { first: Number(first), count: 1 + Number(others), attempt: Number(attempt) };
}

/** The topic under which a map describes the calls of its tasks. Its events are not stored. */
export const mapTasksTopic = "acme-map-tasks";

const internalPrefix = "acme:";

/** Returns the key for an internal task, which acme submits in addition to the user's tasks. */
export const internalKey = (key: string): string => `${internalPrefix}${key}`;

/** Checks whether a key or function name belongs to an internal task. */
export const isInternalKey = (key: string): boolean => key.startsWith(internalPrefix);

/** The topic of events about interrupted tasks. They have `key`, `worker`, and `death` or `ran_ms`. */
export const interruptionsTopic = "acme-interruptions";
