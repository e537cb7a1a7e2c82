// A command that stops because of changes records its question in `.acme/stop.json`, and `acme accept` or `acme redo`
// adds the answer. The next plan reads the answers through `FileRecord`, and deletes the file once it is accepted. The
// run's own records stay as they are until then, so an answer can be changed, and works in a run of any release.

import { join } from "node:path";
import { type Acceptance, type CodeRecord, moveCode, moveDependency } from "@acme/changes";
import { readTextNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { publishRecord } from "../../files/frame-files.js";
import { moveBetween } from "../project-move.js";
import type { AcceptedChange } from "../provenance.js";
import type { StoredRun } from "../run-file.js";
import type { RunPaths } from "../run-paths.js";

export type Answer = "accept" | "redo";

/** Why a command has stopped, and what an answer decides. */
export interface Stop {
  /** The working directory, to which the paths refer. */
  readonly cwd: string;
  /** What has changed, with the numbers of the calls whose results that concerns. */
  readonly changes: readonly Omit<AcceptedChange, "at">[];
  /** The states that `accept` declares to be as good as those that these calls saw. */
  readonly acceptances: readonly Omit<Acceptance, "revision">[];
  /** The map's code, whose texts are stored, so that a later edit can be compared with what was accepted. */
  readonly code?: readonly [codeHash: string, code: CodeRecord] | undefined;
  /** Identifies the map's inputs, if they differ from the run's. Either answer lets a map go on with just these. */
  readonly inputs?: string | undefined;
  /** The hashes of changed tables, despite which `accept` lets a resume go on with the stored inputs. */
  readonly tables?: readonly (readonly [path: string, sha256: string])[] | undefined;
  /** Why `redo` is no answer, if so. */
  readonly redoObstacle?: string | undefined;
  readonly answered?: { readonly answer: Answer; readonly at: string } | undefined;
}

export const stopsPath = ({ records }: RunPaths): string => join(records, "stop.json");

/** The stops since the last accepted plan, the oldest first. Only the last may lack an answer. */
export function readStops({ run, paths }: StoredRun): Stop[] {
  // Without the file, the next command merely asks again.
  const stored = orElse(() => JSON.parse(readTextNow(stopsPath(paths)) ?? "{}"), {});
  const isCurrent = stored?.runId === run.runId && stored?.revision === (run.revision ?? 0);
  return isCurrent && Array.isArray(stored.stops) ? stored.stops : [];
}

/** @throws errors of the file system */
export async function writeStops({ run, paths }: StoredRun, stops: readonly Stop[]): Promise<void> {
  const text = JSON.stringify({ runId: run.runId, revision: run.revision ?? 0, stops });
  await publishRecord(stopsPath(paths), [Buffer.from(text)], { replace: true });
}

export const callsOfStop = ({ changes }: Stop): number[] => [
  ...new Set(changes.flatMap(({ calls }) => calls)),
];

/** What the user has decided since the last accepted plan, with the paths of a project that is now in `cwd`. */
export function readAnswers(storedRun: StoredRun, cwd: string) {
  const stops = readStops(storedRun).filter(({ answered }) => answered);
  const accepting = stops.filter(({ answered }) => answered?.answer === "accept");
  const moverOf = (stop: Stop) => moveBetween(stop.cwd, cwd) ?? ((path: string) => path);
  const revision = storedRun.run.revision ?? 0;
  return {
    acceptances: accepting.flatMap((stop) =>
      stop.acceptances.map(({ calls, states }): Acceptance => {
        const move = moverOf(stop);
        return { revision, calls, states: states.map((one) => moveDependency(one, move)) };
      }),
    ),
    codes: accepting.flatMap((stop) =>
      stop.code ? [[stop.code[0], moveCode(stop.code[1], moverOf(stop))] as const] : [],
    ),
    accepted: accepting.flatMap(({ changes, answered }) =>
      changes.map((one): AcceptedChange => ({ at: answered?.at ?? "", ...one })),
    ),
    tables: new Map(
      accepting.flatMap(
        (stop) =>
          stop.tables?.map(([path, sha256]) => [moverOf(stop)(path), sha256] as const) ?? [],
      ),
    ),
    givenUp: new Set(stops.filter((one) => !accepting.includes(one)).flatMap(callsOfStop)),
    inputs: new Set(stops.flatMap(({ inputs }) => inputs ?? [])),
  };
}

export type Answers = ReturnType<typeof readAnswers>;
