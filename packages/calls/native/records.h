// The part of observe.c that writes records. It makes bare system calls, because another preloaded
// library may wrap functions such as fstat, and open files in them.

// Returns the function that `syscall` would have been without us.
typedef long SystemCall(long number, ...);
static SystemCall *next_system_call(void);

static int open_at(int folder, const char *path, int flags, mode_t mode) {
  return next_system_call()(SYS_openat, folder, path, flags, mode);
}

static int open_unrecorded(const char *path, int flags) {
  return open_at(AT_FDCWD, path, flags | O_CLOEXEC | O_NONBLOCK, 0);
}

static long read_at(int fd, void *into, size_t size, off_t at) {
  return syscall(SYS_pread64, fd, into, size, at);
}

// An empty path stands for the descriptor itself. On 64-bit systems, the kernel's struct is libc's.
static int stat_at(int fd, const char *path, struct stat *found) {
  return syscall(SYS_newfstatat, fd, path, found, AT_EMPTY_PATH) == 0;
}

typedef struct {
  char bytes[2560];
  size_t length;  // Exceeds the size of `bytes` if the record is incomplete.
} Record;

static void add(Record *record, const char *text, size_t length) {
  if (record->length + length <= sizeof record->bytes)
    memcpy(record->bytes + record->length, text, length);
  record->length += length;
}

// Writes a number so that it ends at `end`, and returns its start.
static char *decimal(char *end, unsigned long number) {
  do {
    *--end = '0' + number % 10;
  } while (number /= 10);
  return end;
}

static void add_link(Record *record, int folder, const char *path) {
  if (record->length >= sizeof record->bytes) return;
  size_t room = sizeof record->bytes - record->length;
  long length = syscall(SYS_readlinkat, folder, path, record->bytes + record->length, room);
  record->length += length > 0 ? (size_t)length : sizeof record->bytes;
}

// Adds the path of a descriptor, or of the working directory.
static void add_place(Record *record, int fd) {
  if (fd != AT_FDCWD) {
    char link[40] = {0};
    add_link(record, AT_FDCWD, memcpy(decimal(link + 39, fd) - 14, "/proc/self/fd/", 14));
  } else if (record->length < sizeof record->bytes) {
    size_t room = sizeof record->bytes - record->length;
    long length = syscall(SYS_getcwd, record->bytes + record->length, room) - 1;
    record->length += length > 0 ? (size_t)length : sizeof record->bytes;
  }
}

static void add_version(Record *record, const struct stat *file) {
  unsigned long numbers[] = {
      file->st_size, file->st_mtim.tv_sec, file->st_mtim.tv_nsec,
      file->st_ino,  file->st_ctim.tv_sec, file->st_ctim.tv_nsec, file->st_dev,
  };
  for (size_t at = 0; at < COUNT(numbers); at++) {
    char digits[24], *start = decimal(digits + sizeof digits, numbers[at]);
    *--start = ' ';
    add(record, start, digits + sizeof digits - start);
  }
}

static void begin(Record *record, char kind, const struct stat *version) {
  record->length = 0;
  add(record, &kind, 1);
  if (version) add_version(record, version);
  add(record, "", 1);
}

static void add_path(Record *record, int folder, const char *path) {
  if (path[0] != '/') {
    add_place(record, folder);
    add(record, "/", 1);
  }
  add(record, path, strlen(path) + 1);
}

static unsigned hash_of(const char *bytes, size_t length) {
  unsigned hash = 0;
  for (size_t at = 0; at < length; at++) hash = hash * 31 + bytes[at];
  return hash;
}

static int is_stored_at(int fd, off_t at, const Record *record) {
  char stored[256];
  for (size_t done = 0, size; done < record->length; done += size) {
    size = record->length - done < sizeof stored ? record->length - done : sizeof stored;
    if (read_at(fd, stored, size, at + done) != (long)size) return 0;
    if (memcmp(stored, record->bytes + done, size) != 0) return 0;
  }
  return 1;
}

// Returns whether the record is in the file afterwards.
static int store(int fd, const Record *record) {
  // Where recent records were written. This is only a hint, so threads may race for it.
  static struct {
    unsigned hash, offset;
  } hints[4096];
  unsigned hash = hash_of(record->bytes, record->length);
  __typeof__(*hints) *hint = &hints[hash % COUNT(hints)], last = *hint;
  if (last.hash == hash && is_stored_at(fd, last.offset, record)) return 1;
  // A write beyond `ulimit -f` would kill the program. The margin is for concurrent writers.
  struct rlimit limit;
  if (syscall(SYS_prlimit64, 0, RLIMIT_FSIZE, NULL, &limit) != 0) return 0;
  long end = syscall(SYS_lseek, fd, 0L, SEEK_END);
  if (limit.rlim_cur < 2 * RECORD_BYTES || end >= RECORD_BYTES) return 0;
  hint->hash = hash;
  hint->offset = end;
  return syscall(SYS_write, fd, record->bytes, record->length) == (long)record->length;
}

