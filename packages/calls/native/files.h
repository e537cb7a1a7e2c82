// The part of observe.c that wraps the functions which open, create, rename and remove files.

static int writes(int flags) { return flags & (O_WRONLY | O_TRUNC | O_EXCL); }
static int appends(int flags) { return flags & O_APPEND && flags & O_ACCMODE; }

static int record_open(int fd, int folder, const char *path, int flags) {
  forget_python_tests();
  if (flags & (O_PATH | O_DIRECTORY)) {
    if ((flags & O_TMPFILE) != O_TMPFILE) record_opened_folder(fd, folder, path, flags);
  } else if (fd < 0) {
    if (writes(flags) || appends(flags)) return fd;
    if (is_absent()) record_file('N', folder, path, -1);
    else if (errno == EACCES) record_file('R', folder, path, -1);
  } else if (appends(flags) && !(flags & (O_TRUNC | O_EXCL))) {
    record_file('A', folder, path, fd);
    if (flags & O_RDWR) record_file('R', folder, path, fd);
  } else {
    record_file(writes(flags) ? 'W' : flags & O_RDWR ? 'U' : 'R', folder, path, fd);
  }
  return fd;
}

static void announce_open(int folder, const char *path, int flags) {
  if (flags & (O_PATH | O_DIRECTORY)) return;
  if (appends(flags) && !(flags & (O_TRUNC | O_EXCL))) announce('A', folder, path, 0, NULL);
  else if (writes(flags) || flags & O_CREAT) announce('W', folder, path, 0, NULL);
}

static Change before_open(int folder, const char *path, int flags) {
  announce_open(folder, path, flags);
  int empties = (flags & (O_TRUNC | O_EXCL | O_PATH)) == O_TRUNC;
  return empties ? before_change(EMPTIES, folder, path) : (Change){.fd = -1};
}

static int after_open(const Change *change, int fd, int folder, const char *path, int flags) {
  record_open(fd, folder, path, flags);
  if (fd < 0 || flags & (O_PATH | O_DIRECTORY)) return fd;
  if (flags & (O_TRUNC | O_EXCL)) after_writing(change, fd, path);
  else if (!(flags & (O_WRONLY | O_APPEND))) after_opening_to_read(fd, path);
  return fd;
}

#define OPENING(call, folder, path, flags)          \
  Change change = before_open(folder, path, flags); \
  return after_open(&change, call, folder, path, flags)

// Python opens the files of its results with this. Returns a descriptor, or the negated error.
int acme_open_unrecorded(const char *path, int flags) {
  int fd = open_at(AT_FDCWD, path, flags | O_CLOEXEC, 0666);
  return fd < 0 ? -errno : fd;
}

static int stream_flags(const char *mode) {
  int flags = strchr(mode, '+') ? O_RDWR : mode[0] == 'r' ? O_RDONLY : O_WRONLY;
  if (mode[0] != 'r') flags |= mode[0] == 'a' ? O_APPEND : O_TRUNC;
  return mode[0] == 'w' && strchr(mode, 'x') ? flags | O_EXCL : flags;
}

#define OPENING_STREAM(call, path, mode)                                              \
  int flags = stream_flags(mode);                                                     \
  Change change = before_open(AT_FDCWD, path, flags);                                 \
  FILE *opened = call;                                                                \
  if (path) after_open(&change, opened ? fileno(opened) : -1, AT_FDCWD, path, flags); \
  return opened

static int record_change(int result, char kind, int folder, const char *path) {
  forget_python_tests();
  // The name of a temporary file is known only now.
  if (result > 0) announce(kind, folder, path, 0, NULL);
  if (result >= 0) record_file(kind, folder, path, -1);
  return result;
}

static int record_move(int result, int from_folder, const char *from, int folder, const char *to) {
  if (result != 0 || !is_recording()) return result;
  int saved = errno;
  Record record;
  begin(&record, 'M', NULL);
  add_path(&record, folder, to);
  add_path(&record, from_folder, from);
  append(&record);
  errno = saved;
  return result;
}

#define MOVING(call, from_folder, from, folder, to)              \
  announce('M', folder, to, from_folder, from);                  \
  Change source = before_change(MOVES, from_folder, from);       \
  Change target = before_change(REPLACES, folder, to);           \
  int result = record_move(call, from_folder, from, folder, to); \
  if (result == 0) after_replacing(&target, folder, to);         \
  return end_change(&source, end_change(&target, result))

#define REMOVING(call, folder, path)                    \
  Change change = before_change(REMOVES, folder, path); \
  return end_change(&change, record_change(call, 'D', folder, path))

// Opening files

// If the caller passed no mode, this reads an unused register, which the next function ignores.
#define MODE_AFTER(flags)             \
  va_list rest;                       \
  va_start(rest, flags);              \
  mode_t mode = va_arg(rest, mode_t); \
  va_end(rest)

