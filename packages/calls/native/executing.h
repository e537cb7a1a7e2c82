// The part of observe.c that wraps the functions which execute programs.

// No gap to record, but the program does not get our variables. Told from "" by its address.
static const char UNOBSERVED[2];

static const char *exec_gap(const char *file, int searches, char *const *argv, char *const *env) {
  if (is_stopped) return UNOBSERVED;
  const char *folders = searches ? search_path(environ) : NULL;
  char found[room_for_program(file, folders)];
  const char *path = find_program(file, folders, found);
  if (path == NULL) return "";
  if (is_module_command(path, argv, env)) {
    record_module_folders(argv, env);
    return UNOBSERVED;
  }
  int starts_step = strcmp(name_of(path), "srun") == 0;
  const char *gap = starts_step ? srun_gap(path, argv, env) : program_gap(path, 0);
  gap = gap ?: environment_gap(env, file);
  if (gap && is_recording() && count_of(argv) > 0) record_unobserved_images(path, argv);
  return gap;
}

// Declares `gap`, and `passed`: the program's environment. Copies are on the stack, for vfork.
#define PREPARE_EXEC(file, searches, env)                                        \
  int saved = errno;                                                             \
  start();                                                                       \
  const char *gap = exec_gap(file, searches, argv, env);                         \
  char *copy[gap ? count_of(env) + 1 : 1];                                       \
  char preload[gap ? sizeof PRELOAD + strlen(value_of(env, PRELOAD) ?: "") : 1]; \
  char *const *passed = gap ? without_ours(env, copy, preload) : env;            \
  if (gap && gap[0]) record_gap(gap, file);                                      \
  errno = saved

WRAP(int, execve, (const char *file, char *const argv[], char *const env[])) {
  PREPARE_EXEC(file, 0, env);
  return NEXT(execve)(file, argv, passed);
}
WRAP(int, execvpe, (const char *file, char *const argv[], char *const env[])) {
  PREPARE_EXEC(file, 1, env);
  return NEXT(execvpe)(file, argv, passed);
}
WRAP(int, execv, (const char *file, char *const argv[])) {
  PREPARE_EXEC(file, 0, environ);
  return gap ? NEXT(execve)(file, argv, passed) : NEXT(execv)(file, argv);
}
WRAP(int, execvp, (const char *file, char *const argv[])) {
  PREPARE_EXEC(file, 1, environ);
  return gap ? NEXT(execvpe)(file, argv, passed) : NEXT(execvp)(file, argv);
}

#define WRAP_LISTED(name, call)                                                \
  int name(const char *file, const char *first, ...) {                         \
    va_list rest;                                                              \
    size_t count = 0;                                                          \
    va_start(rest, first);                                                     \
    for (const char *word = first; word; word = va_arg(rest, char *)) count++; \
    va_end(rest);                                                              \
    char *argv[count + 1];                                                     \
    argv[0] = (char *)first;                                                   \
    va_start(rest, first);                                                     \
    for (size_t at = 1; at <= count; at++) argv[at] = va_arg(rest, char *);    \
    int result = call;                                                         \
    va_end(rest);                                                              \
    return result;                                                             \
  }
WRAP_LISTED(execl, execv(file, argv))
WRAP_LISTED(execlp, execvp(file, argv))
WRAP_LISTED(execle, execve(file, argv, va_arg(rest, char **)))

WRAP(int, fexecve, (int fd, char *const argv[], char *const env[])) {
  record_gap("unreadable", count_of(argv) > 0 ? argv[0] : "");
  PREPARE_EXEC("", 0, env);
  return NEXT(fexecve)(fd, argv, passed);
}
WRAP(int, execveat,
     (int folder, const char *file, char *const argv[], char *const env[], int flags)) {
  record_gap("unreadable", count_of(argv) > 0 ? argv[0] : "");
  PREPARE_EXEC("", 0, env);
  return NEXT_OR(execveat, (folder, file, argv, passed, flags), SYS_execveat, folder, file, argv,
                 passed, flags);
}

// Its actions may change the folder, and so start a program that we did not find.
#define WRAP_SPAWN(name, searches)                                                                \
  WRAP(int, name, (pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,       \
                   const posix_spawnattr_t *attributes, char *const argv[], char *const env[])) { \
    PREPARE_EXEC(file, searches, env);                                                            \
    record_actions(actions, file, BEFORE_SPAWN);                                                  \
    int error = NEXT(name)(pid, file, actions, attributes, argv, passed);                         \
    record_actions(actions, file, AFTER_SPAWN);                                                   \
    if (error == 0 && gap && gap != UNOBSERVED && gap[0] == 0) record_gap("unreadable", file);    \
    return error;                                                                                 \
  }
WRAP_SPAWN(posix_spawn, 0)
WRAP_SPAWN(posix_spawnp, 1)

// system and popen start a shell with this process's environment, without calling the wrappers.
static void before_shell(void) {
  int saved = errno;
  start();
  const char *gap = is_stopped ? "" : environment_gap(environ, "sh");
  if (gap) record_gap(gap, "sh");
  // Unlike setenv, this is safe among threads. The loader skips empty entries.
  for (char *ours; gap && (ours = our_entry(value_of(environ, PRELOAD)));)
    memset(ours, ':', strlen(library_path));
  errno = saved;
}
WRAP(int, system, (const char *command)) {
  before_shell();
  return NEXT(system)(command);
}
WRAP(FILE *, popen, (const char *command, const char *mode)) {
  before_shell();
  return NEXT(popen)(command, mode);
}
