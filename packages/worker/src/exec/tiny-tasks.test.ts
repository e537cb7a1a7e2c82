// When V8 is told to compile later, and when it no longer is. What that brings is measured
// elsewhere.
import { execFileSync } from "node:child_process";
import { afterEach, expect, it, vi } from "vitest";
import { allowLateCompiling, compilesLate, settingsOf, TinyTasks } from "./tiny-tasks.js";

const limits = { manyRuns: 8, quickMs: 0.2, longMs: 100 };
const settings = settingsOf[process.versions.v8.split(".")[0] as string];
/** Later engines are left alone. */
const waits = settings !== undefined;

const many = { size: limits.manyRuns };

function allowed(runs: { size: number } = many): TinyTasks {
  vi.useFakeTimers();
  allowLateCompiling();
  return new TinyTasks(runs, limits);
}

afterEach(() => {
  const tasks = new TinyTasks(many, limits);
  tasks.ended(Infinity);
  vi.useRealTimers();
});

it("compiles later while tasks are tiny, however many there are", () => {
  const tasks = allowed();
  tasks.began();
  expect(compilesLate()).toBe(false);
  for (let i = 0; i < 10_000; i++) tasks.ended(0.1);
  vi.advanceTimersByTime(limits.longMs);
  expect(compilesLate()).toBe(waits);
});

it("compiles as usual once tasks have taken long, and stays with it", () => {
  const tasks = allowed();
  tasks.ended(60);
  expect(compilesLate()).toBe(waits);
  tasks.ended(60);
  expect(compilesLate()).toBe(false);
  tasks.ended(0.1);
  expect(compilesLate()).toBe(false);
});

it("does not wait for the end of a long task", () => {
  const tasks = allowed();
  for (let i = 0; i < 2; i++) tasks.ended(0.1);
  vi.advanceTimersByTime(limits.longMs);
  expect(compilesLate()).toBe(waits);
  vi.advanceTimersByTime(limits.longMs);
  expect(compilesLate()).toBe(false);
});

it("goes on where there was a pause between tiny tasks", () => {
  const runs = { ...many };
  const tasks = allowed(runs);
  tasks.ended(0.1);
  runs.size = 0;
  vi.advanceTimersByTime(10 * limits.longMs);
  expect(compilesLate()).toBe(waits);
});

it("compiles as usual for single calls", () => {
  allowed({ size: 1 }).ended(0.1);
  expect(compilesLate()).toBe(false);
});

it("leaves a process alone that is not its own", () => {
  new TinyTasks(many, limits).ended(0.1);
  expect(compilesLate()).toBe(false);
});

it("gives V8 back what it has by itself", () => {
  const options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  for (const usual of settings?.usual.split(" ") ?? [])
    expect(options).toContain(`default: ${usual}\n`);
});
