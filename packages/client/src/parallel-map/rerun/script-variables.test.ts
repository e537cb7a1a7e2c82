// Which variables count for a batch script, and what a repeat with other values does.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines for the shell.
import { isDeepStrictEqual } from "node:util";
import { afterEach, expect, it, vi } from "vitest";
import {
  type EarlierSubmission,
  identityVariables,
  type ScriptVariables,
  scriptVariables,
  variableNotes,
} from "./script-variables.js";

afterEach(() => void vi.unstubAllEnvs());

/** Returns a function that submits the script with a value of X. A refused submission is not stored. */
function run(body: string, helper = "", first?: ScriptVariables) {
  const scripts = [
    { path: "/job.sh", text: `${body}\n`, isShell: true },
    { path: "/helper", text: helper, isShell: helper.startsWith("X=") },
  ];
  let stored = first;
  return (value: string | undefined, choice?: EarlierSubmission["choice"]) => {
    vi.stubEnv("X", value);
    const now = scriptVariables(scripts, {}, stored && { script: stored, choice });
    const isSame = !stored || isDeepStrictEqual(identityVariables(now), identityVariables(stored));
    const [note] = variableNotes(now, stored);
    if (isSame || choice) stored = now;
    return isSame ? (note ?? "same") : "outdated";
  };
}

function repeat(body: string, helper: string, [before, after]: (string | undefined)[]) {
  const submit = run(body, helper);
  submit(before);
  return submit(after);
}

const changes = [
  ["1", "2"],
  ["1", undefined],
  [undefined, "1"],
];

it.each([
  ["fit $X"],
  ["fit $((ID + X))"],
  ["fit $(( (2 * (ID + 1)) + X ))"],
  ["fit $((ID +\n X))"],
  ["let n=ID+X"],
  ["(( n = ID + X ))"],
  ["[[ X -gt 1 ]]"],
  ["fit ${all[X]}"],
  ["awk 'BEGIN { print ENVIRON[\"X\"] }'"],
  ["X=${X:-0}"],
  [": ${X:=0}"],
  ["X=$((X + 1))"],
  ["X=1 fit\nfit $X"],
  ["test -e a && X=1\nfit $X"],
  ["test -e a ||\nX=1\nfit $X"],
  ["if test -e a; then\nY=1\nX=1\nfi\nfit $X"],
  ["setup() {\nX=1\n}\nfit $X"],
  ["cat <<END\nX=1\nEND\nfit $X"],
  ["./helper", 'Sys.getenv("X")'],
  ["./helper", "print $ENV{X}"],
  ["./helper", 'get(ENV, "X", "0")'],
  ["./helper", "process.env.X; a.constructor"],
  ["./helper\nX=1", 'os.environ.get("X")'],
  ["fit $X; ./helper", "X=1\n"],
])("is outdated by any change of X in %j %j", (body, helper = "") => {
  expect(changes.map((values) => repeat(body, helper, values))).toEqual(Array(3).fill("outdated"));
});

it.each([
  ["fit XY $X_1"],
  ["X=1\nfit $X"],
  ['if true; then\n  fit\nfi\nexport X="$(cat a)"; fit $((X))'],
  ["export X=1\n./helper", "process.env.X"],
  ["./helper", "X=1\nfit $X"],
])("does not depend on X in %j %j", (body, helper = "") => {
  expect(changes.map((values) => repeat(body, helper, values))).toEqual(Array(3).fill("same"));
});

it("ignores the variables of the login session and those of --export", () => {
  const names = "SSH_TTY TMUX STY WINDOWID KRB5CCNAME PS1 LOADEDMODULES _LMFILES_ npm_command RATE";
  for (const name of `${names} LINES COLUMNS`.split(" ")) vi.stubEnv(name, "1");
  const text = `echo ${names} LINES; cut -f $COLUMNS $TMUX`;
  const { inherited } = scriptVariables([{ path: "/job.sh", text, isShell: true }], { RATE: "2" });
  expect(inherited).toEqual({ COLUMNS: expect.stringMatching(/^[\da-f]{16}$/) });
});

it("warns about a word that has become a variable, until the user decides", () => {
  const warning = expect.stringMatching(/^WARNING: the script mentions X,/);
  for (const choice of ["update", "accept"] as const) {
    const submit = run("printenv X");
    expect([submit(undefined), submit("1"), submit("1")]).toEqual(["same", warning, warning]);
    expect([submit("2"), submit(undefined)]).toEqual(["outdated", "outdated"]);
    expect(submit("1", choice)).toBe(choice === "update" ? "outdated" : "same");
    expect([submit("1"), submit("2"), submit(undefined)]).toEqual(["same", "outdated", "outdated"]);
  }
});

it("records a variable that an earlier release missed, without outdating its results", () => {
  const submit = run("fit $((X))", "", { inherited: {} });
  expect(submit("1", "update")).toContain("did not record X");
  expect([submit("1"), submit("2"), submit(undefined)]).toEqual(["same", "outdated", "outdated"]);
});
