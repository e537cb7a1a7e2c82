// The part of observe.c that records shared libraries, which the loader opens without the wrappers.

// The process that has started or has last called dlopen. Any other is a fork, in which the loader
// may be locked by a thread that no longer exists.
static pid_t loading_pid;

static int is_users_library(const char *path) {
  if (strchr(path, '/') == NULL) return 0;
  return is_moved(path) || (!is_system_library(path) && !is_in_package(path));
}

// The state of the loader's list when we last went through it. The loader's own lock guards this.
static struct {
  unsigned long long adds, subs;
  size_t count;
} loaded;

// A library is recorded once if possible, because its file may be rebuilt while it stays loaded.
static int record_library(struct dl_phdr_info *library, size_t size, void *counter) {
  size_t index = (*(size_t *)counter)++;
  if (index == 0) {
    if (loaded.count > 0 && library->dlpi_adds == loaded.adds) return 1;
    // New libraries are at the end of the list, unless some were removed.
    if (library->dlpi_subs != loaded.subs) loaded.count = 0;
    loaded.adds = library->dlpi_adds;
    loaded.subs = library->dlpi_subs;
  }
  if (index < loaded.count) return 0;
  loaded.count = index + 1;
  const char *path = library->dlpi_name;
  // liburing enters the kernel itself, so we cannot see what its rings are used for.
  if (STARTS_WITH(name_of(path), "liburing")) record_gap("ring", program_invocation_short_name);
  if (library->dlpi_addr == getauxval(AT_BASE)) loader_path = path;
  else if (library->dlpi_addr == (ElfW(Addr))&__ehdr_start) library_path = path;
  else if (index > 0 && is_users_library(path)) record_file('C', AT_FDCWD, path, -1);
  return 0;
}

static void record_new_libraries(void) {
  size_t count = 0;
  dl_iterate_phdr(record_library, &count);
}

static void record_loaded_libraries(void) {
  int saved = errno;
  if (is_recording() && syscall(SYS_getpid) == loading_pid) record_new_libraries();
  errno = saved;
}

// Python calls this after each call of a function.
void acme_record_libraries(void) { record_loaded_libraries(); }

__attribute__((destructor)) static void end(void) { record_loaded_libraries(); }

WRAP(int, dlclose, (void *library)) {
  __typeof__(&our_dlclose) close_library = NEXT(dlclose);
  record_loaded_libraries();
  return close_library(library);
}

// The loader takes RUNPATH and $ORIGIN from the object that dlopen returns to.
#ifdef WRAP_BY_JUMP
// `is_apart` says that the library will call the C library's functions, and not our wrappers.
static void record_loading(const char *name, int flags, int is_apart) {
  start();
  if (!is_recording() || is_srun || name == NULL || flags & RTLD_NOLOAD) return;
  int saved = errno;
  loading_pid = syscall(SYS_getpid);
#ifdef RTLD_DEEPBIND
  is_apart |= flags & RTLD_DEEPBIND;
#endif
  if (is_apart && !is_system_library(name)) record_gap("deepbind", program_invocation_short_name);
  // Other names are found in the loader's list later.
  if (is_users_library(name) && !strchr(name, '$')) {
    struct stat found;
    if (stat_at(AT_FDCWD, name, &found)) record_file('C', AT_FDCWD, name, -1);
    else record_if_absent(AT_FDCWD, name);
  }
  errno = saved;
}

WRAP_BY_JUMP(dlopen, (const char *name, int flags)) {
  record_loading(name, flags, 0);
  return next(&next_dlopen, "dlopen");
}
#ifdef __GLIBC__
WRAP_BY_JUMP(dlmopen, (Lmid_t space, const char *name, int flags)) {
  record_loading(name, flags, space != LM_ID_BASE);
  return next(&next_dlmopen, "dlmopen");
}
#endif
#endif
