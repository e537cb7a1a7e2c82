// The part of observe.c that copies a call's records into the run folder before the call changes a
// file, since the record file is lost with a killed job. `watch/trails.ts` explains these "trails".
//
// A trail is a stretch of the record file, in the same order, so processes may copy at the same time.
// A marker beside the record file has the trail's name, and says how far it goes.

// In a longer trail, reads are copied only along with the next change.
enum { EAGER_TRAIL_BYTES = 1 << 18 };

typedef struct {
  long start, end;
} Stretch;

// The call that Python is running. Asking the environment each time would race with other threads.
static char task_id[16];

static void set_task_id(const char *value) {
  int is_number = value && strlen(value) < sizeof task_id && !value[strspn(value, "0123456789")];
  strcpy(task_id, is_number ? value : "");
}

WRAP(int, setenv, (const char *name, const char *value, int replaces)) {
  __typeof__(&our_setenv) set = NEXT(setenv);
  if (name && strcmp(name, "ACME_TASK_ID") == 0) set_task_id(value);
  return set(name, value, replaces);
}

static char *logs_link(char *into) { return strcat(strcpy(into, records_path), ".logs"); }

static __attribute__((noinline)) int open_logs_in_container(const char *link) {
  char folder[PATH_BYTES] = {0};
  if (syscall(SYS_readlinkat, AT_FDCWD, link, folder, sizeof folder - 1) <= 0) return -1;
  errno = 0;
  int fd = open_host_folder(folder);
  // A gap would be copied to the trail, which is what has failed.
  if (fd < 0 && errno != ENOENT) mark_incomplete();
  return fd;
}

// Opens the folder of the trails and overwrite logs. Returns -1 if there is none.
static int open_logs(void) {
  char link[sizeof records_path + 8];
  logs_link(link);
  return mount_table ? open_logs_in_container(link) : open_unrecorded(link, O_RDONLY | O_DIRECTORY);
}

static int has_logs(void) {
  char link[sizeof records_path + 8];
  if (mount_table == NULL) return syscall(SYS_faccessat, AT_FDCWD, logs_link(link), F_OK) == 0;
  int folder = open_logs();
  return folder >= 0 && syscall(SYS_close, folder) == 0;
}

static int ends_with(const char *text, const char *end) {
  return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

// The name of a program's record file has the number of its call.
static char *marker_path(char *into) {
  if (!ends_with(records_path, ".records")) return NULL;
  strcpy(into, records_path)[strlen(records_path) - strlen(".records")] = 0;
  if (strstr(name_of(into), ".call-")) return into;
  return task_id[0] ? strcat(strcat(into, ".python-"), task_id) : NULL;
}

// Python overwrites the records of earlier calls with zeros. No record has eight in a row.
static long first_record_at(int records, long size) {
  long low = 0;
  for (long high = size; low < high;) {
    uint64_t bytes = 0;
    long middle = (low + high) / 2;
    read_at(records, &bytes, sizeof bytes, middle);
    if (bytes == 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

// On the host this makes do with one request to the file server. `path` is room for that.
static int open_trail(const char *name, char *path) {
  int flags = O_WRONLY | O_CREAT | O_CLOEXEC;
  if (!mount_table) return open_at(AT_FDCWD, strcat(strcat(logs_link(path), "/"), name), flags, 0666);
  int folder = open_logs(), trail = folder < 0 ? -1 : open_at(folder, name, flags, 0666);
  if (folder >= 0) syscall(SYS_close, folder);
  return trail;
}

// Copies the rest of the records, and after them `next`, which the next copy will overwrite.
static int copy_records(int records, const char *name, Stretch *copied, const Record *next) {
  char bytes[1024];
  struct rlimit limit;
  // A write beyond `ulimit -f` would kill the program.
  if (syscall(SYS_prlimit64, 0, RLIMIT_FSIZE, NULL, &limit) != 0) return 0;
  if (limit.rlim_cur < 2 * RECORD_BYTES) return 0;
  int trail = open_trail(name, bytes), is_whole = trail >= 0;
  for (long count; is_whole && (count = read_at(records, bytes, sizeof bytes, copied->end)) > 0;) {
    is_whole = syscall(SYS_pwrite64, trail, bytes, count, copied->end - copied->start) == count;
    copied->end += count;
  }
  if (is_whole && next)
    syscall(SYS_pwrite64, trail, next->bytes, next->length, copied->end - copied->start);
  if (trail >= 0) syscall(SYS_close, trail);
  return is_whole;
}

// Whether this process has announced a change before in the same trail, as a loop that appends does.
static int is_repeated(const Record *change, const Stretch *copied) {
  static unsigned hints[64];
  unsigned hash = hash_of(change->bytes, change->length) + copied->start;
  return __atomic_exchange_n(&hints[hash % COUNT(hints)], hash, __ATOMIC_RELAXED) == hash;
}

// Brings the trail up to date. It is begun only if `begins` is set.
static __attribute__((noinline)) void extend_trail(int begins, const Record *change) {
  char path[sizeof records_path + 32];
  if (is_srun || (begins && !has_logs())) return;
  if (marker_path(path) == NULL) return;
  int marker = open_at(AT_FDCWD, path, O_RDWR | O_CLOEXEC | (begins ? O_CREAT : 0), 0600);
  if (marker < 0) return;
  int records = open_unrecorded(records_path, O_RDONLY);
  long size = syscall(SYS_lseek, records, 0L, SEEK_END);
  Stretch copied;
  int is_new = read_at(marker, &copied, sizeof copied, 0) != sizeof copied;
  if (is_new) copied.start = copied.end = first_record_at(records, size);
  int is_eager = copied.end - copied.start < EAGER_TRAIL_BYTES;
  int is_due = change ? !is_repeated(change, &copied) || !is_eager : is_eager && copied.end < size;
  if (size >= 0 && (is_new || is_due) && copy_records(records, name_of(path), &copied, change))
    syscall(SYS_pwrite64, marker, &copied, sizeof copied, 0L);
  if (records >= 0) syscall(SYS_close, records);
  syscall(SYS_close, marker);
}

// No call continues from these, so they need no trail.
static int is_checkpoint_name(const char *path) {
  return is_watched(path) && !strstr(path, "__pycache__/") && !ends_with(path, ".log");
}

// A file that is still open may come to hold what the call reads later.
static void after_recording(const Record *record) {
  const char *path = record->bytes + strlen(record->bytes) + 1;
  char kind = record->bytes[0];
  if (kind == 'G' || (strchr("RUXNTLPKB", kind) && !is_installed(path)))
    extend_trail(kind == 'U' && is_checkpoint_name(path), NULL);
}

static __attribute__((noinline)) void announce_translated(const Record *change) {
  Record translated;
  if (translate(change, &translated) && translated.length <= sizeof translated.bytes)
    extend_trail(1, &translated);
}

// Call it before the change. `from` is the old name for the kind M, and otherwise NULL.
static __attribute__((noinline)) void announce(char kind, int folder, const char *path,
                                               int from_folder, const char *from) {
  if (!is_checkpoint_name(path)) return;
  int saved = errno;
  Record record;
  begin(&record, kind, NULL);
  add_path(&record, folder, path);
  if (from) add_path(&record, from_folder, from);
  else add(&record, "", 1);
  if (record.length <= sizeof record.bytes)
    mount_table ? announce_translated(&record) : extend_trail(1, &record);
  errno = saved;
}
