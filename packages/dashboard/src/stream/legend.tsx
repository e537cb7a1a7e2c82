// The task stream's legend: the functions that took the most time, and the patterns for other activities.
import type { BarKind } from "@acme/protocol/dashboard";
import { percent } from "../shell/formats.js";
import { FunctionName } from "../shell/parts.js";
import { type ReservedStyle, reservedStyle, reservedStyles } from "./bar-styles.js";
import type { StreamBars } from "./bars.js";

const labels: Readonly<Record<ReservedStyle, string>> = {
  failed: "failed",
  waiting: "waiting for subtasks",
  transfer: "transfer",
  disk: "disk",
  convert: "serialization",
};

const maxFunctions = 6;

export function Legend({ bars }: { bars: StreamBars }) {
  const runTimes = [...bars.runTimeByFunction()].sort(([, a], [, b]) => b - a);
  const total = runTimes.reduce((sum, [, ms]) => sum + ms, 0);
  const kinds = new Set(
    bars.header.spent.map(({ kind }: { kind: BarKind }) => reservedStyle(kind)),
  );
  return (
    <span class="looks">
      {runTimes.slice(0, maxFunctions).map(([name, ms]) => (
        <span key={name}>
          <FunctionName name={name} /> {percent(ms, total)}
        </span>
      ))}
      {runTimes.length > maxFunctions ? <span>+ {runTimes.length - maxFunctions}</span> : null}
      {reservedStyles
        .filter((name) => kinds.has(name))
        .map((name) => (
          <span key={name}>
            <i class={`look ${name}`} /> {labels[name]}
          </span>
        ))}
    </span>
  );
}
