// Records the user's answer to the last stop of a run, for `acme accept` and `acme redo`.

import { firstOf } from "@acme/changes";
import {
  type Answer,
  callsOfStop,
  findRun,
  readStops,
  refuseLinks,
  reopenRun,
  type Stop,
  type WhichRun,
  writeStops,
} from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import { NoStopError } from "../errors/map-errors.js";
import { claimIdleRun } from "./claim-idle.js";

/**
 * @internal
 * @returns what the answer has decided, in words
 * @throws NoRunError, NoStopError, RunInUseError, RunDetachedError
 */
export async function answerStop(folder: string, answer: Answer, which: WhichRun): Promise<string> {
  const found = await findRun(folder, which);
  refuseLinks(found.paths);
  const owner = await claimIdleRun(found.paths);
  try {
    const storedRun = await reopenRun(found);
    const stops = readStops(storedRun);
    const stop = stops.pop();
    const refuse = (reason: string) => new NoStopError(found.paths.folder, reason);
    if (stop === undefined)
      throw refuse("run your program or command, which stops if there is something to decide");
    if (stop.answered?.answer === answer)
      throw refuse(
        `the last has been answered with ${answer}, so run your program or command again`,
      );
    if (answer === "redo" && stop.redoObstacle !== undefined)
      throw refuse(`redo is no answer to the last, since ${stop.redoObstacle}`);
    const answered = { answer, at: new Date().toISOString() };
    await writeStops(storedRun, [...stops, { ...stop, answered }]);
    return `${decisionText(stop, answer)}; now run your program or command again`;
  } finally {
    await owner.release();
  }
}

function decisionText(stop: Stop, answer: Answer): string {
  const results = pluralize(callsOfStop(stop).length, "result");
  const changes = firstOf(
    stop.changes.map(({ change }) => change),
    "; ",
  );
  const decision = answer === "accept" ? `keeping ${results}` : `marked ${results} for computing`;
  return [
    ...(stop.changes.length > 0 ? [`${decision} (${changes})`] : []),
    ...(stop.inputs === undefined ? [] : ["the run will take the other inputs"]),
    ...(stop.tables === undefined ? [] : ["a resume will go on with the stored inputs"]),
  ].join(", and ");
}
