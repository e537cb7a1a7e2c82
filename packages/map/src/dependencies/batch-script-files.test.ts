// The ways in which array scripts turn an index into an item, and the files that are watched for each.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines for the shell.
import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { templateText } from "@acme/calls";
import { expect, it } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { readBatchScript } from "./batch-script-files.js";

it.each([
  ['s="$(sed -n "$((SLURM_ARRAY_TASK_ID + 1))p" list.txt)"', ["list.txt"]],
  ['s="$(awk \'{ if (NR == n) print $1 }\' "list.txt")"', ["list.txt"]],
  ["mapfile -t all < list.txt", ["list.txt"]],
  ["all=($(<list.txt))", ["list.txt"]],
  ['list=${2:-list.txt}\nhead -1 "$list"', ["list.txt"]],
  ['cat "$1"', ["list.txt"]],
  ["export LIST=list.txt\nfit", ["list.txt"]],
  ["source $PROJECT/config.sh\ns=`head -1 $LIST`", ["config.sh", "list.txt"]],
  ["cd data\nall=(*.nii)", ["data/*.nii"]],
  ["(cd data; fit)\nall=(*.nii)", ["*.nii", "data/*.nii"]],
  ['for f in "$PROJECT"/data/sub-*/; do :; done', ["data/sub-*"]],
  ["s=$(ls | head -1)", ["*"]],
  ["s=$(ls data | head -1)", ["data"]],
  ["s=$(find data -name '*.nii' | head -1)", ["data/**/*.nii"]],
  ["python $PROJECT/fit.py --in=data/$SLURM_ARRAY_TASK_ID.nii", ["fit.py", "data/{index}.nii"]],
  ['fit -c "\n a # b"; cat list.txt', ["list.txt"]],
  ["fit <<END\n$(head -1 list.txt)\nEND", ["list.txt"]],
  ["while read s; do :; done < list.txt", ["list.txt"]],
  ["[[ $s == data/* ]] && grep 'data' list.txt", ["list.txt"]],
  // These are csh and zsh.
  ["set all = (data/*.nii)\nif ($n == 1) then\n python fit.py\nendif", ["fit.py", "data/*.nii"]],
  ["for f (data/*.nii) fit $f\ncat list.txt", ["list.txt", "data/*.nii"]],
  ["fit >> list.txt; mkdir -p data; rm data/*", []],
  ['echo "***"; x=$((2 * 3)); case $x in\n 1) ;;\n *) ;;\nesac # list.txt', []],
])("watches what %j uses", (body, expected) => {
  const folder = temporaryFolder();
  mkdirSync(join(folder, "data"));
  const texts = {
    "list.txt": "a",
    "fit.py": "",
    "config.sh": "LIST=list.txt",
    "job.sh": `#!/bin/bash\n${body}\n`,
  };
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  const { files } = readBatchScript(
    { path: join(folder, "job.sh"), folder },
    { 1: "list.txt", PROJECT: folder },
  );
  const globs = files.globs.map((glob) => join(glob.folder, glob.pattern));
  const all = [...files.scripts, ...files.named, ...globs, ...files.indexed.map(templateText)];
  expect(all.map((path) => relative(folder, path))).toEqual(expected);
});

/** Returns the files that only the search of all words finds. */
function mentionedBy(body: string, helpers: Record<string, string> = {}): string[] | undefined {
  const folder = temporaryFolder();
  mkdirSync(join(folder, "data"));
  const data = { "a.txt": "", "b c.txt": "", "data/d.txt": "", plain: "" };
  const texts = { ...data, ...helpers, "job.sh": `#!/bin/bash\n${body}\n` };
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  const variables = { PROJECT: folder, TABLE: "a.txt" };
  const { files } = readBatchScript({ path: join(folder, "job.sh"), folder }, variables);
  return files.mentioned?.map((path) => relative(folder, path));
}

it.each([
  ["awk 'BEGIN { while ((getline x < \"a.txt\") > 0) print x }'", ["a.txt"]],
  ["fit <<END\ninput $PROJECT/data/d.txt\nplain\nEND", ["data/d.txt", "plain"]],
  ['echo a.txt "b c.txt" | xargs fit', ["a.txt", "b c.txt"]],
  ["case $x in\n a.txt) ;;\nesac", ["a.txt"]],
  ["fit --in=a.txt,data/d.txt @plain", ["a.txt", "data/d.txt", "plain"]],
  ["Rscript -e 'read.csv(\"b c.txt\")'", ["b c.txt"]],
  ["d=data; echo $d/d.txt | fit; d=other", ["data/d.txt"]],
  ["cd data; tr a b < d.txt", ["data/d.txt"]],
  ['fit "$(printenv TABLE)"', ["a.txt"]],
  ["cat a.txt; echo data job.sh /etc/passwd missing.txt # plain", []],
  ['echo a.txt > a.txt; touch plain; rm "b c.txt"; fit | tee data/d.txt', []],
])("finds the other files that %j mentions", (body, expected) => {
  expect(mentionedBy(body)).toEqual(expected);
});

it.each([
  ["Rscript fit.R", { "fit.R": 'read.csv("a.txt") # plain' }, ["a.txt"]],
  ["python fit.py", { "fit.py": 'load("a.txt"); open("plain", "w")' }, ["a.txt"]],
  ["python data/fit.py", { "data/fit.py": 'load(here / "d.txt")' }, ["data/d.txt"]],
  ["node fit.js", { "fit.js": "read(process.env.TABLE)" }, ["a.txt"]],
  ["sh fit.sh", { "fit.sh": "in=${IN:-a.txt}; cd data; fit d.txt" }, ["a.txt", "data/d.txt"]],
  ["out=plain; export out; sh fit.sh", { "fit.sh": "fit > $out" }, []],
])("finds the files that the helper of %j mentions", (body, helpers, expected) => {
  expect(mentionedBy(body, helpers)).toEqual(expected);
});
