// Every exemption catches a real name, and lets a near miss through. The types demand a case for each entry.

import { describe, expect, test } from "vitest";
import * as names from "./file-names.js";
import * as folders from "./folders.js";

import { argumentParsers } from "./readers.js";

import * as variables from "./variables.js";

/** Each case has names that are caught, a bar, and near misses. */
function check<Table extends Record<string, RegExp>>(
  title: string,
  table: Table,
  cases: Record<keyof Table, string>,
): void {
  const patterns = Object.values(table);
  describe(title, () => {
    test.each(Object.keys(table))("%s", (key) => {
      const [caught = [], misses = []] = (cases[key] as string)
        .split(" | ")
        .map((text) => text.split(" "));
      expect(misses).not.toEqual([]);
      expect(caught.filter((name) => !table[key]?.test(name))).toEqual([]);
      expect(misses.filter((name) => patterns.some((one) => one.test(name)))).toEqual([]);
    });
  });
}

check("variables of the job or login", variables.foreignVariables, {
  acme: "ACME_SEED31 ACME_VALUE_2 ACME_JOBQUEUE__SLURM__QUEUE | ACME_RATE ACME_SEEDS",
  launchers: "SLURM_JOB_ID OMPI_COMM_WORLD_RANK _CONDOR_SLOT | SLURMY CONDOR_COUNT",
  pbs: "PBS_JOBID PBS_ARRAY_INDEX PBS_O_WORKDIR | PBS_MOLARITY",
  gridEngine: "SGE_TASK_ID NSLOTS | SGE_ERROR NSLOTS_USED",
  lsf: "LSB_JOBID LSB_JOBINDEX LSF_ENVDIR | LSB_BITS LSF_WIDTH",
  oar: "OAR_JOB_ID OAR_NODEFILE | OAR_DOSE",
  ranks: "PMI_RANK MPI_LOCALRANKID | PMI_THRESHOLD MPI_ESM_MEMBER PALS_LIFETIME",
  shares: "CUDA_VISIBLE_DEVICES ZE_AFFINITY_MASK OMP_NUM_THREADS | CUDA_ARCH SCREW_NUM_THREADS",
  process: "NODE_OPTIONS MALLOC_ARENA_MAX | NODE_COUNT MALLOC_TRACE_FILE",
  searchPaths: "PATH LD_LIBRARY_PATH PYTHONPATH | DATA_PATH LD_SCORES_PATH",
  environments: "CONDA_PREFIX CONDA_PREFIX_2 MAMBA_EXE | MAMBA_LAYERS VIRTUAL_ENVIRONMENT",
  modules: "LMOD_CMD __LMOD_REF_COUNT_PATH _ModuleTable001_ | MODULES_PER_LAYER LMODEL",
  toolFunctions: "BASH_FUNC_module%% BASH_FUNC_ml() | BASH_FUNC_mlp%% BASH_FUNC_condad%%",
  shell: "PWD OLDPWD BASH_ENV _ | DB_PWD HOME_RANGE PS5 BASH_MODEL",
  login: "SSH_TTY XDG_SESSION_ID TERM_PROGRAM | SSH_THRESHOLD TERM_WEIGHT LC_GRADIENT LC_ALL",
  starters: "VSCODE_PID JPY_PARENT_PID npm_config_cache | JPY_PER_USD npm_dose",
});

check("credentials", variables.credentials, {
  passwords: "PGPASSWORD DB_PASSWD SSHPASS | HIGH_PASS PASSWORD_LENGTH",
  keys: "OPENAI_API_KEY AWS_ACCESS_KEY_ID | SORT_KEY RAPI_KEY",
});

test.each([
  ["HF_TOKEN", "hf_QwErTy12uIoP34aSdF56gHjKlZxCvBnM", true],
  ["ZENODO_TOKEN", "9f86d081884c7d659a2feaa0c55ad015", true],
  ["APP_SECRET", "123e4567-e89b-12d3-a456-426614174000", true],
  ["EOS_TOKEN", "<|reserved_special_token_12|>", false],
  ["PAD_TOKEN", "reserved_special_token_number_250", false],
  ["FIRST_TOKEN", "Ab3", false],
  ["COMMIT", "9f86d081884c7d659a2feaa0c55ad015", false],
])("%s=%s is a credential: %s", (name, value, isOne) => {
  expect(variables.isCredential(name, value)).toBe(isOne);
});

