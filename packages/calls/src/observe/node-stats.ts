// A call that only tests a file does not depend on its size or age, but one that reads `stats.size` or
// `stats.mtimeMs` does. `statsWatcher` returns a function that makes a result of `stat` record such reads (kinds S
// and Y). It uses accessors, because a proxy could not be cloned or returned from a call.
import { inspect } from "node:util";
import type { HookContext } from "./node-intercept.js";
import type { Version } from "./node-record-list.js";

interface Watched {
  readonly path: string;
  readonly version: Version;
  readonly values: Record<string, unknown>;
}

/** Since Node 22, `mtime` and `ctime` are inherited accessors, which read `mtimeMs` and `ctimeMs`. */
const fields = ["size", "mtimeMs", "ctimeMs", "mtimeNs", "ctimeNs", "mtime", "ctime"];

export type WatchStats = (stats: unknown, path: string, version: Version) => void;

export function statsWatcher({ recording, findCaller }: HookContext): WatchStats {
  const watched = new WeakMap<object, Watched>();
  const watchedFor = (stats: object): Watched =>
    watched.get(stats) ?? watchedFor(Object.getPrototypeOf(stats));

  const accessors = fields.map((field): [string, PropertyDescriptor] => {
    const kind = field === "size" ? "S" : "Y";
    function get(this: object): unknown {
      const { path, version, values } = watchedFor(this);
      if (recording.isOn && !recording.has(kind, path) && recording.counts(findCaller(get)))
        recording.add({ kind, path, version });
      return values[field];
    }
    function set(this: object, value: unknown): void {
      Object.defineProperty(this, field, { value, writable: true, enumerable: true });
    }
    return [field, { get, set, enumerable: true, configurable: true }];
  });

  // Without this, `console.log` would show "[Getter/Setter]".
  function plainCopy(this: object): object {
    const copy = Object.create(Object.getPrototypeOf(this));
    return recording.unrecorded(() =>
      Object.defineProperties(copy, Object.getOwnPropertyDescriptors({ ...this })),
    );
  }
  const shown = { value: plainCopy, configurable: true, writable: true };

  return (stats, path, version) => {
    if (typeof stats !== "object" || stats === null) return;
    const values: Record<string, unknown> = {};
    watched.set(stats, { path, version, values });
    for (const [field, accessor] of accessors) {
      if (!Object.hasOwn(stats, field)) continue;
      values[field] = Reflect.get(stats, field);
      Object.defineProperty(stats, field, accessor);
    }
    Object.defineProperty(stats, inspect.custom, shown);
  };
}
