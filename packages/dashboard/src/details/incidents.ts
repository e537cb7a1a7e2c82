// Prepares the data of the failures view. `listIncidents` merges failed tasks and failed map calls into one list of
// "incidents", and `groupByKind` groups them by kind of error. For example, "row 7 is empty" and "row 9 is empty"
// are of the same kind.
import { errorKind, type Failure, type Failures, type MapStatus } from "@acme/protocol/dashboard";

/** A task or a call that failed. */
export interface Incident {
  /** The sequence number, counted from the first failure. */
  readonly number: number;
  readonly name: string;
  readonly function: string;
  readonly error: string;
  /** The id of its {@link IncidentKind}. */
  readonly kind: string;
  readonly traceback: string;
  readonly atMs: number;
  /** Null if unknown. The same applies to the fields below. */
  readonly arguments: string | null;
  readonly worker: string | null;
  /** The task's key, or null for a map call. */
  readonly key: string | null;
  /** The last output of the call. `log` is the file with its full output. */
  readonly output: string | null;
  readonly log: string | null;
}

/** Failures of one function whose error messages differ only in their values. */
export interface IncidentKind {
  readonly id: string;
  readonly function: string;
  readonly error: string;
  /** May exceed the length of `incidents`, because a map reports details for only some failed calls. */
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly incidents: readonly Incident[];
}

export function taskIncident(failure: Failure, number: number): Incident {
  const kind = kindId(failure.function, failure.error);
  return { ...failure, number, kind, name: failure.key, output: null, log: null };
}

/** Counts the failed tasks and calls, including those for which no details were kept. */
export function countFailures({ count, callCount }: Failures, maps: readonly MapStatus[]) {
  return { tasks: count, calls: callCount ?? maps.reduce((sum, { failed }) => sum + failed, 0) };
}

/** Lists the failures, oldest first: those of tasks, and then those of each map. */
export function listIncidents(tasks: Failures, maps: readonly MapStatus[]): Incident[] {
  let number = tasks.count;
  const merged = tasks.failures.map((failure, i) => taskIncident(failure, number - i)).reverse();
  for (const { id, name, failures } of [...maps].sort((a, b) => a.startedMs - b.startedMs)) {
    const recordedFailures = tasks.calls?.find(({ map }) => map === id)?.failures ?? [];
    for (const call of recordedFailures.length > 0 ? recordedFailures : failures) {
      number += 1;
      merged.push({
        ...call,
        number,
        kind: kindId(name, call.error),
        name: `call ${call.index}`,
        function: name,
        arguments: call.inputs,
        worker: call.worker || null,
        key: null,
        output: call.output || null,
      });
    }
  }
  return merged;
}

/** Groups failures by kind, most frequent first. */
export function groupByKind(
  incidents: readonly Incident[],
  maps: readonly MapStatus[],
): IncidentKind[] {
  const kinds = new Map<
    string,
    { function: string; error: string; count: number; some: Incident[]; times: number[] }
  >();
  const getOrAddKind = (id: string, name: string, error: string) => {
    const entry = kinds.get(id) ?? { function: name, error, count: 0, some: [], times: [] };
    kinds.set(id, entry);
    return entry;
  };
  for (const incident of incidents) {
    const entry = getOrAddKind(incident.kind, incident.function, incident.error);
    if (entry.error !== incident.error) entry.error = errorKind(incident.error);
    // Count only tasks here. Maps report the counts of their calls, which are added below.
    if (incident.key !== null) entry.count += 1;
    entry.some.push(incident);
    entry.times.push(incident.atMs);
  }
  for (const { name, kinds: reported } of maps) {
    for (const { kind, count, firstMs, lastMs } of reported) {
      const entry = getOrAddKind(`${name}: ${kind}`, name, kind);
      entry.count += count;
      // Not every failure of this kind has its message recorded, so show the pattern that they share.
      if (entry.count <= entry.some.length) continue;
      entry.error = kind;
      entry.times.push(firstMs, lastMs);
    }
  }
  return Array.from(kinds, ([id, { some, times, ...kind }]) => ({
    id,
    ...kind,
    count: Math.max(kind.count, some.length),
    firstMs: Math.min(...times),
    lastMs: Math.max(...times),
    incidents: some,
  })).sort((a, b) => b.count - a.count);
}

const kindId = (name: string, error: string): string => `${name}: ${errorKind(error)}`;

/** Whether any text field of the incident contains `text`, ignoring case. */
export function matchesSearch(incident: Incident, text: string): boolean {
  const searchText = text.trim().toLowerCase();
  const { name, function: functionName, error, traceback, arguments: inputs, worker } = incident;
  return [name, functionName, error, traceback, inputs, worker, incident.output].some((one) =>
    one?.toLowerCase().includes(searchText),
  );
}
