// The input and output types of `plan`, which decides which results to keep and which calls to compute. A
// plan is accepted when it is stored with the run. Revisions number the accepted plans.

import type { Basis, CallArguments, Edits } from "../edits/edits.js";
import type {
  Acceptance,
  Coverage,
  Dependency,
  RevisionRecord,
  SharedList,
  Today,
  ValueDependency,
} from "../model/dependency.js";
import type { FileStamp, FileTable } from "../model/file-versions.js";
import type { CallList, MatchedCalls } from "../model/match-calls.js";
import type { Observations } from "../model/observations.js";
import type { ObservationGap, StaleOutput } from "../model/observed-lines.js";
import type { Pointers } from "./pointers.js";
import type { Listing } from "./snapshots.js";

/** The newest complete result of a call, whether or not it is still valid. */
export interface ResultInfo {
  /** The revision under which the result was computed, or restored. */
  readonly revision: number;
  /** For a restored result, the revisions under which it was computed and first replaced. */
  readonly origin?: readonly [computed: number, replaced: number] | undefined;
  readonly codeHash: string;
  /** When its call ended. */
  readonly endedMs: number;
}

/** What is known of an array and its script. */
export interface ArrayFacts {
  /** The number of indices whose results are from this revision or an earlier one. */
  indicesUntil(revision: number): number;
  /** Whether the script would list a name after another one. */
  comesAfter(name: string, other: string): boolean;
}

/** What a run has recorded of its dependencies, and their state today. */
export interface Evidence {
  readonly table: FileTable;
  readonly observations: Observations;
  /** Several revisions may share the record of the last of them. */
  revisionOf(revision: number): RevisionRecord | undefined;
  /** Its attempts may have further gaps. */
  coverageOf(result: Pick<ResultInfo, "revision" | "endedMs">): Coverage;
  /** Whether a file near the calls is known not to concern the results of a revision that have this coverage. */
  isUnrelated?(entry: Dependency, revision: number, coverage: Coverage): boolean;
  readonly acceptances: readonly Acceptance[];
  /** The `code_hash` of a revision's calls. */
  codeAt(revision: number): string | undefined;
  /**
   * What differs between a basis and today's configs and this version of the code, as far as it can matter to the calls
   * of a revision. An unfinished attempt may have run any of the code.
   */
  editsSince(
    basis: Basis,
    version: string,
    calls: { readonly revision: number; readonly isUnfinished?: boolean },
  ): Edits;
  argumentsOf(id: number): CallArguments;
  /**
   * Whether this machine found the same program under this name when it planned the revision. The nodes may not see
   * that program.
   */
  isProgramAsPlanned(name: string, revision: number): boolean;
  /** Whether this entry names a Python that is now in another place, and otherwise the same. */
  isOnlyMoved(entry: Dependency, revision: number): boolean;
  /** The latest time at which any call of the run may have been running. */
  readonly activeUntilMs: number;
  readonly today: Today;
  /** The variables that the map's scripts name, and its interpreter, as they are today. */
  readonly settings: readonly ValueDependency[];
  /** The files that a snapshot would have today. Undefined if there are too many. */
  listing(): Listing | undefined;
  readonly cwd: string;
  /** The file of a batch script. Calls run a copy, which counts as code without its directives. */
  readonly batchScript?: string | undefined;
  /** The number of lines of an earlier version of a text file, if today's is that one followed by whole lines. */
  linesBeforeGrowth(path: string, before: FileStamp): number | undefined;
  /** Set for an array script. */
  readonly array?: ArrayFacts | undefined;
  /** The files that the code's hash covers, and the other files that the code names. */
  readonly scripts: ReadonlySet<string>;
  readonly codeData: ReadonlySet<string>;
  /** The scripts that those of a command may run. */
  readonly helpers: ReadonlySet<string>;
  /** Whether a path is one of acme's own files or a run's folder, and the calls' code does not name it. */
  readonly isAcmes: (path: string) => boolean;
  readonly pointers: Pointers;
  /** Whether the user has excluded a path. */
  readonly isIgnored: (path: string) => boolean;
}

/** What a run folder holds. */
export interface CurrentState {
  /** The revision of the last accepted plan. */
  readonly revision: number;
  readonly accepted: Pick<CallList, "pending" | "forced">;
  /** Results by call number, including those of removed calls. */
  readonly results: ReadonlyMap<number, ResultInfo>;
  /** The earlier versions of results that are still there, the newest first. */
  readonly replaced: ReadonlyMap<number, readonly ResultInfo[]>;
  readonly evidence: Evidence;
  /** True if no file versions were recorded yet. Existing results are then assumed to match the current files. */
  readonly hasNoFileTable: boolean;
}

