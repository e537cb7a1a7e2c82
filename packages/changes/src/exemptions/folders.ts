// The places whose files are not a call's data: those of the system, of installed software, of caches, and temporary
// ones. `records/user-files.ts` applies them. Patterns match absolute paths, and folders end in a slash.
import { oneOf } from "@acme/runtime/text";

const words = (...texts: readonly string[]): string[] => texts.join(" ").split(" ");

/** These differ between nodes, and are updated behind the user's back. `/usr/local` has a rule of its own. */
export const systemFolders = words(
  "/proc /sys /dev /etc /usr /bin /sbin /lib /lib32 /lib64 /snap /nix/store",
  "/run/user /run/systemd /run/munge /run/slurm /var/run /var/cache /var/spool",
  "/var/lib/dbus /var/lib/dpkg /var/lib/sss /var/lib/texmf",
  "/System /Library /private/etc /opt/homebrew",
);

/** The folders of `/usr/local` that are not the system's. Sites put atlases and reference genomes there. */
export const siteData = new RegExp(
  "^/usr/local/(?!(?:s?bin|lib\\w*|include|etc|man|src|var|opt|go|cuda[^/]*|Cellar|Homebrew|Frameworks)/)" +
    "(?!share/(?:man|doc|info|fonts|locale|zoneinfo|terminfo|perl5?|texmf|ca-certificates|jupyter|lua)/)" +
    "(?!share/$)[^/]+/",
);

/** Below the home folder, package managers and the tools of a login keep their software and state here. */
export const toolFolders = words(
  ".local/lib .local/state .local/share/octave .local/share/mamba .local/share/uv .local/share/mise",
  ".julia/packages .julia/compiled .julia/artifacts .julia/registries .julia/logs .julia/juliaup",
  ".julia/scratchspaces .conda .mamba .npm .gem .cargo .rustup .m2 .java .matlab .MathWorks",
  ".pyenv .rbenv .asdf .nvm .sdkman .lmod.d .module .spack .ssh .parallel .ipython",
  ".config/git .config/lmod .config/acme .config/fontconfig .fontconfig .fonts .local/share/fonts",
);

/** Libraries keep their own downloads and compiled code in these. Their files of settings do count. */
export const libraryFolders = words(
  ".mne .keras .matplotlib .config/matplotlib .config/octave .duckdb .ncbi .astropy/cache",
  ".cupy .nv .pytensor .triton",
);

/** A library's file of settings, as a path below the home folder. This only adds dependencies. */
export const settingsFile = new RegExp(
  "^\\.(?!cache/)(?:config/)?[^/]+/(?:config/|stylelib/)?" +
    "[^/]*(?:rc|config|\\.(?:json|ya?ml|toml|ini|cfg|conf|mkfg|mplstyle))$",
);

/** Files in the home folder that set up a login or a tool. */
export const loginFiles = oneOf(
  "\\.(?:ba|z|k|t?c)sh(?:rc|env|_(?:profile|login|logout|aliases|functions|completion))",
  "\\.(?:z?profile|z?login|\\w+_history|[RZz]?history|lesshst|histfile)",
  "\\.(?:(?:conda|mamba|input|module|wget|curl|net)rc|gitconfig|Xauthority)",
);

/** Variables with lists of folders that belong to environment modules or to a version manager. */
export const softwareVariables = words(
  "MODULEPATH MODULESHOME LMOD_PKG LMOD_ROOT PYENV_ROOT RBENV_ROOT ASDF_DATA_DIR NVM_DIR SDKMAN_DIR",
);

/** Installed software counts by its version. */
export const softwareFolders = {
  /** Wherever it is, since the project may be inside an environment. */
  packages: /\/(?:site|dist)-packages\//,
  /** Matched below the project, which may itself be in such a folder. */
  libraries: /\/(?:node_modules|lib(?:64)?\/python\d\.\d+t?)\//,
  /** Matched outside the project. Within it, they may hold the user's own code. */
  outer: /\/(?:modulefiles|lib(?:64)?\/(?:perl5|ruby\/gems))\//,
};

/** Software whose version does not count either. */
export const unversioned = {
  /** One `cat` is as good as another, and the distribution updates it on each node at another time. */
  systemPrograms: /^\/(?:usr\/(?!local\/)|s?bin\/|lib(?:32|64)?\/|etc\/|snap\/|System\/)/,
  /** acme itself, and what every Python loads through the `.pth` files of installers. */
  pythonPackages: oneOf(
    "_?acme_(?:js|dask|abcpy)\\w* _distutils_hack _virtualenv __editable__.* __pycache__ sitecustomize pip",
  ),
};

/** Variables that move a library's own cache. */
export const cacheVariables = words(
  "NUMBA_CACHE_DIR PYTHONPYCACHEPREFIX TORCH_HOME TORCHINDUCTOR_CACHE_DIR TRITON_CACHE_DIR CUPY_CACHE_DIR",
  "HF_HOME HF_HUB_CACHE HF_DATASETS_CACHE HUGGINGFACE_HUB_CACHE TRANSFORMERS_CACHE",
);

