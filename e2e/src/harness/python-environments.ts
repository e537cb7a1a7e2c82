// The newest releases of what we are compared with, in virtual environments below the user's cache
// folder, on the Python that the system brings (others may be built without optimisation).
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** A virtual environment with the newest releases of some packages. */
export interface PythonEnvironment {
  readonly python: string;
  /** Version of the interpreter and of each package that was asked for. */
  readonly versions: Readonly<Record<string, string>>;
}

const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache");
const condaForge = ["--override-channels", "--channel", "conda-forge"];
const systemPython = "/usr/bin/python3";
/** Names of modules are not always those of packages. */
const importEach = `
import contextlib, importlib, sys
for name in sys.argv[1:]:
    with contextlib.suppress(ImportError):
        importlib.import_module(name)
`;
/** How long an environment counts as the newest. */
const freshMs = 12 * 3600 * 1000;
/** Whoever makes an environment for longer than this has died of it. */
const makingMs = 600_000;
const pollMs = 200;

/**
 * Makes or updates an environment.
 *
 * @param requirements - names, with or without a bound such as `numpy<2`; all but the first also say
 *   which versions are printed
 * @param interpreter - another than the system's; each version has environments of its own
 * @throws Error with pip's words
 */
export function install(
  name: string,
  requirements: readonly string[],
  interpreter?: string,
): PythonEnvironment {
  const packages = requirements.map((requirement) => requirement.replace(/[<>=].*/, ""));
  const version = interpreter === undefined ? "" : `-${versionsOf(interpreter, []).python}`;
  const folder = join(cache, "acme-bench", `${name}${version}`);
  const python = join(folder, "bin", "python");
  mkdirSync(join(cache, "acme-bench"), { recursive: true });
  inTurn(`${folder}.lock`, () => {
    if (!existsSync(join(folder, "bin", "pip"))) {
      const base = interpreter ?? (existsSync(systemPython) ? systemPython : "python3");
      run(base, ["-m", "venv", "--clear", folder]);
    }
    const mark = join(folder, "updated");
    if (ageMs(mark) < freshMs && readFileSync(mark, "utf8") === requirements.join()) return;
    const quiet = ["--quiet", "--disable-pip-version-check"];
    run(python, ["-m", "pip", "install", ...quiet, "--no-compile", "--upgrade", ...requirements]);
    // All that lies there would take long to compile; what nobody has compiled, each start of dask.
    run(python, ["-c", importEach, ...packages], { keepsCompiled: true });
    writeFileSync(mark, requirements.join());
  });
  return { python, versions: versionsOf(python, packages) };
}

/** The packages of those environments that tests, soaks and benchmarks share. */
const shared = {
  python: [
    "dask",
    "distributed",
    "numpy",
    "pandas",
    "pyarrow",
    "matplotlib",
    "joblib",
    "xarray",
    "omegaconf",
  ],
  functions: ["numpy", "pandas", "joblib"],
  "loop-sample": ["cloudpickle", "ipykernel", "numpy", "scipy"],
  loop: [
    "astropy",
    "attrs",
    "cloudpickle",
    "control",
    "cvxpy",
    "geopandas",
    "h5netcdf",
    "h5py",
    "ipykernel",
    "jax",
    "joblib",
    "lmfit",
    "matplotlib",
    "mne",
    "mpmath",
    "networkx",
    "numba",
    "numpy",
    "pandas",
    "pint",
    "pyarrow",
    "pydantic",
    "qutip",
    "rdkit",
    "scikit-learn",
    "scipy",
    "statsmodels",
    "torch",
    "transformers",
    "xarray",
  ],
  // On older Pythons it would hold back the pandas of all other cases.
  "loop-anndata": ["anndata", "cloudpickle", "ipykernel"],
  "loop-scripts": [
    ...["astropy", "cloudpickle", "control", "dask", "deap", "duckdb", "gin-config", "hydra-core"],
    ...["mne", "networkx", "optuna", "pint", "polars", "scikit-learn", "seaborn", "statsmodels"],
    ...["pydantic-settings", "sympy", "torch", "xarray"],
  ],
  analyses: [
    ...["astropy", "cloudpickle", "duckdb", "h5netcdf", "h5py", "matplotlib", "mne", "nilearn"],
    ...["numba", "pandas", "polars", "pyyaml", "scikit-learn", "statsmodels", "xarray"],
  ],
  pools: [
    ...["adaptive", "cloudpickle", "cma", "dask", "deap", "dynesty", "emcee", "lmfit", "networkx"],
    ...["nevergrad", "pandas", "pygad", "pymoo", "pytest", "SALib", "scikit-learn", "torch"],
    ...["tqdm", "zeus-mcmc"],
  ],
  containers: ["cloudpickle", "h5py", "numpy"],
  frames: [
    ...["cloudpickle", "h5netcdf", "h5py", "netCDF4", "polars", "scikit-learn"],
    ...["statsmodels", "xarray"],
  ],
  spark: ["pyspark"],
  dask: ["dask", "distributed", "cryptography"],
  "dask-jobqueue": ["dask-jobqueue", "dask", "distributed"],
  "esi-acme": ["esi-acme", "dask", "joblib"],
  "esi-acme-fits": ["esi-acme", "dask", "joblib", "pandas", "scikit-learn"],
  "scikit-learn": ["scikit-learn", "joblib", "cloudpickle"],
  ray: ["ray"],
  hyperqueue: ["hyperqueue"],
  snakemake: ["snakemake"],
  abcpy: ["cloudpickle", "mpi4py", "numpy"],
  mpi4py: ["mpi4py", "numpy"],
} as const;