/** What a map asks for. */
export interface DesiredState {
  /** The number of calls. Undefined for inputs from a generator, whose results are compared but never replaced. */
  readonly count: number | undefined;
  /** Set if further calls may be submitted after the plan. */
  readonly grows?: boolean;
  readonly calls: MatchedCalls;
  readonly code: {
    /** The `code_hash` of new results. */
    readonly version: string;
    /** Describes how the code differs from the last accepted version. Undefined if it is the same. */
    readonly change: string | undefined;
    /** Set if that description names no file or function. The name of a changed package is then shown instead. */
    readonly isUnnamed?: boolean;
    /** What differs in a pickled function, without its modules. */
    readonly ofFunction?: readonly string[] | undefined;
  };
  /** The files that a call names or needs, by its position. */
  readonly listsAt: (at: number) => readonly SharedList[];
  /** By position, a path or pattern of `makes` that nothing matches. */
  readonly missingProducts: ReadonlyMap<number, string>;
  /** Why none of the calls to compute will be fully observed, if so. */
  readonly gap: ObservationGap | undefined;
  /** Whether calls continue from their own files. */
  readonly hasCheckpoints?: boolean | undefined;
  readonly update: boolean;
  readonly acceptsNewCode: boolean;
  /** The changes that the user accepts for the results that they concern. */
  readonly accepts: "nothing" | "doubts" | "all";
  readonly redoesDoubtful: boolean;
  /** The calls about which a stop has asked, and whose results the user has given up unless they are current. */
  readonly givenUp?: ReadonlySet<number>;
  /** True when checking calls that have already run. Changes are then only listed. */
  readonly isReview?: boolean;
  /** The numbers of the calls that the user asked to recompute. */
  readonly redo: ReadonlySet<number>;
  /** Formats a path for messages. */
  readonly shown: (path: string) => string;
}

/** Names the calls with these numbers in a message, as in `calls 3, 7`. */
export type CallNamer = (ids: readonly number[]) => string;

/** Call numbers, grouped by a human-readable reason. */
export type CallsByReason = Map<string, number[]>;

export interface Plan {
  /** How many calls keep their results. */
  readonly kept: number;
  /** The kept calls whose result is a restored version, or one that an unfinished call was to replace. */
  readonly restored: ReadonlyMap<number, ResultInfo>;
  /** How many calls are new to the run. */
  readonly added: number;
  /** How many existing calls failed, never finished, or were restarted. */
  readonly unfinished: number;
  /** How many calls are no longer among the inputs. */
  readonly removed: number;
  /** The calls whose results are computed again. */
  readonly outdated: CallsByReason;
  /**
   * The outdated results that the plan would keep, and which therefore stop the command. They are in `blockingCode` if
   * code has changed, and in `blocking` if data has.
   */
  readonly blocking: CallsByReason;
  readonly blockingCode: CallsByReason;
  /** The doubtful results that the plan would keep, which also stop the command. */
  readonly doubtful: CallsByReason;
  /** The tables and lists that have only grown, and so cause some of these doubts. */
  readonly grownLists: ReadonlySet<string>;
  /**
   * The outdated outputs on which calls have failed, and which still exist. They also stop the command. So does one
   * with `readers`: so many other calls have read it, and would fail only at their end.
   */
  readonly stuck: readonly (StaleOutput & { readonly readers?: number })[];
  /** The kept calls that were not fully observed, and had too many files around them for a snapshot. */
  readonly unchecked: readonly number[];
  /** Why some kept results were not fully observed. */
  readonly gaps: ReadonlySet<ObservationGap>;
  readonly staleOutputs: readonly StaleOutput[];
  /** What to record so that the user is not asked again, and the same in words. */
  readonly acceptances: readonly Omit<Acceptance, "revision">[];
  readonly accepted: CallsByReason;
  /** The changes of code and settings that `acceptsNewCode` covers. */
  readonly acceptedCode: CallsByReason;
  /** What to record if the user answers a stop by keeping the results that block it or are doubtful. */
  readonly questioned: readonly Omit<Acceptance, "revision">[];
  /** The revisions under which the kept results were computed. */
  readonly keptRevisions: ReadonlySet<number>;
  /** The numbers of the calls to compute. With the restored ones, this and `forced` are stored with the plan. */
  readonly pending: readonly number[];
  readonly forced: readonly (readonly [id: number, revision: number])[];
  /** The files whose current versions are recorded with this plan. */
  readonly newVersions: readonly string[];
  /** Whether this plan needs a new revision, to distinguish its results from those of the last accepted plan. */
  readonly isRevised: boolean;
}
