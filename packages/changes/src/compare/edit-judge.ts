// `Evidence.editsSince` says what edits of code and configs have changed for all calls of a revision. `EditJudge` picks
// what concerns one of them, and puts it into words.
import { getOrInsert } from "@acme/runtime/values";
import {
  type Basis,
  concerns,
  type Edits,
  type EntryEdit,
  isSameCode,
  withStates,
} from "../edits/edits.js";
import type { Dependency } from "../model/dependency.js";
import type { Accepted } from "./comparer.js";
import { firstOf } from "./plan-text.js";
import type { DesiredState, Evidence } from "./plan-types.js";

/** The `setting` with which a worker reports that a call drew from a random stream. */
const streamSetting = "a random stream";

interface Result {
  readonly id: number;
  readonly revision: number;
  readonly codeHash: string | undefined;
  readonly isUnfinished?: boolean;
}

/** Why the edits outdate a result; undefined if they do not. */
type EditReasons = Record<EntryEdit["of"], string | undefined>;

export class EditJudge {
  readonly #evidence: Evidence;
  readonly #code: DesiredState["code"];
  readonly #edits = new Map<string, readonly Edits[]>();
  readonly #numbers = new Map<Accepted, number>();

  constructor(evidence: Evidence, code: DesiredState["code"]) {
    this.#evidence = evidence;
    this.#code = code;
  }

  /**
   * A result is kept if nothing concerns it since its own basis, or since one that the user has accepted. The reason
   * for code is empty if the edit has no name.
   *
   * @param settings - those of its revision
   */
  reasonsFor(result: Result, settings: readonly Dependency[], accepted: readonly Accepted[]) {
    const call = this.#evidence.argumentsOf(result.id);
    const isConcerned = (edit: EntryEdit) =>
      concerns(edit, call) && (!edit.ifDrawn || this.#hasDrawn(result));
    const reasonsOf = (edits: Edits, of: EntryEdit["of"]) =>
      edits.entries.flatMap((one) => (one.of === of && isConcerned(one) ? one.reason : []));
    const all = this.#editsSince(result, settings, accepted).map((edits): EditReasons => {
      const data = [...new Set(reasonsOf(edits, "data"))];
      return {
        code: this.#codeReason(edits, reasonsOf(edits, "code")),
        data: data.length === 0 ? undefined : firstOf(data, "; "),
      };
    });
    const ofAll = (of: EntryEdit["of"]) =>
      all.some((one) => one[of] === undefined) ? undefined : all.at(-1)?.[of];
    return { code: ofAll("code"), data: ofAll("data") } satisfies EditReasons;
  }

  #editsSince(result: Result, settings: readonly Dependency[], accepted: readonly Accepted[]) {
    const { revision, codeHash, isUnfinished } = result;
    const scopes = accepted.map((one) => getOrInsert(this.#numbers, one, () => this.#numbers.size));
    return getOrInsert(this.#edits, `${revision} ${codeHash} ${isUnfinished} ${scopes}`, () => {
      const bases = [withStates({ code: codeHash, entries: new Map() }, settings)];
      for (const { states } of accepted) bases.push(withStates(bases.at(-1) as Basis, states));
      return bases.map((one) => this.#evidence.editsSince(one, this.#code.version, result));
    });
  }

  #codeReason(edits: Edits, ofEntries: readonly string[]): string | undefined {
    if (isSameCode(edits) && ofEntries.length === 0) return undefined;
    const ofFunction = edits.isSameFunction ? [] : this.#code.ofFunction;
    if (edits.inModules === undefined || ofFunction === undefined) return "";
    const reasons = [...ofFunction, ...edits.inModules, ...(edits.isSameFunction ? ofEntries : [])];
    return firstOf([...new Set(reasons)], "; ");
  }

  /** A call without a record may have. */
  #hasDrawn({ id, revision }: Result): boolean {
    const { observations } = this.#evidence;
    const attempts = observations.of(id, revision);
    const entries = attempts.flatMap((one) => observations.listsOf(one)).flat();
    const isReport = ([kind, name]: Dependency) => kind === "setting" && name === streamSetting;
    return (
      attempts.length === 0 ||
      attempts.some(({ gaps }) => gaps.length > 0) ||
      entries.some(isReport)
    );
  }
}