export type EnvironmentName = keyof typeof shared;

/** @throws Error with pip's words */
export const installShared = (name: EnvironmentName, interpreter?: string): PythonEnvironment =>
  install(name, shared[name], interpreter);

/**
 * An interpreter of one release of Python, such as `"3.9"`: from the PATH, or else from conda-forge.
 *
 * @throws Error if there is neither that nor `micromamba`
 */
export function interpreterOfRelease(release: string): string {
  const folder = join(cache, "acme-bench", `interpreter-${release}`);
  const made = join(folder, "bin", "python");
  // A shim of pyenv exists also where it does not run.
  if (spawnSync(`python${release}`, ["-c", "import ensurepip"]).status === 0)
    return `python${release}`;
  mkdirSync(join(cache, "acme-bench"), { recursive: true });
  inTurn(`${folder}.lock`, () => {
    if (existsSync(made)) return;
    run("micromamba", ["create", "--yes", "--prefix", folder, ...condaForge, `python=${release}`]);
  });
  return made;
}

/**
 * Returns the minor version of the newest Python 3 on conda-forge, such as 15. Prereleases do not count.
 *
 * @throws Error if there is no `micromamba`, or it cannot reach the channel
 */
export function newestMinorVersion(): number {
  const found = JSON.parse(run("micromamba", ["search", "--json", ...condaForge, "python>=3.10"]));
  const builds: readonly { readonly version: string }[] = found.result.pkgs;
  return Math.max(
    ...builds.map(({ version }) => Number(/^3\.(\d+)\.\d+$/.exec(version)?.[1] ?? 0)),
  );
}

/** Files of tests that run side by side make one environment once. The lock names its holder. */
function inTurn(lock: string, work: () => void): void {
  for (;;) {
    try {
      writeFileSync(lock, String(process.pid), { flag: "wx" });
      break;
    } catch (error) {
      if ((error as { code?: string }).code !== "EEXIST") throw error;
    }
    if (isAbandoned(lock)) rmSync(lock, { force: true, recursive: true });
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMs);
  }
  try {
    work();
  } finally {
    rmSync(lock, { force: true });
  }
}

/** An interrupted run leaves its lock behind. */
function isAbandoned(lock: string): boolean {
  const heldMs = ageMs(lock);
  if (heldMs > makingMs) return heldMs < Number.POSITIVE_INFINITY;
  try {
    process.kill(Number(readFileSync(lock, "utf8")), 0);
    return false;
  } catch (error) {
    return (error as { code?: string }).code === "ESRCH";
  }
}

/** Infinity: there is no such file. */
function ageMs(path: string): number {
  const mtimeMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  return mtimeMs === undefined ? Number.POSITIVE_INFINITY : Date.now() - mtimeMs;
}

function versionsOf(python: string, packages: readonly string[]): Record<string, string> {
  const program =
    "import json, platform, sys; from importlib.metadata import version; " +
    "print(json.dumps({'python': platform.python_version(), " +
    "**{name: version(name) for name in sys.argv[1:]}}))";
  return JSON.parse(run(python, ["-c", program, ...packages]));
}

function run(file: string, args: readonly string[], { keepsCompiled = false } = {}): string {
  const env = { ...process.env };
  if (keepsCompiled) delete env.PYTHONDONTWRITEBYTECODE;
  try {
    return execFileSync(file, args, { env, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
  } catch (cause) {
    const { stderr } = cause as { stderr?: string };
    throw new Error(`${file} ${args.join(" ")} failed: ${stderr ?? String(cause)}`, { cause });
  }
}
