// Formats warnings about results that a plan keeps although they may be outdated.
import { getOrInsert } from "@acme/runtime/values";
import type { PythonEnvironment } from "./observed-lines.js";
import { firstOf, reasonTexts } from "./plan-text.js";
import type { CallsByReason, DesiredState } from "./plan-types.js";

interface PlanCaveats {
  /** Results that are kept although something has changed. */
  readonly keptDespiteChange: CallsByReason;
  readonly deletedInputs: ReadonlySet<string>;
  /** Files that changed while calls ran, and are taken to be their output. */
  readonly guessedOutputs: readonly string[];
  /** The Python environments in which the kept results were computed. */
  readonly environments: readonly PythonEnvironment[];
}

export function planWarnings(
  { shown, spell, named }: Pick<DesiredState, "shown" | "spell" | "named">,
  { keptDespiteChange, deletedInputs, guessedOutputs, environments }: PlanCaveats,
): string[] {
  const warnings: string[] = [];
  const formatPaths = (paths: Iterable<string>) => firstOf([...paths].map(shown), ", ");
  if (keptDespiteChange.size > 0) {
    const reasons = firstOf(reasonTexts(keptDespiteChange, named), "; ");
    warnings.push(`some results are outdated (${reasons}): ${spell("update")} computes them again`);
  }
  if (guessedOutputs.length > 0) {
    warnings.push(
      `${formatPaths(guessedOutputs)} changed while calls ran, so it counts as output and is not watched. ` +
        `If it is input, results may be stale: give ${spell("update")} and declare it with ` +
        `${spell("needs")}. If it is output, ${spell("ignore")} ends this warning`,
    );
  }
  const mixedPackages = mixedVersions(environments);
  if (mixedPackages.length > 0) {
    warnings.push(
      `results were computed with different versions of ${firstOf(mixedPackages, "; ")}`,
    );
  }
  const prefixes = new Set(environments.flatMap(({ prefix }) => prefix ?? []));
  if (prefixes.size > 1) {
    warnings.push(
      `results were computed by different Python interpreters, in ${formatPaths(prefixes)}`,
    );
  }
  if (deletedInputs.size > 0) {
    warnings.push(
      `input files deleted since their results were computed: ${formatPaths(deletedInputs)}`,
    );
  }
  return warnings;
}

/** Lists the packages that were used in several versions, as in `numpy (1.26.4, 2.1.0)`. */
function mixedVersions(environments: readonly PythonEnvironment[]): string[] {
  const versions = new Map<string, Set<string>>();
  for (const { version, packages } of environments) {
    for (const [name, packageVersion] of Object.entries({ Python: version, ...packages })) {
      getOrInsert(versions, name, () => new Set()).add(packageVersion);
    }
  }
  return [...versions].flatMap(([name, all]) =>
    all.size > 1 ? `${name} (${[...all].join(", ")})` : [],
  );
}
