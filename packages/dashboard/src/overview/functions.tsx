// The table of progress and compute time for each function.
import type { Status } from "@acme/protocol/dashboard";
import type { ComponentChildren } from "preact";
import { duration, number, percent } from "../shell/formats.js";
import { FunctionName, Meter, MoreItems } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import type { StreamBars } from "../stream/bars.js";
import {
  type FunctionProgress,
  functionProgress,
  hasProfile,
  type PastFunction,
  type Progress,
  pastFunctions,
  workUnit,
} from "./numbers.js";

interface FunctionsProps {
  readonly status: Status;
  readonly bars: StreamBars | undefined;
  /** Whether to show fewer rows and columns. */
  readonly isCompact?: boolean;
}

const compactRows = 12;

/** Lists the functions with current tasks, followed by those whose tasks have been forgotten. */
export function FunctionsTable({ status, bars, isCompact = false }: FunctionsProps) {
  const { functionCount } = status;
  const live = functionProgress(status);
  const past = bars === undefined ? [] : pastFunctions(status, bars.header);
  const rows = [...live.map(liveFunctionRow), ...past.map(pastFunctionRow)];
  // The busiest functions get the rows, but in an order that does not change while they run.
  const shown = (isCompact ? rows.slice(0, compactRows) : rows).toSorted((a, b) =>
    a.name.localeCompare(b.name, "en", { numeric: true }),
  );
  if (rows.length === 0) return <p class="soft">No tasks yet.</p>;
  const runTimes = bars?.runTimeByFunction() ?? new Map<string, number>();
  const total = [...runTimes.values()].reduce((sum, ms) => sum + ms, 0);
  return (
    <>
      <table class={isCompact ? "functions brief" : "functions"}>
        <thead>
          <tr>
            <th>function</th>
            <th class="wide">progress</th>
            <th>done</th>
            <th>running</th>
            <th>waiting</th>
            <th>failed</th>
            <th>per {workUnit(status)}</th>
            {isCompact ? null : <th title="Total compute time, and its share">total time</th>}
          </tr>
        </thead>
        <tbody>
          {shown.map((one) => (
            <Row key={one.name} one={one} hasProfile={hasProfile(status, one.name)}>
              {isCompact ? null : <TimeSpentCell ms={runTimes.get(one.name)} of={total} />}
            </Row>
          ))}
        </tbody>
      </table>
      <MoreItems
        shown={shown.length}
        of={rows.length + functionCount - live.length}
        noun="function"
      />
    </>
  );
}

interface FunctionRow extends Progress {
  readonly name: string;
  readonly durationMs: number | null;
  /** Whether some of the function's tasks have no suitable worker. */
  readonly isStuck: boolean;
}

const liveFunctionRow = ({ of, ...progress }: FunctionProgress): FunctionRow => ({
  ...progress,
  name: of.name,
  durationMs: of.durationMs,
  isStuck: (of.states["no-worker"] ?? 0) > 0,
});

const pastFunctionRow = ({ name, done, failed, durationMs }: PastFunction): FunctionRow => ({
  ...{ name, done, failed, running: 0, waiting: 0, all: done + failed, isStuck: false },
  durationMs,
});

const TimeSpentCell = ({ ms, of }: { ms: number | undefined; of: number }) => (
  <td>
    {duration(ms)} <span class="soft share">{ms === undefined ? "" : percent(ms, of)}</span>
  </td>
);

function Row(props: { one: FunctionRow; hasProfile: boolean; children: ComponentChildren }) {
  const { one, children } = props;
  const { name, durationMs, isStuck, done, running, waiting, failed, all } = one;
  return (
    <tr>
      <td>
        {props.hasProfile ? (
          <a href={linkTo("profile", { function: name })} title={`Where ${name} spends its time`}>
            <FunctionName name={name} />
          </a>
        ) : (
          <FunctionName name={name} />
        )}
      </td>
      <td class="wide">
        <Meter
          label={`${number(done)} of ${number(all)} done`}
          parts={[
            [done / all, "done"],
            [failed / all, "failed"],
            [running / all, "running"],
          ]}
        />
      </td>
      <td style={{ minWidth: `${2 * number(all).length + 5}ch` }}>
        {number(done)} of {number(all)}
      </td>
      <td>{number(running)}</td>
      <td class={isStuck ? "warn" : ""}>{number(waiting)}</td>
      <td>
        {failed === 0 ? (
          "0"
        ) : (
          <a class="failed" href={linkTo("failures", { function: name })}>
            {number(failed)}
          </a>
        )}
      </td>
      <td>{duration(durationMs)}</td>
      {children}
    </tr>
  );
}
