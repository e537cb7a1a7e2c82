// Files that belong to the system, to installed software or to a cache must not count as a call's inputs. This file
// only lists the folders, names and variables that identify them; `user-files.ts` applies the lists.

export const systemFolders = [
  ...[
    "/proc",
    "/sys",
    "/dev",
    "/etc",
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib32",
    "/lib64",
    "/snap",
  ],
  ...[
    "/run/user",
    "/run/systemd",
    "/run/munge",
    "/run/slurm",
    "/var/run",
    "/var/cache",
    "/var/spool",
  ],
  ...["/var/lib/dbus", "/var/lib/dpkg", "/var/lib/sss", "/var/lib/texmf", "/nix/store"],
  ...["/System", "/Library", "/private/etc", "/opt/homebrew"],
];

/** Where programs keep their packages and state, below the home folder. */
export const toolFolders = [
  ...[".local/lib", ".local/state", ".local/share/octave", ".local/share/mamba"],
  ...["packages", "compiled", "artifacts", "registries", "logs", "juliaup", "scratchspaces"].map(
    (name) => `.julia/${name}`,
  ),
  ...[
    ".conda",
    ".mamba",
    ".npm",
    ".gem",
    ".cargo",
    ".rustup",
    ".m2",
    ".java",
    ".matlab",
    ".MathWorks",
  ],
  ...[".pyenv", ".rbenv", ".asdf", ".nvm", ".sdkman", ".local/share/uv", ".local/share/mise"],
  ...[".lmod.d", ".module", ".spack", ".ssh", ".parallel", ".duckdb", ".fontconfig", ".ncbi"],
  ...[".config/git", ".config/fontconfig", ".config/lmod", ".config/octave", ".config/acme"],
  ...[
    ".config/matplotlib",
    ".matplotlib",
    ".fonts",
    ".local/share/fonts",
    ".keras",
    ".astropy/cache",
  ],
  ...[".cupy", ".nv", ".pytensor", ".triton", ".mne", ".ipython", ".cache", "Library/Caches"],
];

/** Variables with lists of folders that belong to environment modules or to a version manager. */
export const softwareVariables = [
  ...["MODULEPATH", "MODULESHOME", "LMOD_PKG", "LMOD_ROOT"],
  ...["PYENV_ROOT", "RBENV_ROOT", "ASDF_DATA_DIR", "NVM_DIR", "SDKMAN_DIR"],
];

export const cacheVariables = [
  ...["XDG_CACHE_HOME", "MPLCONFIGDIR", "NUMBA_CACHE_DIR", "PYTHONPYCACHEPREFIX", "KERAS_HOME"],
  ...[
    "HF_HOME",
    "HF_HUB_CACHE",
    "HF_DATASETS_CACHE",
    "HUGGINGFACE_HUB_CACHE",
    "TRANSFORMERS_CACHE",
  ],
  ...["TORCH_HOME", "TORCHINDUCTOR_CACHE_DIR", "TRITON_CACHE_DIR", "CUPY_CACHE_DIR"],
];

/**
 * People point those variables at their scratch folder, which also holds their data. So such a folder is a cache
 * as a whole only if its name says so. Otherwise only the subfolders that tools create there are.
 */
export const cacheName = /cache|hugging|^\.?hf|torch|keras|numba|mpl|matplotlib|triton|cupy/i;
export const cacheSubfolders = [
  ...["acme", "pip", "uv", "R", "matplotlib", "fontconfig", "huggingface", "hub", "xet", "torch"],
  ...["torch_extensions", "numba", "jax", "lmod", "mesa_shader_cache", "go-build"],
];

/** Matches cache folders, including Hugging Face's model folders in any location. */
export const cacheFolder =
  /\/(?:__pycache__|\.cache|\.acme(?:-objects-[^/]+)?|\.git|(?:models|datasets)--[^/]+)\//;

/** The files of joblib.Memory, Numba and matplotlib, whose folders the user chooses, and those beside a database. */
export const cacheFiles = [
  /\/func_code\.py$|\/[0-9a-f]{32}\/(?:output\.pkl|metadata\.json)/,
  /\.nb[ic]$|\/fontlist-v\d+\.json|-(?:shm|journal)$|\/\.nfs[0-9a-f]+$/,
];

export const lockFile = /[./_-](?:lock|lck|pid)(?:file)?$|\.lock\//i;

/** The caches that tools keep in the temporary folder. */
export const toolCacheNames = /\/(?:torchinductor_|tsx-|node-compile-cache|acme-compile-cache-)/;

/** The folder of the observer's own records. It is inside the project if a script lies in `/tmp` itself. */
export const recordsFolder = /\/acme-observe-\d+\//;

export const temporaryFolders = ["/tmp", "/var/tmp", "/private/tmp", "/dev/shm"];
export const temporaryVariables = ["TMPDIR", "TEMP", "TMP", "JOBLIB_TEMP_FOLDER"];

/** The name prefixes of the temporary folders that tools create for themselves. `mktemp` uses `tmp`. */
export const toolTemporaryNames = [
  ...["pymp-", "joblib_", "torchinductor_", "Rtmp", "hsperfdata_", "tsx-", "node-compile-cache"],
  ...["acme-script-", "acme-observe-", "acme-compile-cache-", "ompi.", "sem."],
];

/** Files in the home folder that set up a login or a tool. */
export const loginFiles = [
  /^\.(?:(?:ba|z|k|t?c)sh\w*|z?profile|z?login|\w*_?hist(?:ory)?)$/,
  /^\.(?:(?:conda|mamba|input|module|wget|curl|net)rc|gitconfig|Xauthority)$/,
];

export const packageFolder = /\/(?:site|dist)-packages\//;
export const libraryFolder = /\/(?:node_modules|lib(?:64)?\/python\d\.\d+t?)\//;
/** Within the project, folders of these names may hold the user's own code. */
export const outerLibraryFolder = /\/(?:modulefiles|lib(?:64)?\/(?:perl5|ruby\/gems))\//;
