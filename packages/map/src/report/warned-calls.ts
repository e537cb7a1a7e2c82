// Counts the calls of a run that showed Python warnings, and formats the line that says so. A map, `acme
// results` and the report all use it, on the last attempt of every call that has a result or has failed.
import { callsName, pluralize, shortenEnd } from "@acme/runtime/text";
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

  #sortedCategories(): [name: string, category: Category][] {
    return [...this.#categories].sort(([a, x], [b, y]) => y.count - x.count || (a < b ? -1 : 1));
  }

  /** The most frequent category, and the number of its first call. */
  get example(): { readonly category: string; readonly id: number } | undefined {
    const [category = "", { first: [call] = [] } = {}] = this.#sortedCategories()[0] ?? [];
    return call && { category, id: call.taskId ?? call.index };
  }

  /**
   * Returns a line such as `3 of 40 calls warned: UserWarning (calls 0, 4, 7); …`, or undefined if no call warned.
   *
   * @param readHint - says where the warnings of the call with the given number can be read
   */
  text(total: number, readHint: (id: number) => string, isPython = false): string | undefined {
    const { example } = this;
    const sortedCategories = this.#sortedCategories();
    if (example === undefined) return undefined;
    const categoryTexts = sortedCategories
      .slice(0, messageLimits.warnedCategories)
      .map(([name, { first, count }]) => `${name} (${callsName(first, count, isPython)})`);
    if (sortedCategories.length > categoryTexts.length)
      categoryTexts.push(`and ${sortedCategories.length - categoryTexts.length} more`);
    const head = `${this.#count} of ${pluralize(total, "call")} warned`;
    return `${head}: ${categoryTexts.join(", ")}; ${readHint(example.id)}`;
  }
}

/** Finds the first line of a warning in a call's log, where Python writes `file:line: Category: text`. */
export function warningIn(log: string, category: string): string | undefined {
  const [, rest] = log.split(`: ${category}: `, 2);
  const text = rest
    ?.split("\n", 1)[0]
    ?.replaceAll(/\p{Cc}/gu, " ")
    .trim();
  return text ? shortenEnd(text, messageLimits.warningChars) : undefined;
}
