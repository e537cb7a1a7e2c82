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

static FILE *record_stream(FILE *stream, const char *path, const char *mode) {
  int flags = strchr(mode, '+') ? O_RDWR : mode[0] == 'r' ? O_RDONLY : O_WRONLY;
  if (mode[0] != 'r') flags |= mode[0] == 'a' ? O_APPEND : O_TRUNC;
  if (path != NULL) record_open(stream ? fileno(stream) : -1, AT_FDCWD, path, flags);
  return stream;
}

static int record_change(int result, char kind, int folder, const char *path) {
  forget_python_tests();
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
    return record_open(NEXT(open)(path, flags, mode), AT_FDCWD, path, flags);          \
  }                                                                                    \
  WRAP(int, openat, (int folder, const char *path, int flags, ...)) {                  \
    MODE_AFTER(flags);                                                                 \
    return record_open(NEXT(openat)(folder, path, flags, mode), folder, path, flags);  \
  }                                                                                    \
  WRAP(int, creat, (const char *path, mode_t mode)) {                                  \
    return record_open(NEXT(creat)(path, mode), AT_FDCWD, path, O_WRONLY);             \
  }                                                                                    \
  WRAP(FILE *, fopen, (const char *path, const char *mode)) {                          \
    return record_stream(NEXT(fopen)(path, mode), path, mode);                         \
  }                                                                                    \
  WRAP(FILE *, freopen, (const char *path, const char *mode, FILE *stream)) {          \
    return record_stream(NEXT(freopen)(path, mode, stream), path, mode);               \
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

#define WRAP_FORTIFIED(open, openat)                                            \
  WRAP(int, open, (const char *path, int flags)) {                              \
    return record_open(NEXT(open)(path, flags), AT_FDCWD, path, flags);         \
  }                                                                             \
  WRAP(int, openat, (int folder, const char *path, int flags)) {                \
    return record_open(NEXT(openat)(folder, path, flags), folder, path, flags); \
  }

WRAP_OPENERS(open, openat, creat, fopen, freopen, mkstemp, mkostemp, truncate)
#ifdef __GLIBC__
WRAP_OPENERS(open64, openat64, creat64, fopen64, freopen64, mkstemp64, mkostemp64, truncate64)
WRAP_FORTIFIED(__open_2, __openat_2)
WRAP_FORTIFIED(__open64_2, __openat64_2)
#endif

// Changing names

WRAP(int, rename, (const char *from, const char *to)) {
  return record_move(NEXT(rename)(from, to), AT_FDCWD, from, AT_FDCWD, to);
}
WRAP(int, renameat, (int a, const char *from, int b, const char *to)) {
  return record_move(NEXT(renameat)(a, from, b, to), a, from, b, to);
}
WRAP(int, renameat2, (int a, const char *from, int b, const char *to, unsigned flags)) {
  int result = NEXT_OR(renameat2, (a, from, b, to, flags), SYS_renameat2, a, from, b, to, flags);
  return record_move(result, a, from, b, to);
}
WRAP(int, mkdir, (const char *path, mode_t mode)) {
  return record_change(NEXT(mkdir)(path, mode), 'F', AT_FDCWD, path);
}
WRAP(int, mkdirat, (int folder, const char *path, mode_t mode)) {
  return record_change(NEXT(mkdirat)(folder, path, mode), 'F', folder, path);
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
  return record_change(NEXT(remove)(path), 'D', AT_FDCWD, path);
}
WRAP(int, unlink, (const char *path)) {
  return record_change(NEXT(unlink)(path), 'D', AT_FDCWD, path);
}
WRAP(int, unlinkat, (int folder, const char *path, int flags)) {
  return record_change(NEXT(unlinkat)(folder, path, flags), 'D', folder, path);
}
WRAP(int, symlink, (const char *target, const char *path)) {
  return record_change(NEXT(symlink)(target, path), 'W', AT_FDCWD, path);
}
WRAP(int, symlinkat, (const char *target, int folder, const char *path)) {
  return record_change(NEXT(symlinkat)(target, folder, path), 'W', folder, path);
}
WRAP(int, link, (const char *from, const char *to)) {
  int result = record_change(NEXT(link)(from, to), 'R', AT_FDCWD, from);
  return record_change(result, 'W', AT_FDCWD, to);
}
WRAP(int, linkat, (int a, const char *from, int b, const char *to, int flags)) {
  int result = record_change(NEXT(linkat)(a, from, b, to, flags), 'R', a, from);
  return record_change(result, 'W', b, to);
}
