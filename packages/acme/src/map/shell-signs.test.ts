// Command lines that were written for a shell, and those that only resemble them.
import { expect, it } from "vitest";
import { checkShellSyntax } from "./shell-signs.js";

function warningFor(line: string): string | undefined {
  let reported: string | undefined;
  checkShellSyntax(line, (message) => {
    reported = message;
  });
  return reported;
}

it.each([
  ["echo {0} > out_{0}.txt", ">"],
  ["fit {0} 2>err.txt", "2>err.txt"],
  ["sort < {0}", "<"],
  ["cat {0} | wc -l", "|"],
  ["cd data && fit {0}", "&&"],
  ["fit {0} &", "&"],
  ["fit $HOME/data/{0}", "$HOME/data/{0}"],
  ["fit --out=$(pwd)/{0}", "--out=$(pwd)/{0}"],
  ["fit `date`", "`date`"],
  ["~/bin/fit {0}", "~/bin/fit"],
])("refuses %s", (line, sign) => {
  expect(() => checkShellSyntax(line, () => {})).toThrow(`${sign} would be passed`);
  expect(() => checkShellSyntax(line, () => {})).toThrow("add --shell");
});

it.each(["ls *.nii {0}", "fit ~/data/{0}", "echo {0}>out.txt", "fit {0}; echo done"])(
  "warns about %s, which a program might understand",
  (line) => expect(warningFor(line)).toMatch(/not run by a shell.* the program gets .* as it is/),
);

it.each([
  "grep '>' {0}",
  'awk "{{print $1 > 2}}" {0}',
  "find {0} -name '*.nii' -exec gzip {{}} ;",
  "find {0} -exec gzip {{}} \\;",
  "Rscript -e mean(iris$Petal.Width)",
  "curl https://example.org/?a=1&b={0}",
  "grep -E a|b$ {0}",
  "test {0} >= 3",
  "sh -c 'fit {0} > out.txt && echo $HOME'",
])("does not warn about %s", (line) => {
  expect(warningFor(line)).toBeUndefined();
});
