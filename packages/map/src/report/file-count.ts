// The error and the warning for maps that would create too many files.
import { ArgumentError } from "@acme/protocol";
import { type FileOutputKind, packLimits } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { type Frontend, spellingFor } from "@acme/runtime/text";

/** @throws ArgumentError for more calls than a run folder can have */
export function rejectTooManyCalls(count: number): void {
  if (count <= storageLimits.callsOnDisk || count === Number.POSITIVE_INFINITY) return;
  throw new ArgumentError(
    (spell) =>
      `${count} calls are more than the ${storageLimits.callsOnDisk} that a map with results in files may ` +
      `have: let one call do more, split the map, or give ${spell('`output: "memory"`', "--output memory")}`,
  );
}

/**
 * Returns a warning if a map may exhaust a file quota. Log files are counted too, since it is not known in
 * advance whether calls will print.
 *
 * @param callCount - the number of calls without a result file, or Infinity if it is unknown
 */
export function manyFilesWarning(
  callCount: number,
  kind: FileOutputKind | undefined,
  frontend: Frontend,
): string | undefined {
  const countWithLogs = 2 * callCount;
  if (
    kind === "packed" ||
    !Number.isFinite(callCount) ||
    countWithLogs <= packLimits.fileCountWarning
  )
    return undefined;
  const option = spellingFor(frontend)('output: "packed"', "--pack");
  return (
    `this map will create ${callCount} files, or ${countWithLogs} if its calls print, and clusters often limit the ` +
    `number of files per user: a run that is begun with ${option} needs only a few`
  );
}
