// The part of observe.c that decides whether the tasks of `srun` can be observed. In a job of one
// node they run here, where the library and the record file are. slurmstepd starts them without our
// wrappers, so their program is examined before srun starts.

// Whether a value of --export passes our variables on as they are.
static int exports_all(const char *value) {
  if (value == NULL || strncasecmp(value, "ALL", 3) != 0) return 0;
  return (value[3] == 0 || value[3] == ',') && !strstr(value, PRELOAD) && !strstr(value, RECORDS);
}

static int is_plain_local_job(char *const *env) {
  static const char *const exports[] = {"SLURM_EXPORT_ENV=", "SRUN_EXPORT_ENV="};
  // The variables that stand for the options in `is_refused_option`.
  static const char *const refused[] = {
      "SLURM_HET_SIZE=",  "SLURM_CONTAINER",  "SRUN_CONTAINER",    "PYXIS_CONTAINER",
      "SLURM_BCAST=",     "SLURM_REMOTE_CWD=", "SLURM_STDINMODE=", "SRUN_INPUT=",
      "SLURM_TASK_PROLOG=", "SLURM_TASK_EPILOG=",
  };
  const char *nodes = value_of(env, "SLURM_JOB_NUM_NODES=");
  if (nodes == NULL || strcmp(nodes, "1") != 0 || !value_of(env, "SLURMD_NODENAME=")) return 0;
  // Without these, srun asks for a new job.
  if (!value_of(env, "SLURM_JOB_ID=") && !value_of(env, "SLURM_JOBID=")) return 0;
  for (size_t at = 0; at < COUNT(exports); at++)
    if (value_of(env, exports[at]) && !exports_all(value_of(env, exports[at]))) return 0;
  for (size_t at = 0; at < COUNT(refused); at++)
    if (value_of(env, refused[at])) return 0;
  return 1;
}

// Long options may be abbreviated. `option` has no dashes, and may end in a value.
static int abbreviates(const char *option, const char *name) {
  return strncmp(option, name, strcspn(option, "=")) == 0;
}

// These run the tasks elsewhere, run other programs, or have SLURM read a file for the tasks.
static int is_refused_option(const char *option, const char *next_word) {
  static const char *const refused[] = {
      "container", "jobid",      "multi-prog", "bcast",       "chdir",       "input",       "pty",
      "het-group", "pack-group", "clusters",   "no-allocate", "task-prolog", "task-epilog", "uid",
  };
  const char *equals = strchr(option, '=');
  if (abbreviates(option, "export")) return !exports_all(equals ? equals + 1 : next_word);
  for (size_t at = 0; at < COUNT(refused); at++)
    if (abbreviates(option, refused[at])) return 1;
  return STARTS_WITH(option, "container");
}

// Plugins add options, so only these are known not to take the next word.
static int may_take_next_word(const char *option) {
  static const char *const flags[] = {
      "exact",      "exclusive", "kill-on-bad-exit", "label",      "overcommit",
      "overlap",    "quiet",     "preserve-env",     "unbuffered", "verbose",
  };
  for (size_t at = 0; at < COUNT(flags); at++)
    if (strcmp(option, flags[at]) == 0) return 0;
  return strchr(option, '=') == NULL;
}

// Examines what srun may find for a word, in the working directory or on the PATH. Returns "" if
// there is no such program.
static const char *task_gap(const char *word, char *const *env) {
  const char *here = !strchr(word, '/') && is_program(word) ? program_gap(word, 0) : "";
  if (here && here[0]) return here;
  const char *gap = command_gap(word, env);
  return gap && gap[0] == 0 ? here : gap;
}

// Examines each word that may be the program. The words after it are the program's own, whose
// children get our usual check.
static const char *step_gap(char *const *words, char *const *env) {
  int has_program = 0, may_be_value = 0;
  for (; *words; words++) {
    const char *word = *words;
    if (strcmp(word, "--") == 0) {
      may_be_value = 0;
    } else if (STARTS_WITH(word, "--")) {
      if (is_refused_option(word + 2, words[1])) return "launcher";
      may_be_value = may_take_next_word(word + 2);
    } else if (word[0] == '-') {
      const char *letter = word + 1 + strspn(word + 1, "EHlOQsuvX");
      if (*letter && strchr("DiMZ", *letter)) return "launcher";
      may_be_value = *letter && letter[1] == 0 && !strchr("IkK", *letter);
    } else {
      const char *gap = task_gap(word, env);
      if (gap && gap[0]) return gap;
      has_program |= gap == NULL;
      if (!may_be_value) break;
      may_be_value = 0;
    }
  }
  return has_program ? NULL : "launcher";
}

static const char *srun_gap(const char *path, char *const *argv, char *const *env) {
  if (count_of(argv) == 0 || !is_plain_local_job(env)) return "launcher";
  // A colon separates the parts of a heterogeneous step.
  for (char *const *word = argv; *word; word++)
    if (strcmp(*word, ":") == 0) return "launcher";
  // With this depth, srun itself gets no record.
  return content_gap(path, 1) ? "launcher" : step_gap(argv + 1, env);
}