static void after_recording(const Record *record);

static void append_translated(const Record *record);
static int is_moved(const char *path);

static void mark_incomplete(void) { syscall(SYS_fchmodat, AT_FDCWD, records_path, 0700); }

static void append_as_is(const Record *record) {
  if (is_srun && !strchr("WAG", record->bytes[0])) return;
  int is_whole = record->length <= sizeof record->bytes;
  int fd = is_whole ? open_unrecorded(records_path, O_RDWR | O_APPEND) : -1;
  if (fd < 0 || !store(fd, record)) mark_incomplete();
  if (fd >= 0) syscall(SYS_close, fd);
  if (is_whole) after_recording(record);
}

static void append(const Record *record) {
  if (mount_table && record->length <= sizeof record->bytes) append_translated(record);
  else append_as_is(record);
}

static int is_recording(void) { return records_path[0] != 0 && !is_stopped; }

static int is_absent(void) { return errno == ENOENT || errno == ENOTDIR; }

static const char *name_of(const char *path) {
  const char *slash = strrchr(path, '/');
  return slash ? slash + 1 : path;
}

// Whether a path is one of these folders, or lies in one. NULL ends the list.
static int is_below(const char *path, const char *const *folders) {
  for (; *folders; folders++) {
    if (path[1] != (*folders)[1] || !STARTS_WITH(path, *folders)) continue;
    char after = path[strlen(*folders)];
    if (after == '/' || after == 0) return strstr(path, "/../") == NULL;
  }
  return 0;
}

static int is_system_library(const char *path) {
  static const char *const folders[] = {
      "/lib",     "/lib32",     "/lib64",     "/libx32",     "/libexec",
      "/usr/lib", "/usr/lib32", "/usr/lib64", "/usr/libx32", "/usr/libexec", NULL,
  };
  return path[0] == '/' && is_below(path, folders);
}

static int is_in_package(const char *path) {
  return strstr(path, "/site-packages/") || strstr(path, "/dist-packages/");
}

// Programs test, list and resolve thousands of such paths, and none of them is the user's.
static int is_installed(const char *path) {
  static const char *const folders[] = {
      "/proc",          "/sys",           "/dev",           "/etc",
      "/bin",           "/sbin",          "/usr/bin",       "/usr/sbin",
      "/usr/share",     "/usr/include",   "/usr/local/bin", "/usr/local/sbin",
      "/usr/local/lib", "/usr/local/share", NULL,
  };
  // A container may have the user's folder in such a place.
  if (path[0] != '/' || is_moved(path)) return 0;
  if (strstr(path, "/lib/python3") || is_in_package(path)) return 1;
  return is_system_library(path) || is_below(path, folders);
}

// Whether tests, listings and links are recorded for this path.
static int is_watched(const char *path) {
  return is_recording() && path != NULL && path[0] != 0 && !is_installed(path);
}

static void record_path(char kind, const struct stat *version, int folder, const char *path,
                        const char *second) {
  int saved = errno;
  Record record;
  begin(&record, kind, version);
  add_path(&record, folder, path);
  add(&record, second, strlen(second) + 1);
  append(&record);
  errno = saved;
}

// `fd` is the file that `path` leads to, or -1 if it is not open.
static void record_opened(char kind, const struct stat *version, int folder, const char *path, int fd) {
  Record record;
  begin(&record, kind, version);
  add_path(&record, folder, path);
  if (fd >= 0) add_place(&record, fd);
  add(&record, "", 1);
  append(&record);
}

// As `record_opened`, but only for a regular file.
static void record_file(char kind, int folder, const char *path, int fd) {
  if (!is_recording() || path[0] == 0) return;
  if (STARTS_WITH(path, "/proc/") || STARTS_WITH(path, "/sys/")) return;
  int saved = errno, has_version = strchr("RUXC", kind) != NULL;
  struct stat found = {.st_mode = S_IFREG, .st_nlink = 1};
  int is_found = fd >= 0 ? stat_at(fd, "", &found) : !has_version || stat_at(folder, path, &found);
  if (is_found && S_ISREG(found.st_mode) && found.st_nlink > 0)
    record_opened(kind, has_version ? &found : NULL, folder, path, fd);
  errno = saved;
}

// Appends a record whose strings are no paths.
static void record_words(const char *head, const char *first, const char *second) {
  if (!is_recording()) return;
  int saved = errno;
  Record record;
  record.length = 0;
  add(&record, head, strlen(head) + 1);
  add(&record, first, strlen(first) + 1);
  add(&record, second, strlen(second) + 1);
  append_as_is(&record);
  errno = saved;
}

static void record_gap(const char *reason, const char *program) {
  char head[32] = "G ";
  record_words(strcat(head, reason), program, "");
}
