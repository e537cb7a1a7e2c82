// The part of observe.c that wraps the functions which tell a program where links lead.

static const char *after_separators(const char *path) {
  while (path[0] == '/' || (path[0] == '.' && (path[1] == '/' || path[1] == 0))) path++;
  return path;
}

// Whether two absolute paths differ only in `.` and in repeated slashes.
static int is_same_path(const char *one, const char *other) {
  for (size_t length;; one += length, other += length) {
    one = after_separators(one);
    other = after_separators(other);
    length = strcspn(one, "/");
    if (length != strcspn(other, "/") || memcmp(one, other, length) != 0) return 0;
    if (length == 0) return 1;
  }
}

// Ends a record that has its path. The result is `resolved`, or else the place of `fd`.
static void end_resolution(Record *record, const char *resolved, int fd) {
  size_t second = record->length;
  if (resolved) add(record, resolved, strlen(resolved));
  else add_place(record, fd);
  add(record, "", 1);
  int is_whole = record->length <= sizeof record->bytes;
  if (!is_whole || !is_same_path(record->bytes + sizeof "J", record->bytes + second))
    append(record);
}

static void record_resolution(int folder, const char *path, const char *resolved, int fd) {
  if (!is_watched(path)) return;
  int saved = errno;
  Record record;
  begin(&record, 'J', NULL);
  add_path(&record, folder, path);
  end_resolution(&record, resolved, fd);
  errno = saved;
}

static void record_opened_folder(int fd, int folder, const char *path, int flags) {
  if (fd < 0) record_if_no_folder(folder, path);
  // Tree walks open every folder like this, which cannot lead through a link.
  else if (!(flags & O_NOFOLLOW) || strchr(path, '/')) record_resolution(folder, path, NULL, fd);
}

static char *record_real_path(char *resolved, const char *path) {
  if (resolved) record_resolution(AT_FDCWD, path, resolved, -1);
  else record_if_absent(AT_FDCWD, path);
  return resolved;
}

static ssize_t record_link(ssize_t result, int folder, const char *path) {
  if (result < 0) record_if_absent(folder, path);
  if (result < 0 || !is_watched(path)) return result;
  int saved = errno;
  Record record;
  begin(&record, 'K', NULL);
  add_path(&record, folder, path);
  // The program's own copy may be cut short.
  add_link(&record, folder, path);
  add(&record, "", 1);
  append(&record);
  errno = saved;
  return result;
}

// jemalloc reads a link while it sets itself up, and dlsym may allocate. So until our constructors
// have run, this makes the system call.
WRAP(ssize_t, readlink, (const char *path, char *text, size_t size)) {
  start();
  ssize_t result = next_readlink.is_known ? NEXT(readlink)(path, text, size)
                                          : syscall(SYS_readlinkat, AT_FDCWD, path, text, size);
  return record_link(result, AT_FDCWD, path);
}
WRAP(ssize_t, readlinkat, (int folder, const char *path, char *text, size_t size)) {
  return record_link(NEXT(readlinkat)(folder, path, text, size), folder, path);
}
WRAP(char *, realpath, (const char *path, char *resolved)) {
  return record_real_path(NEXT(realpath)(path, resolved), path);
}

#ifdef __GLIBC__
WRAP(ssize_t, __readlink_chk, (const char *path, char *text, size_t size, size_t room)) {
  if (!next___readlink_chk.is_known && size <= room) return our_readlink(path, text, size);
  return record_link(NEXT(__readlink_chk)(path, text, size, room), AT_FDCWD, path);
}
WRAP(ssize_t, __readlinkat_chk,
     (int folder, const char *path, char *text, size_t size, size_t room)) {
  return record_link(NEXT(__readlinkat_chk)(folder, path, text, size, room), folder, path);
}
WRAP(char *, __realpath_chk, (const char *path, char *resolved, size_t room)) {
  return record_real_path(NEXT(__realpath_chk)(path, resolved, room), path);
}
WRAP(char *, canonicalize_file_name, (const char *path)) {
  return record_real_path(NEXT(canonicalize_file_name)(path), path);
}
#endif

WRAP(int, chdir, (const char *path)) {
  __typeof__(&our_chdir) change = NEXT(chdir);
  // A relative path needs the folder that we are about to leave.
  int saved = errno;
  Record record;
  begin(&record, 'J', NULL);
  if (is_recording()) add_place(&record, AT_FDCWD);
  errno = saved;
  int result = change(path);
  if (result != 0) record_if_no_folder(AT_FDCWD, path);
  if (result != 0 || !is_watched(path)) return result;
  saved = errno;
  if (path[0] == '/') begin(&record, 'J', NULL);
  else add(&record, "/", 1);
  add(&record, path, strlen(path) + 1);
  end_resolution(&record, NULL, AT_FDCWD);
  errno = saved;
  return result;
}
