// The environment variables whose change outdates no result: those of the job and the login, and credentials.
import { matcherOf, oneOf } from "@acme/runtime/text";

/** These differ between jobs, nodes or logins, and say nothing about what is computed. Calls keep their worker's. */
export const foreignVariables = {
  /** acme sets these for each call, worker or job, or reads them as its own configuration. */
  acme: oneOf(
    "ACME_(?:SEED(?:31)?|TASK_ID|ATTEMPT|WORLD_SIZE|OUTPUT_DIR|CONTAINER|CALLS|DONE|FAILED|LAST_CALL|VALUE_\\d+)",
    "ACME_(?:HOME|NODE|CLUSTER|(?:ROOT_)?CONFIG|VALIDATE|EDIT_WAIT_SECONDS|\\w+__\\w+)",
    "ACME_(?:BEGUN_CALLS|CHECK_(?:FOLDER|PROGRAM)|FILE_RECORDS|GUARD|INHERITED|MALLOC_DEFAULT|SCHEDULER_LIFE)",
    "ACME_(?:RUN_(?:FOLDER|READS|STATE)|SCRIPT_(?:JOB|THREADS)|WORKER_(?:GPUS|JOB)|MPI_(?:LAUNCHER|TEAM))",
    "ACME_SPARK_(?:APPLICATION|CONTROL|ENTRY|FOLDER|JOB|NODE)",
  ),
  /** These products have hundreds of variables for a job or rank, under words that mean nothing else. */
  launchers: /^(?:SLURMD?|SBATCH|SALLOC|SRUN|_CONDOR|OMPI|PMIX|I_MPI|MV2)_/,
  /** PBS and Torque describe the job. */
  pbs: oneOf(
    "PBS_(?:JOB(?:ID|NAME|DIR|COOKIE)|ARRAY(?:ID|_ID|_INDEX)|(?:NODE|GPU|MIC)FILE|V?NODENUM|TASKNUM|MOMPORT)",
    "PBS_(?:QUEUE|SERVER|ACCOUNT|ENVIRONMENT|VERSION|WALLTIME|NP|NUM_(?:NODES|PPN))",
    "PBS_O_(?:HOME|HOST|LANG|LOGNAME|MAIL|PATH|QUEUE|SERVER|SHELL|SYSTEM|TZ|WORKDIR|INITDIR)",
  ),
  /** Grid Engine describes the job. */
  gridEngine: oneOf(
    "SGE_(?:ROOT|CELL|ARCH|ACCOUNT|CLUSTER_NAME|(?:BINARY|CWD|STD(?:IN|OUT|ERR))_PATH|JOB_SPOOL_DIR|HGR_\\w+)",
    "SGE_(?:TASK_(?:ID|FIRST|LAST|STEPSIZE)|O_(?:HOME|HOST|LOGNAME|MAIL|PATH|SHELL|TZ|WORKDIR)) NSLOTS",
  ),
  /** LSF describes the job. */
  lsf: oneOf(
    "LSB_(?:(?:BATCH_J|J)OB(?:ID|INDEX(?:_END|_STEP)?|NAME|FILENAME|_CWD)|BATCH_JID|QUEUE|(?:MCPU_)?HOSTS)",
    "LSB_(?:DJOB_(?:NUMPROC|HOSTFILE|RANKFILE)|MAX_NUM_PROCESSORS|SUB_(?:HOST|USER)|(?:OUTPUT|ERROR)FILE)",
    "LSF_(?:ENV|SERVER|BIN|LIB)DIR",
  ),
  /** OAR describes the job. */
  oar: oneOf(
    "OAR_(?:JOB_?(?:ID|NAME|WALLTIME(?:_SECONDS)?)|ARRAY_?(?:ID|INDEX)|NODE_?FILE|FILE_NODES|USER|CPUSET)",
    "OAR_(?:O_WORKDIR|WORKDIR|WORKING_DIRECTORY|STD(?:OUT|ERR)|PROJECT_NAME|RESOURCE_(?:PROPERTIES_)?FILE)",
  ),
  /** The launchers of MPICH and of Cray describe the rank. */
  ranks: oneOf(
    "PMI_(?:RANK|SIZE|FD|PORT|ID|JOBID|LOCAL_(?:RANK|SIZE)|CONTROL_PORT|SHARED_SECRET|UNIVERSE_SIZE)",
    "MPI_LOCAL(?:RANKID|NRANKS) PALS_(?:APID|APINFO|RANKID|NODEID|LOCAL_(?:RANKID|SIZE)|SPOOL_DIR|DEPTH)",
  ),
  /** A call gets its own share of the node's GPUs and cores. */
  shares: oneOf(
    "(?:CUDA|ROCR|HIP)_VISIBLE_DEVICES CUDA_DEVICE_ORDER CUDA_MPS_(?:PIPE|LOG)_DIRECTORY",
    "GPU_DEVICE_ORDINAL ZE_AFFINITY_MASK",
    "(?:OMP|MKL|OPENBLAS|GOTO|BLIS|NUMEXPR|NUMBA|RAYON|JULIA)_NUM_THREADS",
  ),
  /** Node and acme tune each process with these. */
  process: oneOf(
    "NODE_(?:OPTIONS|CHANNEL_(?:FD|SERIALIZATION_MODE)|UNIQUE_ID) LD_PRELOAD PYTHONUNBUFFERED",
    "MALLOC_(?:ARENA_MAX|(?:TRIM|MMAP)_THRESHOLD_|TOP_PAD_)",
  ),
  /** Search paths count by the software that they lead to. */
  searchPaths: oneOf("(?:LD_(?:LIBRARY|RUN)_|LIBRARY_|PYTHON|MAN|INFO|MODULE|C|PKG_CONFIG_)?PATH"),
  /** So do environments. These only say which one is active. */
  environments: oneOf(
    "VIRTUAL_ENV(?:_PROMPT)? CONDA_(?:PREFIX(?:_\\d+)?|DEFAULT_ENV|SHLVL|(?:PYTHON_)?EXE|PROMPT_MODIFIER)",
    "MAMBA_(?:EXE|ROOT_PREFIX) _CE_(?:M|CONDA) _CONDA_(?:EXE|ROOT) CUDA_(?:HOME|PATH|ROOT)",
  ),
  /** Environment modules keep their own records in these. */
  modules: oneOf(
    "_*LMOD_\\w+ __MODULES_\\w+ _ModuleTable\\w+ _LMFILES_ \\w+_modshare LOADEDMODULES MODULESHOME MODULES_CMD",
  ),
  /** The shell functions with which those tools switch software. */
  toolFunctions:
    /^BASH_FUNC_(?:module|ml|_module_raw|switchml|scl|which|conda|__conda_\w+|(?:micro)?mamba|spack|_spack_\w+|nvm)\W/,
  /** The shell says who and where it is. */
  shell: oneOf(
    "(?:OLD)?PWD HOME USER LOGNAME HOSTNAME TMPDIR SHELL SHLVL _ PS[1-4] PROMPT_COMMAND LS_COLORS",
    "BASH_(?:ENV|SOURCE|VERSION|VERSINFO|REMATCH|COMMAND|LINENO|SUBSHELL|XTRACEFD)",
  ),
  /** Each login has another connection, session and terminal. */
  login: oneOf(
    "SSH_(?:CLIENT|CONNECTION|TTY|AUTH_SOCK|AGENT_PID|ASKPASS) DBUS_SESSION_BUS_ADDRESS KRB5CCNAME GPG_TTY",
    "XDG_(?:SESSION_(?:ID|TYPE|CLASS|DESKTOP)|RUNTIME_DIR|SEAT|VTNR|CURRENT_DESKTOP|CACHE_HOME|(?:DATA|CONFIG)_DIRS)",
    "DISPLAY XAUTHORITY WINDOWID (?:COLOR)?TERM TERMCAP TERM_(?:PROGRAM(?:_VERSION)?|SESSION_ID) TMUX(?:_PANE)? STY",
    "LC_TERMINAL(?:_VERSION)?",
  ),
  /** Editors, Jupyter and npm describe how they have started the program. */
  starters: oneOf(
    "VSCODE_\\w+ JPY_(?:PARENT_PID|SESSION_NAME|INTERRUPT_EVENT) INIT_CWD",
    "npm_(?:(?:config|package|lifecycle)_\\w+|command|(?:node_)?execpath)",
  ),
};

