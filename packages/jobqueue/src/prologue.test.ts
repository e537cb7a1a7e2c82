// Prologues in real shells: failing lines are reported, and everything runs as it would without
// that check.
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { prologueFailures, watchedPrologue } from "./prologue.js";

/** How batch systems run a script: as a file, OAR as an argument, HTCondor by `eval`. */
const ways = {
  file: (_: string) => ["bash", "job.sh"],
  argument: (script: string) => ["bash", "-c", script],
  eval: (script: string) => ["bash", "-c", 'eval "$1"', "job", script],
  sh: (_: string) => ["sh", "job.sh"],
};

function run(way: keyof typeof ways, prologue: readonly string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "prologue "));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const notes = join(cwd, "logs", "notes");
  const script = ["true", ...watchedPrologue(prologue, notes), 'echo "worker $A"'].join("\n");
  writeFileSync(join(cwd, "job.sh"), script);
  writeFileSync(join(cwd, "profile"), "false\nA=sourced\n");
  const [shell = "", ...words] = ways[way](script);
  const output = execFileSync(shell, words, { cwd, encoding: "utf8", stdio: "pipe" }).trim();
  const noted = existsSync(notes) ? readFileSync(notes, "utf8") : "";
  const failures = prologueFailures(prologue, noted).map((text) => text.split("exit code ")[1]);
  return { output, failures };
}

describe.each(["file", "argument", "eval", "sh"] as const)("run as %s", (way) => {
  it("reports failing lines and continues", () => {
    const prologue = ["A=1 # it's one", "modul load x", "ls /none/x >/dev/null && A=2\n(exit 3)"];
    const { output, failures } = run(way, prologue);
    expect(output).toBe("worker 1");
    expect(failures).toEqual([
      "127: modul load x",
      expect.stringMatching(/^[12]: ls /),
      "3: (exit 3)",
    ]);
  });

  it("ignores test commands and failures inside sourced files", () => {
    const testCommands = ["echo a | grep -q b", "[ -f none ] && . ./none", "false || true"];
    const prologue = ["set -u", ...testCommands, ". ./profile"];
    expect(run(way, prologue)).toEqual({ output: "worker sourced", failures: [] });
  });

  it.each([
    [["case x in", "x) A=1 ;;", "esac"]],
    [["read A <<END", "1", "END"]],
    [["export \\", "A=1"]],
    [["A=$(", "echo 1", ")"]],
    [["B='", "'", "A=$(printf %s \"$B\" | wc -c | tr -d ' ')"]],
    [["test -f none", "A=$?"]],
    [["set -e", "[ -f none ] && A=2", "A=1"]],
  ])("leaves %j as it is", (prologue) => {
    expect(run(way, prologue)).toEqual({ output: "worker 1", failures: [] });
  });
});

it.each(["file", "argument", "eval"] as const)("bash reports lines in blocks: %s", (way) => {
  const prologue = [
    "module() { return 4; }",
    "if true; then",
    "  module load x",
    "  source ./none",
  ];
  expect(run(way, [...prologue, "  A=1", "fi"])).toEqual({
    output: "worker 1",
    failures: ["4: module load x", "1: source ./none"],
  });
});
