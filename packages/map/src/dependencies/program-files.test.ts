// Which scripts a command may run, and which other files they mention. They are real files; nothing is run.
// Each project also has files that must not be followed: those of comments, data and outputs.
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { scriptSearchLimits } from "@acme/changes";
import { expect, test } from "vitest";
import { command } from "../command/command.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { commandCodeFiles } from "./code-files.js";

function write(cwd: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
}

function filesOf([program = "", ...args]: string[], files: Record<string, string>, log?: string) {
  const cwd = temporaryFolder();
  write(cwd, files);
  const { scripts, helpers = [], data } = commandCodeFiles(command(program, args, { cwd, log }));
  const shown = (paths: readonly string[]) => paths.map((path) => relative(cwd, path)).sort();
  return { scripts: shown([...scripts, ...helpers]), data: shown(data) };
}

const empty = (names: string) => Object.fromEntries(names.split(" ").map((name) => [name, ""]));

test("finds the files that a command's fixed arguments name, but not its outputs", () => {
  const files = empty("fit.R fit.sh a.yaml out.txt sort");
  const only = (scripts: string[], data: string[] = []) => ({ scripts, data });
  expect(filesOf(["Rscript", "fit.R", "--config=a.yaml", "{0}"], files)).toEqual(
    only(["fit.R"], ["a.yaml"]),
  );
  expect(filesOf(["./fit.sh", "out.txt"], files, "out.txt")).toEqual(only(["fit.sh"]));
  expect(filesOf(["sh", "-c", "Rscript fit.R {0} >> out.txt"], files)).toEqual(only(["fit.R"]));
  expect(filesOf(["sort"], files)).toEqual(only([]));
});

test("finds the functions that MATLAB resolves by name", () => {
  const files = {
    "score.m": "setup; y = helper(x) + pkg.fit(x); m = Model(); feval('named'); % unused(x)",
    "setup.m": "addpath(genpath('lib'), 'extra')",
    "helper.m": "hidden(deep(more(1)))",
    ...empty("private/hidden.m lib/a/deep.m extra/more.m +pkg/fit.m @Model/Model.m named.m"),
    ...empty("unused.m +pkg/other.m lib/a/other.m elsewhere/helper.m"),
  };
  const called = Object.keys(files).slice(0, -4).sort();
  expect(filesOf(["matlab", "-batch", "score({0})"], files).scripts).toEqual(called);
  expect(filesOf(["octave", "--eval", "named", "{0}"], files).scripts).toEqual(["named.m"]);
});

test("the modules that a Python script imports count as its code", () => {
  const files = {
    "src/study.py": "import os, helper as h  # import unused\nfrom lab import (\n  filters,\n)\n",
    "src/helper.py": "def f():\n    import late\n",
    "lab/filters.py": "from . import base\nfrom .deep.kernel import k\n",
    ...empty(
      "src/late.py src/unused.py lab/__init__.py lab/base.py lab/deep/kernel.py lab/other.py",
    ),
  };
  const lab = ["lab/__init__.py", "lab/base.py", "lab/deep/kernel.py", "lab/filters.py"];
  const all = [...lab, "src/helper.py", "src/late.py", "src/study.py"];
  expect(filesOf(["python3", "src/study.py"], files).scripts).toEqual(all);
  expect(filesOf(["python3", "-m", "lab.filters"], files).scripts).toEqual(lab);
  expect(filesOf(["sh", "run.sh"], { ...files, "run.sh": "python3 src/study.py" }).scripts).toEqual(
    [...all, "run.sh"].sort(),
  );
});

