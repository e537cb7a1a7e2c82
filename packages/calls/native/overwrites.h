// The part of observe.c that notes in a file's overwrite log what a program is about to destroy, and
// records how long that log is at each write and read. `overwrites/node-marks.ts` does the
// same for JavaScript, and `core/read-back.ts` beside it explains the scheme.
//
// The link beside the record file leads to the folder of the logs. Its modification time is the
// age limit: no call of the session can have written an older file.

enum { BLOCK_BYTES = 4096, MOST_BLOCKS = 1024, MOST_REMOVAL_LOGS = 100 };

typedef struct {
  uint64_t host, device, inode, content;
} Note;

// A file that is being replaced, emptied or removed.
typedef struct {
  uint64_t key;  // 0 if no note was written.
  Note note;
  long position;  // The length of the log after the note.
  int fd;  // Closing it releases the process's locks on the file, so that waits for the change.
} Change;

// What this process has written, and has open for reading. These are hints, so threads may race.
static uint64_t written_keys[64], read_keys[64];

// FNV-1a.
static uint32_t hash_on(uint32_t hash, const char *bytes, size_t length) {
  for (size_t at = 0; at < length; at++) hash = (hash ^ (unsigned char)bytes[at]) * 16777619;
  return hash;
}

static char *hexadecimal(char *into, uint64_t number) {
  for (int at = 0; at < 16; at++) into[at] = "0123456789abcdef"[number >> (60 - 4 * at) & 15];
  into[16] = 0;
  return into;
}

// Returns the age limit in seconds, or 0 if this path has no log.
static long logged_since(const char *path) {
  if (!is_watched(path) || is_srun || strstr(path, "__pycache__/")) return 0;
  if (ends_with(path, "-journal") || ends_with(path, ".lock")) return 0;
  char link[sizeof records_path + 8];
  struct stat found;
  if (syscall(SYS_newfstatat, AT_FDCWD, logs_link(link), &found, AT_SYMLINK_NOFOLLOW)) return 0;
  return found.st_mtim.tv_sec;
}

static uint64_t key_of_path(const Record *path) {
  if (path->length >= sizeof path->bytes) return 0;
  return (uint64_t)hash_on(2166136261, path->bytes, path->length) << 32 |
         hash_on(1, path->bytes, path->length);
}

static __attribute__((noinline)) uint64_t key_on_host(const char *path) {
  Record translated;
  translated.length = 0;
  return add_translated(&translated, path) ? key_of_path(&translated) : 0;
}

static __attribute__((noinline)) uint64_t key_of(int fd) {
  Record place;
  place.length = 0;
  add_place(&place, fd);
  if (mount_table == NULL || place.length >= sizeof place.bytes) return key_of_path(&place);
  place.bytes[place.length] = 0;
  return key_on_host(place.bytes);
}

// The size and a hash, of evenly spread blocks if the file is large.
static __attribute__((noinline)) uint64_t content_of(int fd, off_t size) {
  char bytes[BLOCK_BYTES / 2];
  long blocks = (size + BLOCK_BYTES - 1) / BLOCK_BYTES;
  long count = blocks < MOST_BLOCKS ? blocks : MOST_BLOCKS;
  uint32_t hash = 0;
  for (long at = 0; at < count; at++) {
    off_t start = (count == blocks ? at : at * (blocks - 1) / (count - 1)) * BLOCK_BYTES;
    for (off_t done = 0; done < BLOCK_BYTES && start + done < size; done += sizeof bytes) {
      long length = read_at(fd, bytes, sizeof bytes, start + done);
      if (length > 0) hash = hash_on(hash, bytes, length);
    }
  }
  return (uint64_t)size << 32 | hash;
}

// Returns how many notes a log has, after appending `note` unless it is NULL, or -1 after an error.
static long use_log(uint64_t key, const Note *note) {
  char name[17];
  // Opening the folder makes NFS forget that it had no such log.
  int folder = open_logs();
  if (folder < 0) return -1;
  int flags = O_CLOEXEC | (note ? O_WRONLY | O_APPEND | O_CREAT : O_RDONLY);
  int fd = open_at(folder, hexadecimal(name, key), flags, 0666);
  long end = fd >= 0 ? syscall(SYS_lseek, fd, 0L, SEEK_END) : errno == ENOENT ? 0 : -1;
  if (note && fd >= 0) {
    // A write beyond `ulimit -f` would kill the program.
    struct rlimit limit;
    int fits = syscall(SYS_prlimit64, 0, RLIMIT_FSIZE, NULL, &limit) == 0 &&
               limit.rlim_cur > (rlim_t)end + RECORD_BYTES;
    int is_written = fits && syscall(SYS_write, fd, note, sizeof *note) == sizeof *note;
    end = is_written ? syscall(SYS_lseek, fd, 0L, SEEK_CUR) : -1;
  }
  if (fd >= 0) syscall(SYS_close, fd);
  syscall(SYS_close, folder);
  return end < 0 ? -1 : end / (long)sizeof *note;
}

typedef struct {
  char action;
  uint64_t key;
  long position;
  uint64_t content;
  long began;
} Mark;

