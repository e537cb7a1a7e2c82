// Naming conventions by which the scheduler recognizes the keys of map tasks and of acme's internal tasks.

/** Returns the key prefix of all tasks in one run of a map. `id` is 32 hexadecimal digits. */
export const mapKeyPrefix = (name: string, id: string): string => `${name}-map${id}`;

/** Returns the map id in a task key, or undefined if the task does not belong to a map. */
export const mapOfKey = (key: string): string | undefined =>
  /-map([0-9a-f]{32})(?:-|$)/.exec(key)?.[1];

/** Returns the call number in the key of a single-call map task, or undefined for other keys. */
export function callOfKey(key: string): number | undefined {
  const [, index] = /-map[0-9a-f]{32}-(?:python-\d+-)?(\d+)(?:-try\d+)?$/.exec(key) ?? [];
  return index === undefined ? undefined : Number(index);
}

const internalPrefix = "acme:";

/** Returns the key for an internal task, which acme submits in addition to the user's tasks. */
export const internalKey = (key: string): string => `${internalPrefix}${key}`;

/** Checks whether a key or function name belongs to an internal task. */
export const isInternalKey = (key: string): boolean => key.startsWith(internalPrefix);

/** The topic of events about interrupted tasks. They have `key`, `worker`, and `death` or `ran_ms`. */
export const interruptionsTopic = "acme-interruptions";