test.each([
  [
    "fit.R",
    `source("a.R"); sys.source('b.R', envir = e) # source("no.R")
     print("#"); Rcpp::sourceCpp("c.cpp"); source(here::here("R", "d.R"))
     source(local = TRUE,
            file = file.path("R", "e.R")); source(paste0(dir, "/f.R")); system2("bash", c("g.sh", x))
     read.csv("no.csv"); writeLines(text, "made.R"); source("made.R"); cat("see", "a.R")`,
    "R/d.R R/e.R a.R b.R f.R g.sh",
    "c.cpp no.R no.csv made.R",
  ],
  [
    "bin/run.sh",
    `. ./a.env; source "$(dirname "$0")/b.sh" # bash no.sh
     HERE="$(cd "$(dirname "\${BASH_SOURCE[0]}")/.." && pwd)"; FIT=d.R
     if true; then X=1 bash -e "$HERE/c.sh"; fi
     n=$(Rscript --vanilla $FIT "$1" | wc -l) && srun -n 2 python3 -u \\
       e.py > no.csv 2>&1
     echo "bash no.sh"; cat no.sh; cp d.R $OUT/d.R; ./f.sh; ./compiled; source venv/bin/activate
     cat > made.sh <<EOF\nfit\nEOF\nsh made.sh
     R --no-save <<EOF\nsource("g.R")\nEOF\ncd sub; julia -t 4 h.jl`,
    "a.env bin/b.sh c.sh d.R e.py f.sh g.R sub/h.jl",
    "no.sh no.csv compiled venv/bin/activate made.sh",
  ],
  [
    "fit.py",
    `"""See no.py."""\nsys.path.insert(0, "lib")\nimport a\nsubprocess.run([sys.executable, "b.py"])
print("now run no.py"); no.fit()`,
    "b.py lib/a.py",
    "no.py",
  ],
  [
    "src/fit.jl",
    `include("a.jl"); include(joinpath(@__DIR__, "..", "b.jl"))\n#=\ninclude("no.jl")\n=#`,
    "b.jl src/a.jl",
    "src/no.jl",
  ],
  ["fit.m", "run('a.m'); x = y';\nrun lib/b\n% run('no.m')", "a.m lib/b.m", "no.m"],
  [
    "fit.pl",
    `use lib "lib"; use Lab::A; require "./b.pl"; require "$FindBin::Bin/c.pl"; # require "no.pl"`,
    "b.pl c.pl lib/Lab/A.pm",
    "no.pl",
  ],
  ["x/fit.rb", `require_relative "a"\nrequire './b' # require "no"`, "b.rb x/a.rb", "no.rb"],
  [
    "fit.mjs",
    `import a from "./a.mjs"; require("./b"); await import("./c.js"); // import "./no.js"
     import d from "./data.json"; import "no"`,
    "a.mjs b/index.js c.js",
    "no.js data.json",
  ],
  ["fit.do", `do a\nquietly run "$root/b.do"\n* do no\nuse no.dta`, "a.do b.do", "no.do no.dta"],
])("%s leads to the scripts that it names", (main, text, followed, others) => {
  const files = { ...empty(`${followed} ${others}`), [main]: text };
  expect(filesOf([`./${main}`], files)).toEqual({
    scripts: [main, ...followed.split(" ")].sort(),
    data: [],
  });
});

test("mentions are found through scripts, also outside the project, but not through data", () => {
  const root = temporaryFolder();
  const files = {
    "study/.here": "",
    "study/R/a.R": 'read.csv(file.path("../../lab", "atlas.csv")); sink("run.log")',
    "study/fit/run.sh": 'Rscript -e \'source(here("R/a.R"))\' list.txt; echo "see plot.R"',
    "study/fit/plot.R": 'read.csv("colours.csv")',
    "study/fit/list.txt": "no.csv",
    ...empty("lab/atlas.csv study/fit/colours.csv study/fit/no.csv study/fit/run.log"),
  };
  write(root, files);
  const found = commandCodeFiles(command("sh", ["run.sh"], { cwd: join(root, "study/fit") }));
  const names = (paths: readonly string[] = []) => paths.map((path) => basename(path)).join(" ");
  expect([found.scripts, found.helpers, found.mentioned].map(names)).toEqual([
    "run.sh",
    "a.R",
    "atlas.csv a.R colours.csv list.txt plot.R",
  ]);
});

test("follows scripts through other languages and cycles, up to a limit", () => {
  const files = {
    run: "#!/usr/bin/env bash\nRscript a.R",
    "a.R": 'source("b.R")',
    "b.R": 'source("a.R"); system("./run")',
  };
  expect(filesOf(["./run"], files).scripts).toEqual(["a.R", "b.R", "run"]);
  const { followedFiles } = scriptSearchLimits;
  const chain = Array.from({ length: followedFiles + 5 }, (_, i) => [`${i}.sh`, `. ./${i + 1}.sh`]);
  expect(filesOf(["sh", "0.sh"], Object.fromEntries(chain)).scripts).toHaveLength(followedFiles);
});

test("does not follow a script into a checkout of acme", () => {
  const acme = join(import.meta.dirname, "../../../acme/bin/acme.js");
  const found = filesOf(["sh", "run.sh"], { "run.sh": `node ${acme} results out` });
  expect(found).toEqual({ scripts: ["run.sh"], data: [] });
});

test("calls do not wait for a script that the program writes", () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "fit.sh"), 'sed -i s/a/b/ "$0"');
  writeFileSync(join(cwd, "job.sh"), "");
  const { scripts, rewritten } = commandCodeFiles(
    command("sh", ["-c", "echo 'echo {0}' > job.sh; sh job.sh; sh fit.sh"], { cwd }),
  );
  expect([scripts.length, rewritten]).toEqual([2, scripts]);
});
