// The part of observe.c that takes the library into a container of Apptainer or Singularity.
//
// 1. The runtime's own program starts with the library, whether a worker, a script or srun starts it.
//    Before any of its code runs, we execute it again: without our variables, and with more mounts.
// 2. These bring in the folder with the library and the record file, and `container-entry.sh`, which
//    the runtime runs after the image's own scripts for the environment.
// 3. That script probes whether the library loads, and only then preloads it. The probe stores the
//    table of mounts (`mount-table.h`), with which records are translated (`host-paths.h`).
//
// Step 1 records a gap. It stands unless a program in the container records that it has started.

// Whether the runtime will run our script. Other images lack the folder for it, and making that
// would keep the user's variables out.
static int has_environment_scripts(const char *image) {
  enum { SIF_MAGIC_AT = 32 };
  char magic[sizeof "SIF_MAGIC"] = {0};
  struct stat found;
  if (!stat_at(AT_FDCWD, image, &found) || !is_file_or_folder(&found)) return 0;
  int fd = open_unrecorded(image, O_RDONLY);
  if (fd < 0) return 0;
  read_at(fd, magic, sizeof magic - 1, SIF_MAGIC_AT);
  int has_scripts = strcmp(magic, "SIF_MAGIC") == 0 || stat_at(fd, BASE_SCRIPT + 1, &found);
  syscall(SYS_close, fd);
  return has_scripts;
}

// Images count also if their runtime does not get the library, as in `mpirun apptainer exec a.sif`.
static void record_unobserved_images(const char *path, char *const *argv) {
  if (is_named(name_of(path), "docker") || is_named(name_of(path), "podman"))
    record_engine_images(path, argv + 1);
  int follows_runtime = is_container_runtime(path);
  for (char *const *word = argv + 1; *word; word++) {
    if (follows_runtime && has_environment_scripts(*word)) record_runtime_input('B', *word);
    follows_runtime |= is_container_runtime(*word);
  }
}

// The configuration is in `etc` below the prefix of the installation, or else in /etc.
static const char *find_config(const char *program, char *path) {
  const char *name = STARTS_WITH(name_of(program), "apptainer") ? "apptainer" : "singularity";
  struct stat found;
  for (int length = strlen(program); length-- > 0;) {
    if (program[length] != '/') continue;
    snprintf(path, PATH_MAX, "%.*s/etc/%s/%s.conf", length, program, name, name);
    if (stat_at(AT_FDCWD, path, &found)) return path;
  }
  return NULL;
}

static char *trimmed(char *text) {
  text += strspn(text, " \t");
  for (size_t end = strlen(text); end > 0 && strchr(" \t\r", text[end - 1]);) text[--end] = 0;
  return text;
}

// Reads the site's configuration. Where it does not allow our mounts, they cause warnings or errors.
static void take_config(Launch *launch, const char *program) {
  char found[PATH_MAX], *text = reserve(MOUNTS_BYTES);
  const char *path = launch->config ?: find_config(program, found);
  if (path) record_runtime_input('R', path);
  if (!path || !text || read_text(path, text, MOUNTS_BYTES) < 0) text = NULL, launch->is_refused = 1;
  int has_overlay = 0, has_underlay = 1;
  for (char *value; (value = strsep(&text, "\n"));) {
    const char *key = trimmed(strsep(&value, "="));
    if (value == NULL) continue;
    value = trimmed(value);
    if (is_word(key, "bind path")) take_binds(launch, value);
    if (is_word(key, "user bind control")) launch->is_refused |= !is_word(value, "yes");
    if (is_word(key, "oci mode")) launch->is_refused |= !is_word(value, "no");
    if (is_word(key, "enable overlay")) has_overlay = is_word(value, "yes");
    if (is_word(key, "enable underlay")) has_underlay = !is_word(value, "no");
  }
  launch->is_refused |= !has_overlay && !has_underlay;
}

static int store_host_mounts(const char *id) {
  char path[CONTAINER_PATH_BYTES], *text = reserve(MOUNTS_BYTES);
  long start = text ? syscall(SYS_getcwd, text, PATH_MAX) : -1;
  long length = start > 0 ? read_text("/proc/self/mountinfo", text + start, MOUNTS_BYTES - start) : -1;
  return length > 0 && write_new_file(container_file(path, id, ".host"), text, start + length);
}

// `--bind` has no way to quote these characters.
static int is_bindable(const char *path) { return path[0] == '/' && !strpbrk(path, ",:\\\"\n"); }

// The folder above the overwrite logs, which unlike theirs lasts as long as the run.
static int find_logs_parent(char *path) {
  char link[sizeof records_path + 8];
  struct stat found;
  long length = syscall(SYS_readlinkat, AT_FDCWD, logs_link(link), path, PATH_MAX - 1);
  path[length > 0 ? length : 0] = 0;
  if (!is_bindable(path)) return 0;
  *strrchr(path, '/') = 0;
  return path[0] && stat_at(AT_FDCWD, path, &found);
}

