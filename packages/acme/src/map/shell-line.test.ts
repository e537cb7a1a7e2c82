// `--shell` with a real bash: an input arrives unchanged in every kind of quoting, and is never run.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines for the shell.
import { command } from "@acme/map";
import { expect, it } from "vitest";
import { shellCommand } from "./shell-line.js";

function run(line: string, ...inputs: unknown[]) {
  const {
    words: [program = "", ...args],
    env,
  } = shellCommand(line);
  return command(program, args, { env })(...inputs);
}

const text = `it's  "$(echo run)"; * \`echo run\` \\`;

it.each([
  ["printf %s {0}", text],
  ['printf %s "<{0}>"', `<${text}>`],
  ["printf %s '<{0}>'", `<${text}>`],
  ["printf %s $'\\t{0}\\t'", `\t${text}\t`],
  ['printf %s "$(printf %s {0})"', text],
  ["d=out; printf %s $d/{0}.txt ${d}_{0}", `out/${text}.txtout_${text}`],
  ["f() { printf %s ${unset:-{0}}; }; f other", text],
  ["cat <<< {0} | awk '{print $1}' | awk '{{print}}'", "it's"],
  ["echo let '(({0}))'", `let ((${text}))`],
  ["echo {a,b} $((1 + 2)) eval {0} $((4))", `a b 3 eval ${text} 4`],
])("runs %s", async (line, expected) => {
  expect(await run(line, text)).toBe(expected);
});

it("fails if any program of a pipe fails", async () => {
  await expect(run("false {0} | sort", 1)).rejects.toThrow("exit code 1");
});

it("spreads lists and takes paths apart", async () => {
  expect(await run("printf '<%s>' {0...}", ["a b", "c"])).toBe("<a b><c>");
  const line = "echo {0.parent} {0.name} {0.stem} {0.parent.name} {1.name}";
  expect(await run(line, "data/s 1/t.nii.gz", { name: "x/y" })).toBe(
    "data/s 1 t.nii.gz t.nii s 1 x/y",
  );
});

it.each([
  "echo $(( {0} + 1 ))",
  "echo $(( ((1 + 2) * 3) + {0} ))",
  "let n={0}",
  "[[ {0} -gt 1 ]]",
  "echo ${list[{0}]}",
  "echo ${text:{0}}",
  "n={0}; echo $((n + 1))",
  "cd x && eval fit {0}",
  "sh -c 'fit {0}'",
  "echo $[{0} + 1]",
  "(( {0} > 1 ))",
  "for ((i = 0; i < {0}; i++)); do :; done",
  "for n in {0}; do declare -i m=n; done",
  "all[{0}]=1",
  "all=([{0}]=1)",
  "echo `eval {0}`",
  "env n={0} xargs bash -e -c 'echo $((n))'",
  "cat <<END\n{0}\nEND",
])("refuses %j", (line) => {
  expect(() => shellCommand(line)).toThrow("could become code");
});
