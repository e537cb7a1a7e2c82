// A search path such as PYTHONPATH may have changed since the calls ran, as after `module load` or with a second
// checkout. The files that they loaded may then be unchanged, although a new call would load others. `shadowFinder`
// detects this: it looks for a loaded name that the new path finds in a different folder.
import type { Evidence } from "./plan-types.js";

/** Returns the name of something loaded that the second list of folders takes from elsewhere, if any. */
export type ShadowFinder = (before: string, now: string) => string | undefined;

const stemOf = (name: string): string => name.replace(/[./].*/s, "");

export function shadowFinder({
  observations,
  scripts,
  helpers,
  today,
  cwd,
}: Evidence): ShadowFinder {
  const folderByStem = (searchPath: string) =>
    new Map(
      searchPath
        .split(":")
        .filter(Boolean)
        .reverse()
        .map((folder) => (folder.startsWith("/") ? folder : `${cwd}/${folder}`))
        .flatMap((folder) => today.names(folder).map((name) => [stemOf(name), folder] as const)),
    );
  const loadedStems = () => {
    const entries = [...[...observations.common.values()].flat(), ...observations.entries()];
    const paths = entries.flatMap(([kind, path]) =>
      /^(?:code|module|software)$/.test(kind) ? path : [],
    );
    return new Set(
      [...new Set([...scripts, ...helpers, ...paths])].flatMap((path) =>
        path.split("/").map(stemOf),
      ),
    );
  };
  const answers = new Map<string, string | undefined>();
  return (before, now) => {
    const key = `${before}\0${now}`;
    if (!answers.has(key)) {
      const [old, current] = [folderByStem(before), folderByStem(now)];
      answers.set(
        key,
        [...loadedStems()].findLast((stem) => old.get(stem) !== current.get(stem)),
      );
    }
    return answers.get(key);
  };
}