check("logs", names.logs, {
  extensions: "a.log a.log.2 fit.Rout job.o123 | catalog a.logit a.order",
  streams: "slurm-7_1.out a/nohup.out | scf.out myslurm-7.out",
  named: "log.txt a/logs/ | counts_log.txt analog.txt",
  inFolder: "logs/a_1.out logs/fit/1.stderr | logs/well.las dialogs/a.out",
});

check("texts of the project", names.projectTexts, {
  readme: "README a/README_raw.txt | readmes.csv spreadme.txt",
  conventional: "LICENSE a/todo.md | license_plate.jpg todo.csv",
  notebooks: "a.ipynb | a.ipynb.csv",
  backups: "a.csv~ | a~b.csv",
});

check("side files", names.sideFiles, {
  notes: "notes.txt a/NOTES | note_3.txt notes.csv footnotes.txt",
  figures: "a.png b.PDF | a.tif a.png.npy",
  documents: "paper.tex a.docx | a.mdp a.rst7",
});

check("the state of tools", names.toolState, {
  hidden: ".git | a.git",
  code: "__pycache__ node_modules | node_modules.csv",
});

check("folders of software", folders.softwareFolders, {
  packages: "/env/site-packages/a/ | /lab/on-site-packages/",
  libraries: "/node_modules/a/ /lib/python3.13t/ | /lib/python/",
  outer: "/apps/modulefiles/ /lib/perl5/ | /lib/perl/",
});

check("software without a version", folders.unversioned, {
  systemPrograms: "/usr/bin/cat /bin/sh | /usr/local/bin/fit /binary/fit",
  pythonPackages: "acme_js pip | acme pipeline",
});

check("folders of tools", folders.ownFolders, {
  bytecode: "/a/__pycache__/ | /a/pycache/",
  acme: "/out/.acme/ /acme-observe-0/ | /acme/ /acme-observe-data/",
  git: "/.git/objects/ | /data.git/",
  models: "/hub/models--t5-small/ | /models/ /models-v2/",
});

check("files of tools", folders.ownFiles, {
  numba: "/a.f-3.py311.nbi /a.f-3.py311.1.nbc | /classifier.nbc",
  jax: `/jit_f-${"a".repeat(64)}-cache | /s01-cache`,
  fonts: "/fontlist-v390.json | /fontlist-values.json",
  nfs: "/.nfs00af | /.nfsrc",
  slurm: "/etc/slurm.conf | /my-slurm.conf",
  joblib: "/load/func_code.py | /my_func_code.py",
});

check("mentions in scripts", folders.scriptMentions, {
  commands: "rm module | rmats modulate",
  packages: "/venv/bin/activate /p/renv/a.R | /p/bin/activations",
  system: "/etc/profile /opt/a/setup.sh | /optics/a.sh",
});

const { siteData, loginFiles, cacheName, lockFile, toolCacheNames, temporaryName } = folders;
const single = { loginFiles, cacheName, lockFile, toolCacheNames, temporaryName };
const singleCases = {
  loginFiles: ".bashrc .zsh_history .Rhistory | .shapes .Rprofile",
  cacheName: "hf_cache .torch HF | samples cachexia torchlight",
  lockFile: "/a.lock /run/pid /a.lock/b | /phase_lock /controller-pid",
  toolCacheNames: "/tmp/torchinductor_ada/a /tmp/tsx-0/a | /data/tsx-returns.csv",
  temporaryName: "tmp localtmp job_7_temp | temperature templates",
};
for (const [key, pattern] of Object.entries(single)) check(key, { [key]: pattern }, singleCases);

test("of /usr/local, only the standard folders are the system's", () => {
  const places = ["share/atlases", "freesurfer/subjects", "bin", "share", "share/fonts", "lib64/a"];
  const data = places.filter((place) => siteData.test(`/usr/local/${place}/`));
  expect(data).toEqual(["share/atlases", "freesurfer/subjects"]);
});

check(
  "parsers",
  { argumentParsers },
  { argumentParsers: "yargs @oclif | supports-color config-chain" },
);
