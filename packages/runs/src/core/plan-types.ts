// The input and output types of `plan`, which decides which results to keep and which calls to compute. A
// plan is accepted when it is stored with the run. Revisions number the accepted plans.
import type { FileGroup, FileStates } from "./file-states.js";
import type { CallList, MatchedCalls } from "./match-calls.js";

/** The newest complete result of a call, whether or not it is still valid. */
export interface ResultInfo {
  /** The revision under which the result was computed. */
  readonly revision: number;
  readonly codeHash: string;
  /** When its call ended. */
  readonly endedMs: number;
}

/** What a run folder holds. */
export interface CurrentState {
  /** The revision of the last accepted plan. */
  readonly revision: number;
  readonly accepted: Pick<CallList, "pending" | "forced">;
  /** Results by call number, including those of removed calls. */
  readonly results: ReadonlyMap<number, ResultInfo>;
  readonly files: FileStates;
  /** True if no file versions were recorded yet. Existing results are then assumed to match the current files. */
  readonly hasNoFileTable: boolean;
}

/** What a map asks for. */
export interface DesiredState {
  /** The number of calls that are known in advance. */
  readonly count: number;
  readonly calls: MatchedCalls;
  readonly code: {
    /** The `code_hash` of new results. */
    readonly version: string;
    /** Describes how the code differs from the last accepted version. Undefined if it is the same. */
    readonly change: string | undefined;
    /** Describes how the code differs from that of older results, unless the user has agreed to keep them. */
    readonly doubt: string | undefined;
  };
  /** The files that a call names or needs, by its position. */
  readonly groupsAt: (at: number) => readonly FileGroup[];
  /** By position, a message that names a declared output which has been deleted. */
  readonly missingProducts: ReadonlyMap<number, string>;
  /** By position, the declared outputs of calls that were removed earlier and are in the inputs again. */
  readonly products: ReadonlyMap<number, readonly string[]>;
  readonly update: boolean;
  /** With `update`: results that a plain resume would keep with a warning about a file are kept so too. */
  readonly isRepeat?: boolean | undefined;
  readonly acceptsNewCode: boolean;
  /**
   * If true, any changed file blocks a resume without `update`, even one that would normally only cause a
   * warning.
   */
  readonly isStrict?: boolean;
  /** True when checking calls that have already run. Changes then cause warnings and never block. */
  readonly isReview?: boolean;
  /** The numbers of the calls that the user asked to recompute. */
  readonly redo: ReadonlySet<number>;
  /** Formats a path for messages. */
  readonly shown: (path: string) => string;
  /** Formats an option as the user would write it. */
  readonly spell: (option: "needs" | "update" | "ignore") => string;
  /** By default, calls are named by their numbers. */
  readonly named?: CallNamer | undefined;
}

/** Names the calls with these numbers in a message, as in `calls 3, 7`. */
export type CallNamer = (ids: readonly number[]) => string;

/** Call numbers, grouped by a human-readable reason. */
export type CallsByReason = Map<string, number[]>;

export interface Plan {
  /** How many calls keep their results. */
  readonly kept: number;
  /** How many calls are new to the run. */
  readonly added: number;
  /** How many existing calls failed, never finished, or were restarted. */
  readonly unfinished: number;
  /** How many calls are no longer among the inputs. */
  readonly removed: number;
  /** The calls whose results are computed again. */
  readonly outdated: CallsByReason;
  /** Outdated results that this plan would keep, and that therefore block a resume without `update`. */
  readonly blocking: CallsByReason;
  /** Changes to code files that block a resume unless the user accepts them. */
  readonly blockingCode: readonly string[];
  readonly warnings: readonly string[];
  /** The revisions under which the kept results were computed. */
  readonly keptRevisions: ReadonlySet<number>;
  /** The numbers of the calls to compute. This and `forced` are stored when the plan is accepted. */
  readonly pending: readonly number[];
  readonly forced: readonly (readonly [id: number, revision: number])[];
  /** The files whose current versions are recorded with this plan. */
  readonly newVersions: readonly string[];
  /** Those of them that the user accepts for the existing results. */
  readonly harmless: ReadonlySet<string>;
  /** Whether this plan needs a new revision, to distinguish its results from those of the last accepted plan. */
  readonly isRevised: boolean;
}