// Writes the files of a container. Returns the option that mounts them, or NULL.
static char *prepare_container(const char *id, const Launch *launch) {
  char script_path[CONTAINER_PATH_BYTES], logs[PATH_MAX], *point, *script, *option;
  int length = name_of(records_path) - records_path - 1;
  if (!is_bindable(records_path) || strncmp(records_path, library_path, length + 1) != 0) return NULL;
  const char *folder = launch->folder ?: ".";
  if (strchr(folder, '\'')) return NULL;
  syscall(SYS_mkdirat, AT_FDCWD, container_file(script_path, "", ""), 0700);
  container_file(script_path, id, ".sh");
  if (asprintf(&point, "%s%s", CONTAINER_FOLDER, id) < 0 ||
      asprintf(&script, "%s\n__acme_enter '%s/%s' '%s/%s' %s \"${1:-}\" '%s'\n", CONTAINER_ENTRY,
               point, name_of(library_path), point, name_of(records_path), *launch->action,
               folder) < 0 ||
      asprintf(&option, "--bind=%.*s:%s,%s:/.singularity.d/env/zz-acme.sh", length, records_path,
               point, script_path) < 0 ||
      (find_logs_parent(logs) &&
       asprintf(&option, "%s,%s:/.singularity.d/acme.logs", option, logs) < 0))
    return NULL;
  return store_host_mounts(id) && write_new_file(script_path, script, strlen(script)) ? option : NULL;
}

// Records a start of the runtime. Returns an option to put after `launch->action`, or NULL.
static char *observe_launch(Launch *launch, const char *program) {
  // `apptainer --version` reads nothing.
  if (*launch->action == NULL || is_word(*launch->action, "version")) return NULL;
  if (launch->image) take_config(launch, program);
  if (!launch->image || launch->is_refused || !has_environment_scripts(launch->image)) {
    record_gap("runtime", program_invocation_short_name);
    return NULL;
  }
  char id[40];
  struct timespec now;
  syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
  snprintf(id, sizeof id, "%lx-%lx", syscall(SYS_getpid), now.tv_sec * 1000000000 + now.tv_nsec);
  record_words("G container", launch->image, id);
  return prepare_container(id, launch);
}

// A script of that name is observed like any other, until it executes the real program.
static int is_this_runtime(const char *path) {
  return path && is_container_runtime(path) && is_same_file(path, "/proc/self/exe");
}

// glibc passes these arguments to constructors.
__attribute__((constructor)) static void restart_runtime(int count, char **argv) {
  int saved = errno;
  start();
  int is_runtime = is_this_runtime((const char *)getauxval(AT_EXECFN)) ||
                   is_this_runtime(program_invocation_name);
  errno = saved;
  if (!is_runtime || !can_enter_containers() || !our_entry(value_of(environ, PRELOAD))) return;
  char program[PATH_MAX] = {0}, *words[count + 2], **end = words, *option = NULL;
  syscall(SYS_readlinkat, AT_FDCWD, "/proc/self/exe", program, sizeof program - 1);
  Launch launch = {0};
  if (is_recording() && count > 0) {
    launch = read_launch(argv);
    option = observe_launch(&launch, program);
  }
  // Scripts pass their LD_PRELOAD on, with `--env` or in APPTAINERENV_LD_PRELOAD.
  for (char **entry = environ; *entry; entry++)
    if (strstr(*entry, "ENV_LD_PRELOAD=")) remove_entries(*entry);
  for (char **word = argv; *word; word++) {
    if (strstr(*word, PRELOAD)) remove_entries(*word);
    *end++ = *word;
    if (option && word == launch.action) *end++ = option;
  }
  *end = NULL;
  char *copy[count_of(environ) + 1], preload[sizeof PRELOAD + strlen(value_of(environ, PRELOAD))];
  char *const *env = without_ours(environ, copy, preload);
  syscall(SYS_execve, program, words, env);
  // The program's file has been replaced, as by an update.
  syscall(SYS_execve, "/proc/self/exe", words, env);
}

// The runtime has no library when it enters the working folder and searches for the program.
static void record_runtime_lookups(const char *program) {
  record_way_to(value_of(environ, "ACME_CHECK_FOLDER=") ?: ".");
  char *folders = strchr(program, '/') ? NULL : strdup(search_path(environ)), *path;
  for (char *folder; (folder = strsep(&folders, ":"));) {
    if (asprintf(&path, "%s/%s", folder[0] ? folder : ".", program) < 0) return;
    record_way_to(path);
    if (is_program(path)) return;
  }
}

// Answers `container-entry.sh`, and ends the probe.
static __attribute__((noinline)) void answer_probe(const char *program) {
  record_runtime_lookups(program);
  const char *gap = command_gap(program, environ);
  if (gap && gap[0]) record_gap(gap, program);
  if (gap == NULL && is_recording()) syscall(SYS_write, 1, "observable", strlen("observable"));
  syscall(SYS_exit_group, 0);
}
