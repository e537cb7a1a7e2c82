// The part of observe.c that examines a program before it is executed. A "gap" is the reason why
// the program cannot be observed, or NULL if it can. After a gap, the program gets its environment
// without our variables, because a loader that cannot load the library prints an error.

// A * at the end of a pattern stands for any text without a dot, so not for `_counts.py`.
static int is_named(const char *name, const char *pattern) {
  size_t length = strcspn(pattern, "*");
  if (strncmp(name, pattern, length) != 0) return 0;
  const char *rest = name + length;
  if (pattern[length] == '*') return strchr(rest, '.') == NULL;
  // Sites and distributions give a program such an ending when they put a script in its place.
  static const char *const endings[] = {"", ".real", "-real", ".bin", ".orig", ".distrib"};
  for (size_t at = 0; at < COUNT(endings); at++)
    if (strcmp(rest, endings[at]) == 0) return 1;
  return 0;
}

static int is_launcher(const char *path) {
  static const char *const launchers[] = {LAUNCHERS};
  const char *name = name_of(path);
  for (size_t at = 0; at < COUNT(launchers); at++)
    if (is_named(name, launchers[at])) return 1;
  return 0;
}

static int is_container_runtime(const char *path) {
  return is_named(name_of(path), "apptainer") || is_named(name_of(path), "singularity");
}

// Whether `container-start.h` can take over, once such a program has loaded the library.
static int can_enter_containers(void) {
#ifdef __GLIBC__
  return mount_table == NULL;
#else
  return 0;
#endif
}

extern const ElfW(Ehdr) __ehdr_start __attribute__((visibility("hidden")));

// AddressSanitizer's library aborts unless it is the first that the program loads.
static int names_sanitizer(const char *libraries) {
  return strstr(libraries, "san.so") || strstr(libraries, "libclang_rt.");
}

static int needs_sanitizer(int fd, const ElfW(Ehdr) *head, off_t dynamic) {
  ElfW(Dyn) entry;
  size_t names = 0, first = -1;
  for (; names == 0 || first == -1UL; dynamic += sizeof entry) {
    if (read_at(fd, &entry, sizeof entry, dynamic) != sizeof entry) return 0;
    if (entry.d_tag == DT_NULL) return 0;
    if (entry.d_tag == DT_STRTAB) names = entry.d_un.d_ptr;
    if (entry.d_tag == DT_NEEDED && first == -1UL) first = entry.d_un.d_val;
  }
  for (size_t at = 0; at < head->e_phnum; at++) {
    ElfW(Phdr) segment = {0};
    read_at(fd, &segment, sizeof segment, head->e_phoff + at * sizeof segment);
    if (segment.p_type != PT_LOAD || names - segment.p_vaddr >= segment.p_filesz) continue;
    char name[128] = {0};
    read_at(fd, name, sizeof name - 1, names - segment.p_vaddr + segment.p_offset + first);
    return names_sanitizer(name);
  }
  return 0;
}

static int is_same_file(const char *one, const char *other) {
  struct stat a, b;
  if (strcmp(one, other) == 0) return 1;
  if (!stat_at(AT_FDCWD, one, &a) || !stat_at(AT_FDCWD, other, &b)) return 0;
  return a.st_ino == b.st_ino && a.st_dev == b.st_dev;
}

// Go makes its own system calls, also to execute programs.
static int is_go(int fd, const ElfW(Ehdr) *head) {
  if (head->e_shoff == 0) return 0;
  ElfW(Shdr) table = {0};
  char names[1024] = {0};
  read_at(fd, &table, sizeof table, head->e_shoff + head->e_shstrndx * sizeof table);
  read_at(fd, names, sizeof names, table.sh_offset);
  return memmem(names, sizeof names, ".go.buildinfo", 13) != NULL;
}

static int is_known_as_observed(const char *path) {
  static const char *const names[] = {OBSERVED_PROGRAMS};
  for (size_t at = 0; at < COUNT(names); at++)
    if (strcmp(name_of(path), names[at]) == 0) return 1;
  return 0;
}

static const char *binary_gap(int fd, const ElfW(Ehdr) *head, const char *path) {
  if (memcmp(head->e_ident, __ehdr_start.e_ident, EI_VERSION) != 0) return "architecture";
  if (head->e_machine != __ehdr_start.e_machine) return "architecture";
  int is_runtime = is_container_runtime(path);
  if (is_runtime && !can_enter_containers()) return "launcher";
  if (!is_runtime && is_go(fd, head)) return "go";
  ElfW(Phdr) segments[16];
  char loader[256] = {0};
  off_t dynamic = 0;
  long count = read_at(fd, segments, sizeof segments, head->e_phoff) / (long)sizeof *segments;
  for (long at = 0; at < count && at < head->e_phnum; at++) {
    off_t offset = segments[at].p_offset;
    if (segments[at].p_type == PT_INTERP) read_at(fd, loader, sizeof loader - 1, offset);
    if (segments[at].p_type == PT_DYNAMIC) dynamic = offset;
  }
  if (loader[0] == 0) return "static";
  if (dynamic == 0 || !is_same_file(loader, loader_path)) return "loader";
  if (needs_sanitizer(fd, head, dynamic)) return "sanitizer";
  if (is_runtime || is_known_as_observed(path)) return NULL;
  for (long at = 0; at < count && at < head->e_phnum; at++) {
    int is_code = segments[at].p_type == PT_LOAD && segments[at].p_flags & PF_X;
    if (is_code && opens_files_itself(fd, &segments[at])) return "kernel";
  }
  return NULL;
}

