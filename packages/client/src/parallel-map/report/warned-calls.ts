// Counts the calls of a run that showed Python warnings, and formats the line that says so. A map, `acme
// results` and the report all use it, on the last attempt of every call that has a result or has failed.
import { callName, pluralize } from "@acme/runtime/text";
import { getOrInsert } from "@acme/runtime/values";
import { messageLimits } from "./limits.js";

/** A call whose last attempt showed Python warnings. */
export interface WarnedCall {
  /** Position of the call among the inputs. */
  readonly index: number;
  /** Id of the call in messages and file names, if an update made it differ from `index`. */
  readonly taskId?: number | undefined;
  /** The class names of the warnings, such as `"ConvergenceWarning"`. */
  readonly categories: readonly string[];
}

interface Category {
  count: number;
  /** The calls with the lowest positions, in order. */
  first: WarnedCall[];
}

export class WarnedCalls {
  #count = 0;
  readonly #categories = new Map<string, Category>();

  /** Adds a call. Each call may be added only once. */
  add(call: WarnedCall): void {
    if (call.categories.length > 0) this.#count += 1;
    for (const name of call.categories) {
      const category = getOrInsert(this.#categories, name, () => ({ count: 0, first: [] }));
      category.count += 1;
      category.first = [...category.first, call]
        .sort((a, b) => a.index - b.index)
        .slice(0, messageLimits.warnedCalls);
    }
  }

  /**
   * Returns a line such as `3 of 40 calls warned: UserWarning (calls 0, 4, 7); …`, or undefined if no call warned.
   *
   * @param readHint - says where the warnings of the call with the given number can be read
   */
  text(total: number, readHint: (id: number) => string, isPython = false): string | undefined {
    const sortedCategories = [...this.#categories].sort(
      ([a, x], [b, y]) => y.count - x.count || (a < b ? -1 : 1),
    );
    const example = sortedCategories[0]?.[1].first[0];
    if (example === undefined) return undefined;
    const categoryTexts = sortedCategories
      .slice(0, messageLimits.warnedCategories)
      .map(([name, { first, count }]) => `${name} (${callsText(first, count, isPython)})`);
    if (sortedCategories.length > categoryTexts.length)
      categoryTexts.push(`and ${sortedCategories.length - categoryTexts.length} more`);
    const head = `${this.#count} of ${pluralize(total, "call")} warned`;
    return `${head}: ${categoryTexts.join(", ")}; ${readHint(example.taskId ?? example.index)}`;
  }
}

function callsText(firstCalls: readonly WarnedCall[], count: number, isPython: boolean): string {
  const haveMoved = firstCalls.some(({ index, taskId = index }) => taskId !== index);
  const calls =
    haveMoved || count === 1
      ? firstCalls.map((one) => callName(one, isPython)).join(", ")
      : `calls ${firstCalls.map(({ index }) => index).join(", ")}`;
  return count > firstCalls.length ? `${calls} and ${count - firstCalls.length} more` : calls;
}