/**
 * People point those variables at their scratch folder, which also holds their data. So such a folder is a cache
 * as a whole only if a word of its name says so. Otherwise only the subfolders that libraries create there are.
 */
export const cacheName =
  /(?:^|[^a-z])(?:(?:py)?caches?|hugging_?face|hf|torch(?:inductor)?|numba|triton|cupy)(?:$|[^a-z])/i;

/** What libraries and tools call their own folder in a cache. They fill it again with the same downloads or code. */
export const ownCacheNames = words(
  "acme pip uv R matplotlib fontconfig huggingface hub xet torch torch_extensions numba jax lmod conda rattler",
  "mesa_shader_cache mesa_shader_cache_db go-build node deno typescript ccache pint astropy arviz keras",
);

/**
 * Any other file in such a folder may hold a value that stands in for data. The group is the name of the folder's
 * entry, which is a library's own if it is one of those names.
 */
export const valueCache = /\/(?:\.cache|Library\/Caches)\/([^/]*)/;

/** The folder of one entry of `joblib.Memory`, if the folder above it has the function's text. */
export const joblibEntry = { folder: /\/[0-9a-f]{32}\/$/, witness: "../func_code.py" };

/** Folders that tools manage for themselves, wherever they are. They are matched below the project. */
export const ownFolders = {
  /** Compiled from sources, which count. */
  bytecode: /\/__pycache__\//,
  /** acme's records and objects, and those of its observer. */
  acme: /\/(?:\.acme(?:-objects-[^/]+)?|acme-observe-\d+)\//,
  /** Scripts ask git for a version to print. The files that it has checked out count. */
  git: /\/\.git\//,
  /** Hugging Face names its downloads by their hash. */
  models: /\/(?:models|datasets)--[^/]+\//,
};

/** Files that tools manage for themselves, in folders that the user chooses. */
export const ownFiles = {
  /** Numba's compiled functions. */
  numba: /\.py\d+(?:\.\d+\.nbc|\.nbi)(?:\.tmp\.\w+)?$/,
  /** JAX's compiled functions. */
  jax: /-[0-9a-f]{64}-(?:cache|atime)$/,
  /** Matplotlib's index of fonts. */
  fonts: /\/fontlist-v[\d.]+\.json(?:\.matplotlib-lock)?$/,
  /** NFS keeps a deleted file under such a name while it is open. */
  nfs: /\/\.nfs[0-9a-f]+$/,
  /** Every command of SLURM reads it. */
  slurm: /\/slurm\.conf$/,
  /** joblib.Memory's copy of a function's text, which it writes again when it clears the cache. */
  joblib: /\/func_code\.py(?:\.thread-\d+-pid-\d+)?$/,
};

/** SQLite's files beside a database. They are exempt only if that database exists. */
export const databaseCompanion = /-(?:shm|journal)$/;

/** Calls share a lock on purpose, and it holds no result. */
export const lockFile = /(?:\.|\/)(?:lock|lck|pid)(?:file)?$|\.lock\//i;

/** The caches of compiled code that tools keep in the temporary folder. */
export const toolCacheNames =
  /\/(?:torchinductor_|tsx-\w+\/|node-compile-cache\/|acme-compile-cache-)/;

/** What calls write here is gone with the job. Files that were there before the run count. */
export const temporaryFolders = words("/tmp /var/tmp /private/tmp /dev/shm");
export const temporaryVariables = words("TMPDIR TEMP TMP JOBLIB_TEMP_FOLDER");

/** Whether a folder that such a variable names holds nothing else, as `/scratch/ada` may. */
export const temporaryName = /(?:^|[^a-z])(?:local)?te?mp(?:dir|s|orary)?(?:$|[^a-z])/i;

/** The name prefixes of the temporary folders that tools create for themselves. `mktemp` uses `tmp`. */
export const toolTemporaryNames = words(
  "pymp- joblib_memmapping_ torchinductor_ Rtmp hsperfdata_ tsx- node-compile-cache",
  "acme-script- acme-observe- acme-compile-cache- ompi. sem.",
);

/** Exemptions in the text of a script, which is searched for files before it runs. Its calls are also observed. */
export const scriptMentions = {
  /** The arguments of these commands are not inputs. */
  commands: oneOf("rm mkdir rmdir touch chmod module ml expr let tr tee mktemp df du conda"),
  /** Sourcing these switches software, which counts by its version. */
  packages: /\/(?:node_modules|(?:site|dist)-packages|renv|profile\.d)\/|\/bin\/(?:de)?activate$/,
  /** So do the scripts of the system and of installations. */
  system: /^\/(?:etc|usr|opt|s?bin|lib(?:64)?|dev|proc|sys)\//,
};
