// A "setting" is a combination of inputs that was run several times. `describeSettings` gives the texts and
// intervals of one result's means, and `sortSettings` their order. `betterEndOf` reads from a result's name
// whether low or high values are good.
import type { LeftOutReason, Mean, Repetitions } from "@acme/protocol/dashboard";
import { count, number } from "../../shell/formats.js";
import { tickText } from "../charts/result-charts.js";
import { type Column, cellText, inputsText } from "../run.js";

export type Setting = ReturnType<typeof describeSettings>[number];

export type End = "lowest" | "highest";

const reasonTexts: Readonly<Record<LeftOutReason, string>> = {
  failed: "failed",
  unfinished: "did not finish",
  infinite: "gave infinity",
  nan: "gave NaN",
  empty: "gave no value",
};

/** Rounds a mean to the second significant digit of its margin, since further digits are noise. */
function meanText(mean: number, margin: number | null): string {
  if (!margin || mean === 0) return cellText(mean);
  const exponentOf = (value: number) => Math.floor(Math.log10(Math.abs(value)));
  const digits = exponentOf(mean) - exponentOf(margin) + 2;
  const rounded = Number(mean.toPrecision(Math.min(Math.max(digits, 2), 15)));
  // A cell has fewer digits than a narrow interval needs.
  return Number(cellText(rounded)) === rounded ? cellText(rounded) : String(rounded);
}

/** Returns `3 calls`, or what the mean lacks, as in `1 of 3 calls failed and 1 gave NaN`. */
function basisText({ leftOut }: Mean, callCount: number): string {
  const calls = count(callCount, "call");
  if (leftOut === undefined) return calls;
  return Object.entries(leftOut)
    .map(([reason, leftOutCount], at) =>
      [number(leftOutCount), at === 0 ? `of ${calls}` : [], reasonTexts[reason as LeftOutReason]]
        .flat()
        .join(" "),
    )
    .join(" and ");
}

/** `at` is a setting's index in the `inputs`, and `note` the asterisk of one that is not complete. */
export function describeSettings(of: Repetitions, inputs: readonly Column[], name: string) {
  const { means = [] } = of.results.find((one) => one.name === name) ?? {};
  return means.map((one, at) => {
    const { mean, margin, leftOut } = one;
    const value = mean ?? Number.NaN;
    const interval = margin === null ? "" : ` ± ${tickText(Number(margin.toPrecision(2)))}`;
    const text = mean === null ? "no value" : meanText(mean, margin) + interval;
    const [label, basis] = [inputsText(inputs, at), basisText(one, of.calls[at] ?? 0)];
    return {
      at,
      label,
      value,
      low: value - (margin ?? 0),
      high: value + (margin ?? 0),
      text,
      basis,
      isComplete: leftOut === undefined,
      note: leftOut === undefined ? "" : "*",
      title: `${label}\n${text} (${basis})`,
    };
  });
}

/**
 * Orders the settings from one end. Only complete ones are ranked: the mean of the seeds that did not diverge
 * makes a setting look better than it is.
 */
export function sortSettings(settings: readonly Setting[], first: End) {
  const sign = first === "lowest" ? 1 : -1;
  const hasNoMean = ({ value }: Setting) => Number(Number.isNaN(value));
  const sorted = settings.toSorted(
    (a, b) => hasNoMean(a) - hasNoMean(b) || sign * (a.value - b.value) || 0,
  );
  return {
    ranked: sorted.filter(({ isComplete }) => isComplete),
    unranked: sorted.filter(({ isComplete }) => !isComplete),
  };
}

/** Words that say on which data or when a result was measured, and so leave its direction alone. */
const neutralWord = /^(?:train|training|val|valid|validation|test|eval|cv|final|best|last|mean|)$/;
const lowIsGood = /^(?:(?:log )?loss|(?:squared |absolute )?error|r?mse|mae|perplexity)$/;
const highIsGood = /^(?:scores?|(?:balanced )?accuracy|acc|(?:roc )?auc|f1|r2|recall)(?: score)?$/;

/** Knows only the plainest names, since `neg_log_loss`, `brier_score` and `loss_reduction` go the other way. */
export function betterEndOf(name: string): End | undefined {
  const words = name.split(/[\s_./]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  const core = words.filter((word) => !neutralWord.test(word)).join(" ");
  if (lowIsGood.test(core)) return "lowest";
  return highIsGood.test(core) ? "highest" : undefined;
}
