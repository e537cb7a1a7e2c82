// The pages e2e/results/soaks.md and systems.md, which are all the state that `pnpm test:all` has.
// A table has a row for each entry. Failures, reasons and versions follow in a section of its name.
import { alignedTable, readSections, writeSections } from "../harness/summary.js";
import type { Outcome, State } from "./decisions.js";

export interface Result {
  readonly outcome: Outcome;
  readonly passedTests: string;
  readonly seconds: string;
  readonly date: string;
  readonly commit: string;
  readonly digest: string;
  readonly machine: string;
  readonly remarks: string;
}

const columns = {
  outcome: "Last result",
  passedTests: "Tests passed",
  seconds: "Seconds",
  date: "Date",
  commit: "Commit",
  digest: "Code",
  machine: "Machine",
} as const;
const fields = Object.keys(columns) as (keyof typeof columns)[];

const explanation =
  "`pnpm test:all` rewrites this page; do not edit. An entry is current if it has passed on the code " +
  "that was checked out when the page was written. `pnpm test:all --status` updates that column. " +
  '"Code" is a digest of the product and the entry\'s test files.';

const isEntry = (title: string) => /^(?:soak|tests|systems)\//.test(title);

export function readResults(path: string): Map<string, Result> {
  const sections = readSections(path);
  const results = new Map<string, Result>();
  for (const line of sections.get("")?.split("\n") ?? []) {
    const [, name = "", , ...cells] = line.split("|").map((cell) => cell.trim());
    if (!isEntry(name) || cells[0] === "") continue;
    const row = Object.fromEntries(fields.map((field, at) => [field, cells[at]]));
    results.set(name, { ...row, remarks: sections.get(name) ?? "" } as Result);
  }
  return results;
}

/** Such as "3 current, 1 failed". */
export function countStates(states: readonly State[]): string {
  const count = (state: State) => states.filter((one) => one === state).length;
  return [...new Set(states)].map((state) => `${count(state)} ${wordFor(state)}`).join(", ");
}

const wordFor = (state: State) => (state === "passed" ? "current" : state);

/** Lists the entries of `states`. Keeps the page's title, and the sections that tests have written. */
export function writeResults(
  path: string,
  states: ReadonlyMap<string, State>,
  results: ReadonlyMap<string, Result>,
): void {
  const before = readSections(path);
  const rows = [...states].map(([name, state]) => [
    name,
    state === "passed" ? wordFor(state) : `**${state}**`,
    ...fields.map((field) => results.get(name)?.[field] ?? ""),
  ]);
  const opening = [
    before.get("")?.split("\n")[0],
    explanation,
    `${states.size} entries: ${countStates([...states.values()])}.`,
    alignedTable([["Entry", "State", ...Object.values(columns)], ...rows]),
  ];
  const sections = new Map([["", opening.join("\n\n")]]);
  for (const name of states.keys()) {
    const remarks = results.get(name)?.remarks;
    if (remarks) sections.set(name, remarks);
  }
  for (const [title, text] of before) if (title && !isEntry(title)) sections.set(title, text);
  writeSections(path, sections);
}
