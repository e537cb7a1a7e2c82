// Stops a map whose inputs or code were probably not meant as they would run, before it makes a call. A run that has
// already begun in this way only gets warnings while it is unchanged, so that it can be finished.

import { getPythonInfo } from "@acme/futures";
import { isPlainObject } from "@acme/runtime/values";
import { type Ambiguity, tableAmbiguities } from "@acme/tables";
import { AmbiguityError } from "../errors/map-errors.js";
import { callArguments } from "../inputs/inputs.js";
import { usesColumn } from "../inputs/used-columns.js";
import type { MapDefinition } from "../options/compute-options.js";
import { misspeltInput } from "../python/shell-inputs.js";
import { findBatchHabits } from "./batch-habits.js";
import type { Comparison } from "./compare-run.js";

interface PlannedRun {
  readonly compared: Comparison;
  readonly isNew: boolean;
}

/**
 * @param run - undefined for a map without a run folder
 * @returns warnings about the code. Those about the inputs were shown when these were read.
 * @throws AmbiguityError
 */
export function checkAmbiguities(map: MapDefinition, run?: PlannedRun): string[] {
  const { fn, inputs, options } = map;
  const compared = run?.compared;
  if (compared?.plan.pending.length === 0 && !inputs.isLazy) return [];
  const info = getPythonInfo(fn);
  const misspelt = info && misspeltInput(info);
  const findings = [
    ...(misspelt ? [{ text: misspelt, stops: true }] : []),
    ...findBatchHabits(map, compared?.codeFiles),
  ];
  const reasons = [
    ...(options.inputAmbiguities ?? []),
    ...tableAmbiguities().flatMap((one) => (affects(one, map) ? one.text : [])),
    ...findings.flatMap(({ text, stops }) => (stops ? text : [])),
  ];
  if (reasons.length > 0 && !(run && onlyResumes(run))) throw new AmbiguityError(reasons);
  return findings.map(({ text }) => text);
}

function onlyResumes({ compared: { plan, code }, isNew }: PlannedRun): boolean {
  return !isNew && plan.added === 0 && plan.outdated.size === 0 && code.ofPlan.change === undefined;
}

/** A column that is in no argument may have been taken out of its rows, and so counts. */
function affects({ column }: Ambiguity, { fn, inputs }: MapDefinition): boolean {
  if (column === undefined || inputs.isLazy || inputs.count === 0) return true;
  const positions = callArguments(inputs, 0).flatMap((value, at) =>
    isPlainObject(value) && Object.hasOwn(value, column) ? at : [],
  );
  return positions.length === 0 || positions.some((at) => usesColumn(fn, at, column));
}
