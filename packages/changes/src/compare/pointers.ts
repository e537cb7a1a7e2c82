// A library may find its data through a variable, as MNE does through `SUBJECTS_DIR`. Such reads cannot all be seen,
// since they also happen in compiled code and in programs. So each variable whose value is a path is recorded as a
// "pointer", and `leadsElsewhere` decides from a call's files whether its change may concern that call.
//
// Example: a call has read `recon-old/s01/lh.white`. It is doubtful if `SUBJECTS_DIR` was `recon-old` and no longer
// is, or if it is now `recon-new` and `recon-new/s01/lh.white` exists.
import { getOrInsert } from "@acme/runtime/values";
import type { Coverage, SharedList, Today, ValueDependency } from "../model/dependency.js";
import { nameOf } from "../model/file-names.js";

/** The state of a pointer is the list of its places, joined by colons. */
export interface Pointers {
  /** A hash of a path, which stays the same if the project moves. */
  placeOf(path: string): string;
  /** The absolute paths that a variable holds today. */
  pathsOf(name: string): readonly string[];
}

interface Reader {
  readonly coverage: Coverage;
  readonly lists: readonly SharedList[];
  /** The paths that it has used. */
  places(): readonly string[];
}

interface Surroundings {
  readonly pointers: Pointers;
  readonly today: Today;
  readonly cwd: string;
}

const fileSets = new WeakMap<SharedList, ReadonlySet<string>>();

/** The path and all folders above it, the deepest first. */
const withAncestors = (path: string): string[] =>
  path.split("/").map((_, at, parts) => parts.slice(0, parts.length - at).join("/"));

export function leadsElsewhere(
  [, name, before]: ValueDependency,
  call: Reader,
  { pointers, today, cwd }: Surroundings,
): boolean {
  const oldPlaces = new Set(before.split(":"));
  const paths = pointers.pathsOf(name);
  const added = paths.filter((path) => !oldPlaces.has(pointers.placeOf(path)));
  const dropped = new Set(oldPlaces);
  for (const path of paths) dropped.delete(pointers.placeOf(path));
  if (call.coverage !== "all" && before !== "" && added.some((path) => path.startsWith(`${cwd}/`)))
    return true;
  // Many variables hold the project or a folder above it, and most of them belong to the login.
  const aroundProject = new Set(withAncestors(cwd));
  const wasLedTo = (path: string) =>
    withAncestors(path).some(
      (one) => !aroundProject.has(one) && dropped.has(pointers.placeOf(one)),
    );
  const isArgument = (path: string) =>
    call.lists.some((list) => getOrInsert(fileSets, list, () => new Set(list.files)).has(path));
  const isInArgument = (path: string) =>
    call.lists.some(
      ({ source, listing = "" }) =>
        source === "folder" && `${path}/`.startsWith(listing.slice(0, -1)),
    );
  return call.places().some((path) => {
    if (isArgument(path) || isInArgument(path)) return false;
    return wasLedTo(path) || added.some((root) => hasNamesake(root, path, today));
  });
}

/** Whether another file at or below `root` has a path that ends like this one. */
function hasNamesake(root: string, path: string, today: Today): boolean {
  if (root === "/" || `${path}/`.startsWith(`${root}/`)) return false;
  if (nameOf(root) === nameOf(path) && today.value("path", root) === "file") return true;
  const names = today.names(root);
  return path.split("/").some((part, at, parts) => {
    if (at === parts.length - 1) return names.includes(part);
    const namesake = [root, ...parts.slice(at)].join("/");
    return names.includes(`${part}/`) && today.value("path", namesake) !== "absent";
  });
}