#define WRAP_OPENERS(open, openat, creat, fopen, freopen, mkstemp, mkostemp, truncate) \
  WRAP(int, open, (const char *path, int flags, ...)) {                                \
    MODE_AFTER(flags);                                                                 \
    OPENING(NEXT(open)(path, flags, mode), AT_FDCWD, path, flags);                     \
  }                                                                                    \
  WRAP(int, openat, (int folder, const char *path, int flags, ...)) {                  \
    MODE_AFTER(flags);                                                                 \
    OPENING(NEXT(openat)(folder, path, flags, mode), folder, path, flags);             \
  }                                                                                    \
  WRAP(int, creat, (const char *path, mode_t mode)) {                                  \
    OPENING(NEXT(creat)(path, mode), AT_FDCWD, path, O_WRONLY | O_TRUNC);              \
  }                                                                                    \
  WRAP(FILE *, fopen, (const char *path, const char *mode)) {                          \
    OPENING_STREAM(NEXT(fopen)(path, mode), path, mode);                               \
  }                                                                                    \
  WRAP(FILE *, freopen, (const char *path, const char *mode, FILE *stream)) {          \
    OPENING_STREAM(NEXT(freopen)(path, mode, stream), path, mode);                     \
  }                                                                                    \
  WRAP(int, mkstemp, (char *path)) {                                                   \
    return record_change(NEXT(mkstemp)(path), 'W', AT_FDCWD, path);                    \
  }                                                                                    \
  WRAP(int, mkostemp, (char *path, int flags)) {                                       \
    return record_change(NEXT(mkostemp)(path, flags), 'W', AT_FDCWD, path);            \
  }                                                                                    \
  WRAP(int, truncate, (const char *path, off_t size)) {                                \
    return record_change(NEXT(truncate)(path, size), 'W', AT_FDCWD, path);             \
  }

#define WRAP_FORTIFIED(open, openat)                                 \
  WRAP(int, open, (const char *path, int flags)) {                   \
    OPENING(NEXT(open)(path, flags), AT_FDCWD, path, flags);         \
  }                                                                  \
  WRAP(int, openat, (int folder, const char *path, int flags)) {     \
    OPENING(NEXT(openat)(folder, path, flags), folder, path, flags); \
  }

WRAP_OPENERS(open, openat, creat, fopen, freopen, mkstemp, mkostemp, truncate)
#ifdef __GLIBC__
WRAP_OPENERS(open64, openat64, creat64, fopen64, freopen64, mkstemp64, mkostemp64, truncate64)
WRAP_FORTIFIED(__open_2, __openat_2)
WRAP_FORTIFIED(__open64_2, __openat64_2)
#endif

WRAP(int, close, (int fd)) {
  before_closing(fd);
  return NEXT(close)(fd);
}
WRAP(int, fclose, (FILE *stream)) {
  int saved = errno, fd = fileno(stream);
  errno = saved;
  before_closing(fd);
  return NEXT(fclose)(stream);
}

// Changing names

WRAP(int, rename, (const char *from, const char *to)) {
  MOVING(NEXT(rename)(from, to), AT_FDCWD, from, AT_FDCWD, to);
}
WRAP(int, renameat, (int a, const char *from, int b, const char *to)) {
  MOVING(NEXT(renameat)(a, from, b, to), a, from, b, to);
}
WRAP(int, renameat2, (int a, const char *from, int b, const char *to, unsigned flags)) {
  MOVING(NEXT_OR(renameat2, (a, from, b, to, flags), SYS_renameat2, a, from, b, to, flags), a, from,
         b, to);
}
// `mkdir out/1 || exit` is a test of the folder.
static int record_mkdir(int result, int folder, const char *path) {
  if (result != 0 && errno == EEXIST) record_found(folder, path, NULL);
  return record_change(result, 'F', folder, path);
}
WRAP(int, mkdir, (const char *path, mode_t mode)) {
  return record_mkdir(NEXT(mkdir)(path, mode), AT_FDCWD, path);
}
WRAP(int, mkdirat, (int folder, const char *path, mode_t mode)) {
  return record_mkdir(NEXT(mkdirat)(folder, path, mode), folder, path);
}
WRAP(char *, mkdtemp, (char *path)) {
  char *made = NEXT(mkdtemp)(path);
  record_change(made ? 0 : -1, 'F', AT_FDCWD, path);
  return made;
}
WRAP(int, rmdir, (const char *path)) {
  return record_change(NEXT(rmdir)(path), 'D', AT_FDCWD, path);
}
WRAP(int, remove, (const char *path)) {
  REMOVING(NEXT(remove)(path), AT_FDCWD, path);
}
WRAP(int, unlink, (const char *path)) {
  REMOVING(NEXT(unlink)(path), AT_FDCWD, path);
}
WRAP(int, unlinkat, (int folder, const char *path, int flags)) {
  REMOVING(NEXT(unlinkat)(folder, path, flags), folder, path);
}
WRAP(int, symlink, (const char *target, const char *path)) {
  announce('W', AT_FDCWD, path, 0, NULL);
  return record_change(NEXT(symlink)(target, path), 'W', AT_FDCWD, path);
}
WRAP(int, symlinkat, (const char *target, int folder, const char *path)) {
  announce('W', folder, path, 0, NULL);
  return record_change(NEXT(symlinkat)(target, folder, path), 'W', folder, path);
}
WRAP(int, link, (const char *from, const char *to)) {
  announce('W', AT_FDCWD, to, 0, NULL);
  int result = record_change(NEXT(link)(from, to), 'R', AT_FDCWD, from);
  return record_change(result, 'W', AT_FDCWD, to);
}
WRAP(int, linkat, (int a, const char *from, int b, const char *to, int flags)) {
  announce('W', b, to, 0, NULL);
  int result = record_change(NEXT(linkat)(a, from, b, to, flags), 'R', a, from);
  return record_change(result, 'W', b, to);
}