// `fd` gives the path, which a removal does not need.
static __attribute__((noinline)) void record_mark(Mark mark, int fd, const struct stat *file) {
  if (mark.position < 0) return;
  char digits[17];
  Record record;
  begin(&record, 'H', file);
  if (fd >= 0) add_place(&record, fd);
  add(&record, "", 1);
  add(&record, &mark.action, 1);
  uint64_t numbers[] = {mark.key, mark.position, mark.content, mark.began};
  for (size_t at = 0; at < COUNT(numbers); at++) {
    add(&record, " ", 1);
    add(&record, hexadecimal(digits, numbers[at]), 16);
  }
  add(&record, "", 1);
  append(&record);
}

static void mark_read(uint64_t key, int fd, const struct stat *file) {
  long position = use_log(key, NULL);
  if (position > 0) record_mark((Mark){'r', key, position, content_of(fd, file->st_size)}, fd, file);
}

// Returns the file's key, or 0 if no call can have written it.
static uint64_t mark_reading(int fd, const char *path) {
  int saved = errno;
  uint64_t key = 0;
  long since = logged_since(path);
  struct stat file;
  if (since && stat_at(fd, "", &file) && S_ISREG(file.st_mode) && file.st_ctim.tv_sec >= since)
    key = key_of(fd);
  if (key) mark_read(key, fd, &file);
  errno = saved;
  return key;
}

static void after_opening_to_read(int fd, const char *path) {
  read_keys[fd % COUNT(read_keys)] = mark_reading(fd, path);
}

// Another call may have overwritten the file while the program was reading it.
static void before_closing(int fd) {
  uint64_t *slot = &read_keys[fd % COUNT(read_keys)], key = *slot;
  if (key == 0 || fd < 0 || !is_recording()) return;
  int saved = errno;
  struct stat file;
  *slot = 0;
  int reads = (syscall(SYS_fcntl, fd, F_GETFL) & O_ACCMODE) != O_WRONLY;
  if (reads && key_of(fd) == key && stat_at(fd, "", &file)) mark_read(key, fd, &file);
  errno = saved;
}

static uint64_t host_hash(void) {
  struct utsname names;
  return syscall(SYS_uname, &names) ? 0 : hash_on(0, names.nodename, strlen(names.nodename));
}

typedef enum { EMPTIES, REPLACES, REMOVES, MOVES } ChangeKind;

static void note_change(Change *change, ChangeKind kind, const struct stat *file, long since) {
  static int removal_logs;
  uint64_t key = key_of(change->fd), *written = &written_keys[key % COUNT(written_keys)];
  if (key == 0) return;
  int removes = kind >= REMOVES, is_own = *written == key + since;
  if (removes) *written = 0;
  // A file without a log is still its creator's. Deleting a large tree must not make a log per file.
  if ((is_own || removes) && use_log(key, NULL) == 0 &&
      (is_own || removal_logs++ >= MOST_REMOVAL_LOGS)) {
    if (removes) record_mark((Mark){'d', key, 0}, -1, file);
    return;
  }
  change->key = key;
  change->note =
      (Note){host_hash(), file->st_dev, file->st_ino, content_of(change->fd, file->st_size)};
  // Moving a file passes its content on, as reading does.
  if (kind == MOVES)
    record_mark((Mark){'r', key, use_log(key, NULL), change->note.content}, change->fd, file);
  change->position = use_log(key, &change->note);
  record_mark((Mark){'d', key, change->position}, -1, file);
}

static Change before_change(ChangeKind kind, int folder, const char *path) {
  Change change = {.fd = -1};
  int saved = errno, follows = kind == EMPTIES;
  long since = logged_since(path);
  struct stat file;
  if (since && !syscall(SYS_newfstatat, folder, path, &file, follows ? 0 : AT_SYMLINK_NOFOLLOW) &&
      S_ISREG(file.st_mode) && file.st_ctim.tv_sec >= since) {
    // An empty file, as most locks are, need not really be opened.
    int flags = (file.st_size ? O_RDONLY : O_PATH) | O_CLOEXEC | O_NONBLOCK;
    change.fd = open_at(folder, path, flags, 0);
    if (change.fd >= 0 && stat_at(change.fd, "", &file)) note_change(&change, kind, &file, since);
  }
  // The program's own descriptor must get the number that it would have had.
  if (follows && change.fd >= 0) syscall(SYS_close, change.fd), change.fd = -1;
  errno = saved;
  return change;
}

static int end_change(const Change *change, int result) {
  int saved = errno;
  if (change->fd >= 0) syscall(SYS_close, change->fd);
  errno = saved;
  return result;
}

// The note is written again, since another call's whole write may have come in between.
static void after_writing(const Change *change, int fd, const char *path) {
  int saved = errno;
  long since = fd < 0 ? 0 : logged_since(path);
  struct stat file;
  uint64_t key = since && stat_at(fd, "", &file) && S_ISREG(file.st_mode) ? key_of(fd) : 0;
  if (key) {
    written_keys[key % COUNT(written_keys)] = key + since;
    int has_note = change->key == key && change->position > 0;
    long position = use_log(key, has_note ? &change->note : NULL);
    record_mark((Mark){'w', key, position, 0, has_note ? change->position : position}, fd, &file);
  }
  errno = saved;
}

static void after_replacing(const Change *change, int folder, const char *path) {
  int saved = errno;
  int fd = is_watched(path) ? open_at(folder, path, O_PATH | O_NOFOLLOW | O_CLOEXEC, 0) : -1;
  after_writing(change, fd, path);
  if (fd >= 0) syscall(SYS_close, fd);
  errno = saved;
}
