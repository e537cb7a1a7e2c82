// The page of conformance for people, made from the two records of its results.
// Runs nothing.
import { alignedTable } from "#e2e/harness/summary.js";
import type { Comparison, JudgedCase } from "./compare.js";
import type { DaskTests, JudgedTest, Tally } from "./dask-tests.js";
import { explained } from "./differences.js";
import { words } from "./verdict.js";

export interface Recorded {
  readonly date: string;
  readonly versions: Readonly<Record<string, string>>;
  readonly seconds: number;
}

/** Markdown of the whole page. */
export function pageOf(
  compared: (Comparison & Recorded) | undefined,
  tests: (DaskTests & Recorded) | undefined,
): string {
  const parts = [heading, ...(compared === undefined ? [] : table(compared))];
  if (tests !== undefined) parts.push(...testsPart(tests));
  return `${parts.join("\n\n")}\n`;
}

const heading = `# Conformance with Dask's Python client

Every public name of Dask's client classes has test programs in \`e2e/conformance/topics\`. Each runs
unmodified on Dask's scheduler and on acme's, with the same Python workers and mutual TLS, and what it
returns or raises is compared. [The record](../../e2e/conformance/recorded/programs.json) has every name and program.
\`pnpm conformance\` and \`pnpm conformance --dask-tests\` generate this page; do not edit it.`;

function table(compared: Comparison & Recorded): string[] {
  const { version, rows, cases, counts, caseCounts, date, versions } = compared;
  const sum = (of: Record<string, number>) =>
    Object.entries(of).map((one) => `${one[1]} ${one[0]}`);
  const about = [
    `Measured with distributed ${version} and Python ${versions.python} (${date.slice(0, 10)}).`,
    `Names: ${sum(counts).join(", ")}. Programs: ${sum(caseCounts).join(", ")}.`,
  ];
  const odd = rows.filter(({ verdict }) => verdict !== "same");
  const names = odd.map(({ row, verdict }) => `\`${row}\` (${verdict})`).join(", ");
  const exceptions = odd.length === 0 ? [] : [`All names behave the same, except ${names}.`];
  return [about.join(" "), ...exceptions, ...oddities(cases)];
}

function oddities(cases: readonly JudgedCase[]): string[] {
  const odd = cases.filter(({ verdict }) => verdict !== "same");
  if (odd.length === 0) return [];
  const lines = odd.map((one) => {
    const { topic, name, verdict, dask, acme } = one;
    const ends = [dask, acme].map((end) => cell(words(end ?? {})));
    return [`${topic}: ${name}`, verdict, ...ends, cell(explained(one) ?? "")];
  });
  const head = ["program", "verdict", "dask", "ours", "why"];
  return ["## What is refused or differs", alignedTable([head, ...lines])];
}

function testsPart(found: DaskTests & Recorded): string[] {
  const { tests, outside, date, versions } = found;
  const isGood = (outcome: string) => outcome === "passed" || outcome === "xfailed";
  const there = tests.filter(({ dask }) => dask !== "not run" && dask !== "skipped");
  const passedThere = there.filter(({ dask }) => isGood(dask)).length;
  const retried = tests.filter(({ again, acme }) => again && isGood(acme)).length;
  const hasBaseline = there.length > 0;
  const selection = `These are the tests in Dask's repository that see a scheduler from outside: those that use its
multi-process cluster fixtures (\`client\`, \`c\`, \`s\`, \`cluster()\`) or start \`dask scheduler\`. Tests of
that command's own flags and of Jupyter are excluded. acme's scheduler replaces Dask's; the workers are
Dask's. A test that fails is retried in isolation, and counts as passed if it passes then.`;
  const results = [
    `With distributed ${versions.distributed} (${date.slice(0, 10)}), ${shareOf(found)} pass on acme's scheduler${
      retried === 0 ? "" : `, ${retried} of them on retry`
    }.`,
    `Of the tests that do not call \`run_on_scheduler\`, ${shareOf(outside)} pass.`,
    ...(hasBaseline ? [`On Dask's scheduler, ${passedThere} of ${there.length} pass.`] : []),
  ];
  const odd = tests.filter(({ reason, text }) => reason !== undefined || text !== undefined);
  const reasonOf = ({ reason }: JudgedTest) => reason ?? "not explained";
  const lists = [...new Set(odd.map(reasonOf))].flatMap((reason) =>
    listOf(
      `Failing (${reason})`,
      odd.filter((one) => reasonOf(one) === reason),
    ),
  );
  return [
    "## Dask's own tests",
    selection,
    results.join(" "),
    ...lists,
    ...listOf(
      "Skipped by Dask's test suite",
      tests.filter(({ acme }) => acme === "skipped"),
    ),
  ];
}

const shareOf = ({ passed, run }: Tally): string =>
  `${passed} of ${run} (${((100 * passed) / Math.max(1, run)).toFixed(1)} %)`;

const listOf = (title: string, tests: readonly JudgedTest[]): string[] =>
  tests.length === 0 ? [] : [`${title}: ${tests.map(({ test }) => cell(test)).join(", ")}.`];

const cell = (text: string): string =>
  text.replaceAll("|", "\\|").replaceAll("<", "&lt;").replaceAll("\n", " ");
