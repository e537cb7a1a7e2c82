// The part of observe.c that wraps the functions which test a path without opening it.

// Tree walks test entries like this. Their listings are recorded instead, and the sizes of files:
// a listing tells the types, so a walk that asks about a file wants more, as `du` does.
static int is_in_walk(int folder, const char *path) { return folder != AT_FDCWD && path[0] != '/'; }

// Records what a path leads to. `known` is its status, or NULL if the program has not got that.
static void record_found(int folder, const char *path, const struct stat *known) {
  if (!is_watched(path)) return;
  if (is_in_walk(folder, path)) {
    if (known && S_ISREG(known->st_mode)) record_path('Z', known, folder, path, "");
    return;
  }
  int saved = errno;
  struct stat found;
  if (known == NULL || S_ISLNK(known->st_mode))
    known = stat_at(folder, path, &found) ? &found : NULL;
  if (known == NULL && is_absent()) record_path('N', NULL, folder, path, "");
  if (known && S_ISREG(known->st_mode)) record_path('T', known, folder, path, "f");
  if (known && S_ISDIR(known->st_mode)) record_path('T', known, folder, path, "d");
  errno = saved;
}

// Call this after a failure. With other errors, `path` may be no valid address.
static void record_if_absent(int folder, const char *path) {
  if (is_absent() && is_watched(path)) record_path('N', NULL, folder, path, "");
}

// As `record_if_absent`, after a function that also fails with ENOTDIR for a file that exists.
static void record_if_no_folder(int folder, const char *path) {
  if (errno == ENOTDIR) record_found(folder, path, NULL);
  else record_if_absent(folder, path);
}

static int record_test(int result, int folder, const char *path, const struct stat *found) {
  forget_python_tests();
  // `access` refuses files that exist.
  if (result == 0 || errno == EACCES) record_found(folder, path, result == 0 ? found : NULL);
  else record_if_absent(folder, path);
  return result;
}

// Python's os.stat ends here.
static int record_stat(int result, const char *path, const struct stat *found) {
  if (result == 0) record_found(AT_FDCWD, path, found);
  else record_if_absent(AT_FDCWD, path);
  if (result == 0 || is_absent()) note_python_test(path);
  return result;
}

// glibc has `stat` since 2.33. Programs that were built with an older one call `__xstat`.
#define STAT_OR(name, arguments, folder, flags) \
  NEXT_OR(name, arguments, SYS_newfstatat, folder, path, found, flags)

#define WRAP_STAT(stat_, lstat_, fstatat_)                                                       \
  WRAP(int, stat_, (const char *path, struct stat *found)) {                                     \
    return record_stat(STAT_OR(stat_, (path, found), AT_FDCWD, 0), path, found);                 \
  }                                                                                              \
  WRAP(int, lstat_, (const char *path, struct stat *found)) {                                    \
    int result = STAT_OR(lstat_, (path, found), AT_FDCWD, AT_SYMLINK_NOFOLLOW);                  \
    return record_test(result, AT_FDCWD, path, found);                                           \
  }                                                                                              \
  WRAP(int, fstatat_, (int folder, const char *path, struct stat *found, int flags)) {           \
    int result = STAT_OR(fstatat_, (folder, path, found, flags), folder, flags);                 \
    return record_test(result, folder, path, found);                                             \
  }

#define WRAP_XSTAT(stat_, lstat_, fstatat_)                                                      \
  WRAP(int, stat_, (int abi, const char *path, struct stat *found)) {                            \
    return record_stat(STAT_OR(stat_, (abi, path, found), AT_FDCWD, 0), path, found);            \
  }                                                                                              \
  WRAP(int, lstat_, (int abi, const char *path, struct stat *found)) {                           \
    int result = STAT_OR(lstat_, (abi, path, found), AT_FDCWD, AT_SYMLINK_NOFOLLOW);             \
    return record_test(result, AT_FDCWD, path, found);                                           \
  }                                                                                              \
  WRAP(int, fstatat_, (int abi, int folder, const char *path, struct stat *found, int flags)) {  \
    int result = STAT_OR(fstatat_, (abi, folder, path, found, flags), folder, flags);            \
    return record_test(result, folder, path, found);                                             \
  }

WRAP_STAT(stat, lstat, fstatat)
#ifdef __GLIBC__
WRAP_STAT(stat64, lstat64, fstatat64)
WRAP_XSTAT(__xstat, __lxstat, __fxstatat)
WRAP_XSTAT(__xstat64, __lxstat64, __fxstatat64)
#endif

#define WRAP_ACCESS(name)                                             \
  WRAP(int, name, (const char *path, int mode)) {                     \
    return record_test(NEXT(name)(path, mode), AT_FDCWD, path, NULL); \
  }
WRAP_ACCESS(access)
WRAP_ACCESS(euidaccess)
WRAP_ACCESS(eaccess)
WRAP(int, faccessat, (int folder, const char *path, int mode, int flags)) {
  return record_test(NEXT(faccessat)(folder, path, mode, flags), folder, path, NULL);
}

// The start of the kernel's struct statx, which old headers lack.
typedef struct {
  uint32_t mask, unused_1[6];
  uint16_t mode;
  uint64_t ino, size, unused_2[2];
  struct {
    int64_t seconds;
    uint32_t nanoseconds;
  } accessed, born, changed, modified;
  uint32_t unused_3[2], major, minor;
} Statx;

static int record_statx(int result, int folder, const char *path, const Statx *given) {
  enum { TYPE_TIMES_INODE_AND_SIZE = 0x3c1 };
  if (result != 0 || (given->mask & TYPE_TIMES_INODE_AND_SIZE) != TYPE_TIMES_INODE_AND_SIZE)
    return record_test(result, folder, path, NULL);
  struct stat found = {
      .st_mode = given->mode,
      .st_size = given->size,
      .st_ino = given->ino,
      .st_mtim = {given->modified.seconds, given->modified.nanoseconds},
      .st_ctim = {given->changed.seconds, given->changed.nanoseconds},
      .st_dev = makedev(given->major, given->minor),
  };
  return record_test(result, folder, path, &found);
}

WRAP(int, statx, (int folder, const char *path, int flags, unsigned mask, Statx *found)) {
  int result = NEXT(statx) ? NEXT(statx)(folder, path, flags, mask, found)
                           : next_system_call()(SYS_statx, folder, path, flags, mask, found);
  return record_statx(result, folder, path, found);
}
