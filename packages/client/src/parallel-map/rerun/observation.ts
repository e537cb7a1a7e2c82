// Decides whether the files of a map's programs and compiled libraries are observed, and reports what was not.
import { launchers, observationOff, observerLibrary, observerLimits } from "@acme/calls";
import { loadConfig } from "@acme/config";
import { type FileStates, firstOf, type Observations, type WatchedFiles } from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import type { ComputeMapOptions } from "../options/compute-options.js";

/** Python packages that open files in compiled code, and that `openers.py` does not wrap. */
const nativeIoPackages = [
  ...["polars", "duckdb", "osgeo", "rasterio", "fiona", "pyogrio", "cv2", "pysam", "cyvcf2"],
  ...["SimpleITK", "itk", "vtkmodules", "ROOT", "tensorflow", "soundfile", "av", "zarr", "rdkit"],
];

export const isObservationOn = ({ observe }: Pick<ComputeMapOptions, "observe">): boolean =>
  observe ?? loadConfig().getBoolean("map.observe", true);

/**
 * Returns why no program can be observed on this machine, or undefined if they can. This compiles
 * the library if need be, for the nodes that have no compiler.
 */
export function unobservableReason(
  options: Pick<ComputeMapOptions, "observe">,
): string | undefined {
  const library = isObservationOn(options) ? observerLibrary() : observationOff;
  return typeof library === "string" ? library : undefined;
}

/**
 * @internal Predicts from a batch script's text why some of its programs will not be observed. Returns
 * undefined if all are expected to be.
 */
export function whyScriptIsUnobserved(code: string, options: Pick<ComputeMapOptions, "observe">) {
  const launcher = new RegExp(`(?<![\\w.-])(?:${launchers.join("|")})(?=[ \\t]+\\S)`).exec(
    code,
  )?.[0];
  return unobservableReason(options) ?? (launcher && `${launcher} starts programs elsewhere`);
}

/** How many paths may be stored for each call. @param count - infinite for inputs from a generator */
export function pathsPerCall(count: number): number {
  const { pathsPerRun, leastPathsPerCall, mostPathsPerCall } = observerLimits;
  return Math.min(Math.max(Math.floor(pathsPerRun / count), leastPathsPerCall), mostPathsPerCall);
}

/** Whether a result was computed before the run's programs were first observed. */
export const predatesObservation = (endedMs: number, watched: WatchedFiles | undefined): boolean =>
  endedMs < (watched?.observedSinceMs ?? Number.POSITIVE_INFINITY);

export const makeFullyObservedTest =
  (
    { gaps }: Observations,
    watched: WatchedFiles | undefined,
  ): NonNullable<FileStates["isFullyObserved"]> =>
  ({ revision, endedMs }) =>
    !gaps.has(revision) && !predatesObservation(endedMs, watched);

interface KeptResults {
  readonly observations: Observations;
  readonly revisions: ReadonlySet<number>;
  /** How many of them were computed by a release that did not observe programs. */
  readonly earlier: number;
}

/**
 * Returns why the files of some programs or libraries are not known, or undefined if all are.
 *
 * @param pendingReason - why the calls that are still to run will not be observed
 */
export function observationGapsText(
  kept: KeptResults,
  pendingReason: string | undefined,
): string | undefined {
  const { observations, revisions, earlier } = kept;
  const gaps = new Set([...revisions].flatMap((one) => [...(observations.gaps.get(one) ?? [])]));
  if (pendingReason !== undefined) gaps.add(pendingReason);
  const legacyNotes =
    earlier === 0 ? [] : [`an earlier version computed ${pluralize(earlier, "result")}`];
  if (gaps.size + earlier === 0) return undefined;
  const environmentRecords = [...observations.environments.values()].flat();
  const packages = nativeIoPackages.filter((name) =>
    environmentRecords.some((one) => name in one.packages),
  );
  const packagesNote = packages.length === 0 ? "" : `; ${packages.join(", ")} may open files`;
  return firstOf([...legacyNotes, ...gaps], "; ") + packagesNote;
}
