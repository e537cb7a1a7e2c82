// Real analyses give the values of their loops, and then cost no stop and no call for a repeat, for new notes and for
// a new login. Each starts with an empty home folder, which its libraries fill with settings and caches.
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readResults } from "@acme/client";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { pythonProject } from "../python/installed.js";
import { acmeProgram, Project } from "../rerun/fixtures/project.js";

interface Analysis {
  readonly files: Readonly<Record<string, string>>;
  /** Shell commands: one makes the data, one prints the loop's values, and one runs the map into `out`. */
  readonly prepare: string;
  readonly loop: string;
  readonly map: string;
}

const subjects = ["s1", "s2", "s3"];
const each = (command: string) => `for s in ${subjects.join(" ")}; do ${command}; done`;
const acme = `"${process.execPath}" "${acmeProgram}"`;

function ofScript(script: string, prepare: string, files: Analysis["files"] = {}): Analysis {
  return {
    files: { ...files, "job.sh": `set -e\necho "$1" >>"$CALLS"\n${script}\n` },
    prepare,
    loop: each('bash job.sh "$s"'),
    map: `${acme} map -c 'bash job.sh {0}' -i ${subjects} -o out --local -w 2`,
  };
}

function ofPython(module: string): Analysis {
  const counted = `import os, study
def counted(name):
    with open(os.environ["CALLS"], "a") as file:
        file.write(name + "\\n")
    return study.analyse(name)
from acme_js import ParallelMap
ParallelMap(counted, ${JSON.stringify(subjects)}, output_dir="out", n_workers=2).compute(local=True)
`;
  const study = readFileSync(new URL(`./fixtures/analyses/${module}.py`, import.meta.url), "utf8");
  const forAll = (statement: string) =>
    `python -c 'import study\nfor at, s in enumerate(${JSON.stringify(subjects)}): ${statement}'`;
  return {
    files: { "study.py": study, "run.py": counted },
    prepare: forAll("study.prepare(s, at)"),
    loop: forAll("print(study.analyse(s))"),
    map: "python run.py",
  };
}

const mne = ofPython("filter_eeg");

const analyses: Record<string, Analysis> = {
  "scikit-learn": ofPython("fit_forests"),
  MNE: mne,
  nilearn: ofPython("smooth_images"),
  Polars: ofPython("scan_tables"),
  DuckDB: ofPython("query_tables"),
  "xarray and statsmodels": ofPython("fit_seasons"),
  "astropy and Numba": ofPython("sum_pixels"),
  "MNE as a program": ofScript(
    `python -c 'import study, sys; print(study.analyse(sys.argv[1]))' "$1"`,
    mne.prepare,
    { "study.py": mne.files["study.py"] as string },
  ),
  R: ofScript(
    'Rscript fit.R "$1"',
    `Rscript -e 'for (i in 1:3) write.csv(mtcars[-i, ], sprintf("data/s%d.csv", i))'`,
    {
      "fit.R": `name <- commandArgs(TRUE)[1]
fit <- lm(mpg ~ wt, read.csv(list.files("data", paste0(name, ".*csv"), full.names = TRUE)))
saveRDS(fit, file.path("derived", paste0(name, ".rds")))
plot(fit, which = 1)
cat(coef(fit)[["wt"]], "\\n")
`,
    },
  ),
  samtools: ofScript(
    [
      'samtools sort -o "derived/$1.bam" "data/$1.sam"',
      'samtools index "derived/$1.bam"',
      'samtools depth "derived/$1.bam" | wc -l',
    ].join("\n"),
    each(
      'head -n "$((5 + 3 * $(echo $s | tr -d s)))" /usr/share/doc/samtools/examples/toy.sam >"data/$s.sam"',
    ),
  ),
};

let binFolder: string;

beforeAll(async () => {
  const install =
    "apt-get -qq update && apt-get -qq install -y --no-install-recommends r-base-core samtools";
  await execa("sh", ["-c", `command -v Rscript && command -v samtools || { ${install}; }`]);
  binFolder = join(installShared("analyses").python, "..");
}, 1_800_000);

/** What differs between two logins, and between a terminal and Jupyter. */
const login = (project: Project, number: number) => ({
  ...{
    SSH_TTY: `/dev/pts/${number}`,
    SSH_CLIENT: `192.0.2.${number} 50000 22`,
    XDG_SESSION_ID: `${number}`,
  },
  ...{
    SSH_AUTH_SOCK: `/tmp/ssh-${number}/agent`,
    DISPLAY: "",
    SHLVL: `${number}`,
    TERM: `vt10${number}`,
  },
  ...{
    OLDPWD: project.path(number === 1 ? "data" : "derived"),
    LANG: number === 1 ? "C.UTF-8" : "C.utf8",
  },
  ...(number === 1 && { JUPYTER_SERVER_ROOT: project.cwd, TMUX: "/tmp/tmux-0/default,1,0" }),
  HF_TOKEN: `hf_QwErTy12uIoP34aSdF56gHjKlZxCvBn${number}`,
});

test.each(Object.entries(analyses))("%s", { timeout: 900_000 }, async (_, analysis) => {
  const project = new Project(analysis.files);
  for (const name of ["data", "derived", "../home"]) mkdirSync(project.path(name));
  async function shell(command: string, number = 1): Promise<string> {
    const env = {
      ...login(project, number),
      HOME: project.path("../home"),
      CALLS: project.path("../calls.txt"),
      PATH: `${binFolder}:${process.env.PATH}`,
      PYTHONPATH: join(pythonProject, "src"),
    };
    return (await execa("bash", ["-ec", command], { cwd: project.cwd, env })).stdout;
  }
  await shell(analysis.prepare);
  await shell(analysis.map);
  expect(project.takeCalls()).toEqual(subjects);

  await shell(analysis.map);
  const notes = ["notes.md", "README.md", "data/README.txt", "data/notes.txt", "derived/notes.md"];
  project.write(Object.fromEntries(notes.map((name) => [name, "The second session was noisy."])));
  await shell(`for folder in data/*/; do [ ! -d "$folder" ] || cp notes.md "$folder"; done`);
  await shell(analysis.map);
  await shell(analysis.map, 2);
  expect(project.takeCalls()).toEqual([]);

  const results = await readResults(project.path("out"));
  const values = await Promise.all(subjects.map(async (_, at) => Number(await results.value(at))));
  expect(values).toEqual((await shell(analysis.loop)).split("\n").map(Number));
});