static const char *program_gap(const char *path, int depth);

// Examines the file of a program, whatever its name. Linux nests four interpreters.
static const char *content_gap(const char *path, int depth) {
  union {
    ElfW(Ehdr) head;
    char line[257];
  } start = {.line = {0}};
  struct stat found;
  int fd = depth > 4 ? -1 : open_unrecorded(path, O_RDONLY);
  if (fd < 0) return "unreadable";
  const char *gap = NULL;
  if (depth == 0) record_file('X', AT_FDCWD, path, fd);
  if (depth == 0) mark_reading(fd, path);
  if (!stat_at(fd, "", &found) || read_at(fd, &start, 256, 0) < 0) gap = "unreadable";
  else if (memcmp(start.line, ELFMAG, SELFMAG) == 0) {
    int has_capabilities = syscall(SYS_fgetxattr, fd, "security.capability", NULL, 0L) > 0;
    int is_privileged = has_capabilities || found.st_mode & (S_ISUID | S_ISGID);
    gap = is_privileged ? "setuid" : binary_gap(fd, &start.head, path);
  }
  syscall(SYS_close, fd);
  if (gap || !STARTS_WITH(start.line, "#!")) return gap;
  char *interpreter = start.line + 2 + strspn(start.line + 2, " \t");
  interpreter[strcspn(interpreter, " \t\n")] = 0;
  return program_gap(interpreter, depth + 1);
}

static const char *program_gap(const char *path, int depth) {
  return is_launcher(path) ? "launcher" : content_gap(path, depth);
}

static char *value_of(char *const *env, const char *name) {
  for (; env && *env; env++)
    if (STARTS_WITH(*env, name)) return *env + strlen(name);
  return NULL;
}

static int is_program(const char *path) {
  struct stat found;
  if (!stat_at(AT_FDCWD, path, &found) || !S_ISREG(found.st_mode)) return 0;
  return syscall(SYS_faccessat, AT_FDCWD, path, X_OK) == 0;
}

static const char *search_path(char *const *env) {
  return value_of(env, "PATH=") ?: "/bin:/usr/bin";
}

// The size of the buffer that `find_program` needs.
static size_t room_for_program(const char *file, const char *folders) {
  size_t room = folders ? strlen(folders) + strlen(file) + 2 : 1;
  return room < PATH_MAX ? room : PATH_MAX;
}

// Returns the path of a program, or NULL if there is none. It searches as execvp does, unless the
// list of folders is NULL.
static const char *find_program(const char *file, const char *folder, char *path) {
  if (folder == NULL || strchr(file, '/')) return is_program(file) ? file : NULL;
  for (size_t length;; folder += length + 1) {
    length = strcspn(folder, ":");
    if (length + strlen(file) + 2 > PATH_MAX) return NULL;
    memcpy(path, folder, length);
    path[length] = '/';
    strcpy(path + length + (length > 0), file);
    if (is_program(path)) return path;
    if (folder[length] == 0) return NULL;
  }
}

// As `program_gap`, but searches PATH. Returns "" if there is no such program.
static const char *command_gap(const char *file, char *const *env) {
  const char *folders = search_path(env);
  char found[room_for_program(file, folders)];
  const char *path = find_program(file, folders, found);
  return path ? program_gap(path, 0) : "";
}

static char *our_entry(const char *preload) {
  return preload && library_path[0] ? strstr(preload, library_path) : NULL;
}

// After a cleaning job has removed the library, another user could put a file in its place.
static int has_library(void) {
  struct stat found;
  int fd = open_unrecorded(library_path, O_RDONLY);
  if (fd < 0) return 0;
  int is_ours = stat_at(fd, "", &found) && found.st_uid == syscall(SYS_geteuid);
  syscall(SYS_close, fd);
  return is_ours;
}

static const char *environment_gap(char *const *env, const char *program) {
  const char *preload = value_of(env, PRELOAD), *records = value_of(env, RECORDS);
  if (!our_entry(preload) || !records) return "environment";
  // With this variable, the loader lists the program's libraries, as for ldd.
  if (value_of(env, "LD_TRACE_LOADED_OBJECTS=")) return "environment";
  if (names_sanitizer(preload)) return "sanitizer";
  if (!has_library()) return "library";
  // A map within this call observes the program, and needs the variables for that.
  if (strcmp(records, records_path) != 0) record_gap("environment", program);
  return NULL;
}

// Removes our entries from a text with a value of LD_PRELOAD, each with one separator.
static void remove_entries(char *value) {
  for (char *start; (start = our_entry(value));) {
    char *rest = start + strlen(library_path);
    if (start > value && strchr(": ", start[-1])) start--;
    else if (*rest == ':' || *rest == ' ') rest++;
    memmove(start, rest, strlen(rest) + 1);
  }
}

// Copies an environment without our variables. `preload` has room for that of LD_PRELOAD.
static char *const *without_ours(char *const *env, char **copy, char *preload) {
  if (env == NULL) return NULL;
  char **end = copy, *value = value_of(env, PRELOAD);
  for (; *env; env++) {
    if (STARTS_WITH(*env, PRELOAD) && *env + strlen(PRELOAD) == value && our_entry(value)) {
      remove_entries(strcpy(preload, *env) + strlen(PRELOAD));
      if (strcmp(preload, PRELOAD) != 0) *end++ = preload;
    } else if (!STARTS_WITH(*env, RECORDS)) {
      *end++ = *env;
    }
  }
  *end = NULL;
  return copy;
}

static size_t count_of(char *const *list) {
  size_t count = 0;
  while (list && list[count]) count++;
  return count;
}
