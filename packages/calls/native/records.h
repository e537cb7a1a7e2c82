// The part of observe.c that writes records. It makes bare system calls, because another preloaded
// library may wrap functions such as fstat, and open files in them.

static int open_unrecorded(const char *path, int flags) {
  return syscall(SYS_openat, AT_FDCWD, path, flags | O_CLOEXEC | O_NONBLOCK);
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

// Adds the path of a descriptor, or of the working directory.
static void add_place(Record *record, int fd) {
  if (record->length >= sizeof record->bytes) return;
  char *end = record->bytes + record->length;
  size_t room = sizeof record->bytes - record->length;
  long length;
  if (fd == AT_FDCWD) {
    length = syscall(SYS_getcwd, end, room) - 1;
  } else {
    char link[40] = {0};
    char *start = memcpy(decimal(link + 39, fd) - 14, "/proc/self/fd/", 14);
    length = syscall(SYS_readlinkat, AT_FDCWD, start, end, room);
  }
  record->length += length > 0 ? (size_t)length : sizeof record->bytes;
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

static void add_path(Record *record, int folder, const char *path) {
  if (path[0] != '/') {
    add_place(record, folder);
    add(record, "/", 1);
  }
  add(record, path, strlen(path) + 1);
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
  static unsigned offsets[4096];
  unsigned hash = 0;
  for (size_t at = 0; at < record->length; at++) hash = hash * 31 + record->bytes[at];
  unsigned *hint = &offsets[hash % COUNT(offsets)], offset = *hint;
  if (offset > 0 && is_stored_at(fd, offset - 1, record)) return 1;
  // A write beyond `ulimit -f` would kill the program. The margin is for concurrent writers.
  struct rlimit limit;
  if (syscall(SYS_prlimit64, 0, RLIMIT_FSIZE, NULL, &limit) != 0) return 0;
  long end = syscall(SYS_lseek, fd, 0L, SEEK_END);
  if (limit.rlim_cur < 2 * RECORD_BYTES || end >= RECORD_BYTES) return 0;
  *hint = end + 1;
  return syscall(SYS_write, fd, record->bytes, record->length) == (long)record->length;
}

static void append(const Record *record) {
  int is_whole = record->length <= sizeof record->bytes;
  int fd = is_whole ? open_unrecorded(records_path, O_RDWR | O_APPEND) : -1;
  if (fd < 0 || !store(fd, record)) syscall(SYS_fchmodat, AT_FDCWD, records_path, 0700);
  if (fd >= 0) syscall(SYS_close, fd);
}

static int is_recording(void) { return records_path[0] != 0 && !is_stopped; }

// `fd` is the file that `path` leads to, or -1 if it is not open.
static void record_file(char kind, int folder, const char *path, int fd) {
  if (!is_recording() || path[0] == 0) return;
  if (STARTS_WITH(path, "/proc/") || STARTS_WITH(path, "/sys/")) return;
  int saved = errno, has_version = strchr("RUX", kind) != NULL;
  struct stat found = {.st_mode = S_IFREG, .st_nlink = 1};
  int is_found = fd >= 0 ? stat_at(fd, "", &found) : !has_version || stat_at(folder, path, &found);
  if (is_found && S_ISREG(found.st_mode) && found.st_nlink > 0) {
    Record record;
    record.length = 0;
    add(&record, &kind, 1);
    if (has_version) add_version(&record, &found);
    add(&record, "", 1);
    add_path(&record, folder, path);
    if (fd >= 0) add_place(&record, fd);
    add(&record, "", 1);
    append(&record);
  }
  errno = saved;
}

static int record_open(int fd, int folder, const char *path, int flags) {
  if (flags & (O_PATH | O_DIRECTORY)) return fd;
  int writes = flags & (O_WRONLY | O_TRUNC | O_APPEND | O_EXCL);
  if (fd >= 0) record_file(writes ? 'W' : flags & O_RDWR ? 'U' : 'R', folder, path, fd);
  else if (!writes && errno == ENOENT) record_file('N', folder, path, -1);
  else if (!writes && errno == EACCES) record_file('R', folder, path, -1);
  return fd;
}

static FILE *record_stream(FILE *stream, const char *path, const char *mode) {
  int flags = mode[0] != 'r' ? O_WRONLY : strchr(mode, '+') ? O_RDWR : O_RDONLY;
  if (path != NULL) record_open(stream ? fileno(stream) : -1, AT_FDCWD, path, flags);
  return stream;
}

static int record_change(int result, char kind, int folder, const char *path) {
  if (result >= 0) record_file(kind, folder, path, -1);
  return result;
}

static int record_move(int result, int from_folder, const char *from, int folder, const char *to) {
  if (result != 0 || !is_recording()) return result;
  int saved = errno;
  Record record = {"M", 2};
  add_path(&record, folder, to);
  add_path(&record, from_folder, from);
  append(&record);
  errno = saved;
  return result;
}

static void record_gap(const char *reason, const char *program) {
  if (!is_recording()) return;
  int saved = errno;
  Record record = {"G ", 2};
  add(&record, reason, strlen(reason) + 1);
  add(&record, program, strlen(program) + 1);
  add(&record, "", 1);
  append(&record);
  errno = saved;
}