/** Grid Engine sets this one, but elsewhere it is as likely to be a parameter. */
export const gridEngineJob = "JOB_ID";

/**
 * Logins, terminals and npm set these, but they are also likely names for a parameter. In a script they count if it
 * visibly reads them, and not for merely being a word in it.
 */
export const possibleLoginVariables = oneOf(
  "ENV LANG HOST COLUMNS LINES WINDOW COLOR NODE EDITOR PAGER MAIL",
);

/** A renewed credential changes no result, and a hash of one would let others test guesses. */
export const credentials = {
  /** Also without a separator, as in `PGPASSWORD`. */
  passwords: /(?:PASSW(?:OR)?D|PASSPHRASE)$|^(?:SSHPASS|MYSQL_PWD)$/i,
  /** `KEY` alone also names what is sorted by. */
  keys: /(?:^|_)(?:(?:API|ACCESS|SECRET|PRIVATE)_?KEY(?:_ID)?|CLIENT_SECRET|CREDENTIALS)$/i,
};

/** A language model has tokens too, so these names are certain only with a long random value. */
const tokenName = /(?:^|_)(?:TOKEN|SECRET)$/i;

/** Text has spaces, brackets or words of one case, where a generated value mixes digits or cases. */
function isRandom(value: string): boolean {
  if (value.length < 20 || !/^[\w.~+/=:|-]+$/.test(value)) return false;
  return (
    (value.match(/[a-z]\d|\d[a-z]/gi) ?? []).length + (value.match(/[a-z][A-Z]/g) ?? []).length > 2
  );
}

export const isForeignVariable = matcherOf(foreignVariables);

const isCredentialName = matcherOf(credentials);

export const isCredential = (name: string, value: string): boolean =>
  isCredentialName(name) || (tokenName.test(name) && isRandom(value));

const possibleName =
  /(?:^|_)(?:TOKEN|SECRET|CREDENTIAL|PASS|PWD?|PIN|AUTH|LOGIN)$|PASSW(?:OR)?D|PASSPHRASE/i;

/** The address of a database may include its password. */
const valueWithPassword = /:\/\/[^/@]*:[^/@]+@|\b(?:password|pwd)=/i;

/** Whether a variable may be a credential, as `DB_PASS` is and `HIGH_PASS` is not. Such a one counts, in private. */
export const mayBeCredential = (name: string, value = ""): boolean =>
  isCredentialName(name) || possibleName.test(name) || valueWithPassword.test(value);
