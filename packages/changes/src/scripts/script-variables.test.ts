// Which variables and shell functions count for a script.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines for the shell.
import { afterEach, expect, it, vi } from "vitest";
import { scriptVariables } from "./script-variables.js";

afterEach(() => void vi.unstubAllEnvs());

function namesFor(body: string, helper = "", ownNames: string[] = []): string[] {
  const scripts = [
    { path: "/job.sh", text: `${body}\n`, language: "shell" },
    { path: "/helper", text: helper, language: helper.startsWith("X=") ? "shell" : undefined },
  ] as const;
  return scriptVariables(scripts, ownNames);
}

/** Whether X counts while it is exported, empty, and not set. */
const countsX = (body: string, helper = "") =>
  ["1", "", undefined].map((value) => {
    vi.stubEnv("X", value);
    return namesFor(body, helper).includes("X");
  });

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
  ["export Y=$X X=1"],
  ["X=1 &\nfit $X"],
  ["fit '\nX=1\n' $X"],
  ["if ($n == 1) then\nX=1\nendif\nfit $X"],
  ["cat <<END\nX=1\nEND\nfit $X"],
  ["./helper", 'Sys.getenv("X")'],
  ["./helper", "print $ENV{X}"],
  ["./helper", 'get(ENV, "X", "0")'],
  ["./helper", "process.env.X; a.constructor"],
  ["./helper\nX=1", 'os.environ.get("X")'],
  ["fit $X; ./helper", "X=1\n"],
])("depends on X, set or not, in %j %j", (body, helper = "") => {
  expect(countsX(body, helper)).toEqual([true, true, true]);
});

it.each([
  ["fit XY $X_1"],
  ["X=1\nfit $X"],
  ['if true; then\n  fit\nfi\nexport X="$(cat a)"; fit $((X))'],
  ["export X=1\n./helper", "process.env.X"],
  ["./helper", "X=1\nfit $X"],
])("does not depend on X in %j %j", (body, helper = "") => {
  expect(countsX(body, helper)).toEqual([false, false, false]);
});

it("ignores the variables of the login session and those of --export", () => {
  const names = "SSH_TTY TMUX STY WINDOWID KRB5CCNAME PS1 LOADEDMODULES _LMFILES_ npm_command RATE";
  for (const name of `${names} LINES COLUMNS`.split(" ")) vi.stubEnv(name, "1");
  const text = `echo ${names} LINES; cut -f $COLUMNS $TMUX`;
  expect(namesFor(text, "", ["RATE"])).toEqual(["COLUMNS"]);
});

it("takes a mere word for a variable only while it is exported", () => {
  expect(countsX("printenv X")).toEqual([true, true, false]);
});

it.each(["ENV", "LANG", "HOST"])("counts %s only if the script visibly reads it", (name) => {
  vi.stubEnv(name, "1");
  expect([namesFor(`echo ${name}`), namesFor(`fit $${name}`)]).toEqual([[], [name]]);
});

it("counts the exported functions that a script names, and all that their bodies name", () => {
  vi.stubEnv("BASH_FUNC_fit%%", "() { clean-up $RATE; }");
  vi.stubEnv("BASH_FUNC_clean-up()", "() { fit; }");
  vi.stubEnv("BASH_FUNC_unused%%", "() { echo $SEED; }");
  vi.stubEnv("BASH_FUNC_module%%", "() { eval $LOADER; }");
  expect(namesFor("module load R; fit")).toEqual([
    "BASH_FUNC_clean-up()",
    "BASH_FUNC_fit%%",
    "RATE",
  ]);
});
