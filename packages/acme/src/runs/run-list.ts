// Formats the output of `acme runs`.
import type { ListedRun } from "@acme/map";
import { timeText } from "../clusters/jobs.js";
import { escapeControlChars, formatTable } from "../terminal-text.js";

/** Formats runs as a table, followed by the reason for each unknown state. */
export function runsText(runs: readonly ListedRun[], nowMs = Date.now()): string {
  const rows = runs.map((run) => [
    run.folder,
    run.function,
    run.isDetached ? `${run.state} (detached)` : run.state,
    progressText(run),
    timeText(Date.parse(run.started), nowMs),
  ]);
  const causes = runs
    .filter(({ state, cause }) => state === "unknown" && cause !== null)
    .map(({ folder, cause }) => `${escapeControlChars(`${folder}: ${cause}`)}\n`);
  const titles = ["FOLDER", "FUNCTION", "STATE", "PROGRESS", "STARTED"];
  return formatTable([titles, ...rows]) + causes.join("");
}

function progressText({ calls, done, failed, outdated, doubtful, changes }: ListedRun): string {
  if (done === null) return "-";
  const counts = Object.entries({ failed, outdated, doubtful }).flatMap(([name, count]) =>
    count ? `${count} ${name}` : [],
  );
  const note = outdated === null && changes.length > 0 ? ["not checked"] : [];
  return [`${done}/${calls ?? "?"}`, ...counts, ...note].join(", ");
}
