// What the key of a task tells the scheduler about maps: that the task makes calls of one, or is internal
// and none of the user's. Must not know what becomes of that.

/** What the keys of all tasks of one run of a map begin with; `id` is 32 hexadecimal digits. */
export const mapKeyPrefix = (name: string, id: string): string => `${name}-map${id}`;

/** The id of the map whose task this is; undefined: it is no task of a map. */
export const mapOfKey = (key: string): string | undefined =>
  /-map([0-9a-f]{32})(?:-|$)/.exec(key)?.[1];

/** The number of the call, if the key is that of a task of a map that makes only one. */
export function callOfKey(key: string): number | undefined {
  const [, index] = /-map[0-9a-f]{32}-(?:python-\d+-)?(\d+)(?:-try\d+)?$/.exec(key) ?? [];
  return index === undefined ? undefined : Number(index);
}

const internal = "acme:";

/** The key of a task that acme adds to those of the user. */
export const internalKey = (key: string): string => `${internal}${key}`;

/** Whether a key, or the name of its function, is that of an internal task. */
export const isInternalKey = (key: string): boolean => key.startsWith(internal);

/** Of the events that name running tasks which were cut short: `key`, `worker`, and `death` or `ran_ms`. */
export const interruptionsTopic = "acme-interruptions";
