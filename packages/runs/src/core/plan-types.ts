// What a plan is made from, and what it says.
// Only types.
import type { FileFacts, FileGroup } from "./file-facts.js";
import type { CallList, MatchedCalls } from "./match-calls.js";

/** The newest complete result of a call, whether or not it counts. */
export interface ResultFacts {
  /** The revision of the plan under which it was made. */
  readonly revision: number;
  readonly codeHash: string;
  /** When its call ended. */
  readonly endedMs: number;
}

/** What a run folder holds. */
export interface CurrentState {
  /** Of the last accepted plan. */
  readonly revision: number;
  readonly accepted: Pick<CallList, "pending" | "forced">;
  /** By the numbers of their calls, also of removed ones. */
  readonly results: ReadonlyMap<number, ResultFacts>;
  readonly files: FileFacts;
  /** No file has been recorded for the run yet, so its results are taken to be of the present ones. */
  readonly hasNoFileTable: boolean;
}

/** What a map asks for. */
export interface DesiredState {
  /** Of the calls that are known in advance. */
  readonly count: number;
  readonly calls: MatchedCalls;
  readonly code: {
    /** The `code_hash` of new results. */
    readonly version: string;
    /** How that code differs from the last accepted. */
    readonly change: string | undefined;
    /** How it differs from that of older results, if nobody has said that those may stay. */
    readonly doubt: string | undefined;
  };
  /** The files that a call names or needs, by its position. */
  readonly groupsAt: (at: number) => readonly FileGroup[];
  /** By position: says which declared output of a call has been deleted. */
  readonly missingProducts: ReadonlyMap<number, string>;
  /** By position, for calls that return to the inputs: their declared outputs. */
  readonly products: ReadonlyMap<number, readonly string[]>;
  readonly update: boolean;
  readonly acceptsNewCode: boolean;
  /** Every changed file stops a plain resume, also those that otherwise only cause a warning. */
  readonly isStrict?: boolean;
  /** The calls have been made, so there is nothing to refuse: every change causes a warning. */
  readonly isReview?: boolean;
  /** The numbers of calls to make again. */
  readonly redo: ReadonlySet<number>;
  /** A path as messages show it. */
  readonly shown: (path: string) => string;
  /** An option as the user would write it. */
  readonly spell: (option: "needs" | "update" | "ignore") => string;
}

/** The numbers of calls, by a reason in words. */
export type CallsByReason = Map<string, number[]>;

export interface Plan {
  /** How many calls keep their results. */
  readonly kept: number;
  /** How many have arguments that the run never had. */
  readonly added: number;
  /** How many the run had that failed, never ended, or were started again. */
  readonly unfinished: number;
  /** How many are no longer among the inputs. */
  readonly removed: number;
  /** The calls whose results are computed again. */
  readonly outdated: CallsByReason;
  /** Results that are kept although they are outdated, for reasons that stop a plain resume. */
  readonly blocking: CallsByReason;
  /** The same for files of the code, whose changes the user may accept. */
  readonly blockingCode: readonly string[];
  readonly warnings: readonly string[];
  /** The revisions that kept results are of. */
  readonly keptRevisions: ReadonlySet<number>;
  /** What is stored with the plan when it is accepted. */
  readonly pending: readonly number[];
  readonly forced: readonly (readonly [id: number, revision: number])[];
  /** The files whose present versions belong to it. */
  readonly newVersions: readonly string[];
  /** Results have to be told from those of the last accepted plan, so this one needs a new revision. */
  readonly isRevised: boolean;
}
