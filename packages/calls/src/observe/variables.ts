// Decides which environment variables can be dependencies, and what is stored of their values.
import { hash } from "node:crypto";

export type Environment = Readonly<Record<string, string | undefined>>;

/** acme, the job or the login sets these, and they say nothing about what is computed. */
const foreignVariables = [
  /^(?:SLURMD?|SBATCH|SRUN|PBS|SGE|LSB|OAR|_CONDOR|OMPI|PMIX?|SSH|XDG|LC|CONDA|MAMBA|LMOD|MODULES|CUDA)_/,
  /^(?:ACME|DBUS|TMUX|TERM|VSCODE|JPY|npm)_|^(?:ROCR|HIP)_VISIBLE_DEVICES$|^(?:JOB_ID|NSLOTS)$/,
  /^(?:BASH_(?!FUNC_)|_+(?:LMOD|LMFILES|MODULES|ModuleTable|CE|CONDA)|VIRTUAL_ENV)|_(?:NUM_THREADS|modshare)$/,
  /^BASH_FUNC_(?:module|ml|_module_raw|switchml|scl|which|_*conda\w*|(?:micro)?mamba|spack|_spack\w*|nvm)\W/,
  /^(?:LD_.*|LIBRARY_|PYTHON|MAN|INFO|MODULE|C|PKG_CONFIG_)?PATH$|^(?:LD_PRELOAD|PYTHONUNBUFFERED)$/,
  /^(?:(?:OLD)?PWD|HOME|USER|LOGNAME|HOSTNAME|TMPDIR|SHELL|SHLVL|INIT_CWD|_)$/,
  /^(?:DISPLAY|XAUTHORITY|WINDOWID|(?:COLOR)?TERM|TERMCAP|TMUX|STY|GPG_TTY|KRB5CCNAME)$/,
  /^(?:PS[1-4]|PROMPT_COMMAND|LS_COLORS|LOADEDMODULES|MODULESHOME)$/,
];

/** Whether a change of this variable can outdate a result. */
export const isUsersVariable = (name: string): boolean =>
  !foreignVariables.some((pattern) => pattern.test(name));

/** A renewed credential changes no result, and even the hash of a password can give it away. */
export const isSecret = (name: string): boolean =>
  /(?:^|_)(?:TOKEN|(?:API|ACCESS|SECRET|PRIVATE)_?KEY(?:_ID)?|SECRET|CREDENTIALS?|PASS|PWD)$/i.test(
    name,
  ) || /PASSW(?:OR)?D|PASSPHRASE/i.test(name);

/** Returns "" for a variable that is not set, "set" for a secret one, and otherwise a hash of its value. */
export function variableState(name: string, env: Environment = process.env): string {
  // Any word of a script may be passed, including `constructor`.
  const value = Object.hasOwn(env, name) ? env[name] : undefined;
  if (value === undefined) return "";
  return isSecret(name) ? "set" : hash("sha256", value).slice(0, 16);
}
