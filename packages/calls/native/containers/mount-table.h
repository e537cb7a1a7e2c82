// The part of observe.c that finds out which folders of the host a container's mounts show. The
// kernel tells the device of each mount, and which folder of that device it starts at. A mount of
// the host with the same device gives that folder a path.

enum { MOUNTS_BYTES = 1 << 24, MOST_MOUNTS = 1 << 14, CONTAINER_PATH_BYTES = sizeof records_path + 96 };

// A line of /proc/self/mountinfo.
typedef struct {
  const char *id, *parent_id, *device, *root, *point, *options, *type;
  int parent;  // An index, or -1.
} MountLine;

typedef struct {
  MountLine lines[MOST_MOUNTS];
  int count;
} MountLines;

// Names one of a container's files, which are in a folder beside the record file.
static char *container_file(char *into, const char *id, const char *ending) {
  snprintf(into, CONTAINER_PATH_BYTES, "%s.containers/%s%s", records_path, id, ending);
  return into;
}

// Pages that are not used cost nothing. An allocator may not be ready yet.
static void *reserve(size_t size) {
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
  void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, flags, -1, 0);
  return memory == MAP_FAILED ? NULL : memory;
}

// Reads a whole file as a string. Returns its length, or -1.
static long read_text(const char *path, char *into, size_t room) {
  int fd = open_unrecorded(path, O_RDONLY);
  if (fd < 0) return -1;
  long length = 0, count;
  while ((count = syscall(SYS_read, fd, into + length, room - 1 - length)) > 0) length += count;
  syscall(SYS_close, fd);
  into[length] = 0;
  return count < 0 || length == (long)room - 1 ? -1 : length;
}

static int write_new_file(const char *path, const char *bytes, size_t length) {
  // A write beyond `ulimit -f` would kill the program.
  struct rlimit limit;
  if (syscall(SYS_prlimit64, 0, RLIMIT_FSIZE, NULL, &limit) != 0 || limit.rlim_cur < length) return 0;
  int fd = open_at(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return 0;
  int is_written = syscall(SYS_write, fd, bytes, length) == (long)length;
  syscall(SYS_close, fd);
  return is_written;
}

// Decodes escapes such as \040, and removes a slash at the end.
static char *decoded_path(char *path) {
  char *end = path;
  for (const char *at = path; *at; at++) {
    int is_escape = at[0] == '\\' && strspn(at + 1, "01234567") >= 3;
    *end++ = is_escape ? (at[1] & 7) << 6 | (at[2] & 7) << 3 | (at[3] & 7) : *at;
    at += is_escape ? 3 : 0;
  }
  end[end > path && end[-1] == '/' ? -1 : 0] = 0;
  return path;
}

static int parse_mount(char *text, MountLine *line) {
  char *fields[6], *rest = strstr(text, " - ");
  if (rest == NULL) return 0;
  rest += strlen(" - ");
  for (size_t at = 0; at < COUNT(fields); at++)
    if ((fields[at] = strsep(&text, " ")) == NULL) return 0;
  char *type = strsep(&rest, " "), *source = strsep(&rest, " "), *root = fields[3];
  // NFS shows "/" as the root of every mount, and has the folder in its source, after the server.
  char *exported = source && STARTS_WITH(type, "nfs") ? strstr(source, ":/") : NULL;
  if (exported && strcmp(root, "/") == 0) root = exported + 1;
  *line = (MountLine){fields[0], fields[1], fields[2], decoded_path(root), decoded_path(fields[4]),
                      fields[5], type,      -1};
  return 1;
}

static int parse_mounts(char *text, MountLines *mounts) {
  for (char *line; (line = strsep(&text, "\n")) && line[0];)
    if (mounts->count == MOST_MOUNTS || !parse_mount(line, &mounts->lines[mounts->count++])) return 0;
  for (MountLine *line = mounts->lines; line < mounts->lines + mounts->count; line++)
    for (int at = 0; at < mounts->count && line->parent < 0; at++)
      if (line != &mounts->lines[at] && strcmp(line->parent_id, mounts->lines[at].id) == 0)
        line->parent = at;
  return 1;
}

// Finds the mount that a path is on as the kernel does, since one mount may hide others.
static const MountLine *line_of(const MountLines *mounts, const char *path) {
  for (int current = -1;;) {
    const MountLine *first = NULL;
    for (const MountLine *line = mounts->lines; line < mounts->lines + mounts->count; line++) {
      if (line->parent != current || !path_after(path, line->point)) continue;
      if (first == NULL || strlen(line->point) <= strlen(first->point)) first = line;
    }
    if (first == NULL) return current < 0 ? NULL : &mounts->lines[current];
    current = first - mounts->lines;
  }
}

// Finds the host's path of a container's mount. Of several, it prefers the same path, then one on the
// mount of the working directory, and then the nearest. Returns whether there is any.
static int find_source(const MountLine *inner, const MountLines *host, const MountLine *working,
                       char *source) {
  long best = -1;
  for (const MountLine *line = host->lines; line < host->lines + host->count; line++) {
    const char *rest = strcmp(line->device, inner->device) ? NULL : path_after(inner->root, line->root);
    char path[PATH_MAX];
    if (!rest || snprintf(path, sizeof path, "%s%s", line->point, rest) >= PATH_MAX) continue;
    long rank = strcmp(path, inner->point) == 0 ? 2 * PATH_MAX
                : line == working               ? PATH_MAX
                                                : (long)strlen(line->root);
    if (rank <= best || line_of(host, path) != line) continue;
    best = rank;
    strcpy(source, path);
  }
  return best >= 0 && !strstr(inner->root, "//deleted");
}

// Apptainer makes file systems of these types for images, overlays, and folders that end with it.
static int is_private(const MountLine *inner, const MountLines *host) {
  static const char *const types[] = {
      "tmpfs", "ramfs",  "overlay",  "squashfs", "ext3",    "proc",
      "sysfs", "devpts", "mqueue",   "fuse.squashfuse",     "fuse.squashfuse_ll",
      "fuse.fuse-overlayfs",         "fuse.fuse2fs",        "fuse.ext4",
  };
  for (int at = 0; at < host->count; at++)
    if (strcmp(host->lines[at].device, inner->device) == 0) return 0;
  for (size_t at = 0; at < COUNT(types); at++)
    if (strcmp(inner->type, types[at]) == 0) return 1;
  return 0;
}

// Every image has this file.
static const char BASE_SCRIPT[] = "/.singularity.d/env/99-base.sh";

// Without an overlay, the parts of an image that is a folder on the host are mounted one by one.
static int find_image_folder(const MountLines *inner, const MountLines *host,
                             const MountLine *working, char *folder) {
  const MountLine *line = line_of(inner, BASE_SCRIPT);
  if (!line || !find_source(line, host, working, folder) || !ends_with(folder, line->point)) return 0;
  folder[strlen(folder) - strlen(line->point)] = 0;
  return folder[0] != 0;
}

// Fills a table of MOUNTS_BYTES zeros from the texts of both sides. Returns its length, or 0.
static size_t fill_mount_table(char *table, char *inner_text, char *host_text, const char *cwd) {
  char image[PATH_MAX], source[PATH_MAX], *end = table;
  MountLines *host = reserve(sizeof *host), *inner = reserve(sizeof *inner);
  if (!host || !inner || !parse_mounts(host_text, host) || !parse_mounts(inner_text, inner)) return 0;
  const MountLine *working = line_of(host, cwd);
  int has_image = find_image_folder(inner, host, working, image);
  for (const MountLine *line = inner->lines; line < inner->lines + inner->count; line++) {
    if (line->point[0] == 0 || line_of(inner, line->point) != line) continue;
    if (end + strlen(line->point) + PATH_MAX + 3 > table + MOUNTS_BYTES) return 0;
    int has_source = find_source(line, host, working, source);
    if (has_source ? has_image && path_after(source, image) : is_private(line, host)) *end = OF_IMAGE;
    else *end = !has_source ? UNKNOWN_SOURCE : STARTS_WITH(line->options, "rw") ? WRITABLE : READ_ONLY;
    end = stpcpy(stpcpy(end + 1, line->point) + 1, has_source ? source : "") + 1;
  }
  return end + 1 - table;
}

// Stores the table of this container. The host's file has its working directory, and then its mounts.
static int make_mount_table(const char *id) {
  char path[CONTAINER_PATH_BYTES];
  char *host = reserve(MOUNTS_BYTES), *inner = reserve(MOUNTS_BYTES), *table = reserve(MOUNTS_BYTES);
  if (!host || !inner || !table) return 0;
  if (read_text(container_file(path, id, ".host"), host, MOUNTS_BYTES) < 0) return 0;
  if (read_text("/proc/self/mountinfo", inner, MOUNTS_BYTES) < 0) return 0;
  syscall(SYS_unlinkat, AT_FDCWD, path, 0);
  size_t length = fill_mount_table(table, inner, host + strlen(host) + 1, host);
  return length > 0 && write_new_file(container_file(path, id, ".mounts"), table, length);
}

static const char *map_mount_table(const char *id) {
  char path[CONTAINER_PATH_BYTES];
  struct stat file;
  int fd = open_unrecorded(container_file(path, id, ".mounts"), O_RDONLY);
  if (fd < 0) return NULL;
  void *table = MAP_FAILED;
  if (stat_at(fd, "", &file)) table = mmap(NULL, file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
  syscall(SYS_close, fd);
  return table == MAP_FAILED ? NULL : table;
}

// Prepares a process in a container. `is_probe` is set for the one that `container-entry.sh` starts.
static __attribute__((noinline)) void start_in_container(int is_probe) {
  char id[64] = {0};
  const char *start = records_path + strlen(CONTAINER_FOLDER);
  if (strcspn(start, "/") < sizeof id) memcpy(id, start, strcspn(start, "/"));
  if (!is_probe || make_mount_table(id)) mount_table = map_mount_table(id);
  if (mount_table == NULL) {
    record_gap("library", program_invocation_short_name);
    is_stopped = 1;
  } else if (!is_probe) {
    record_words("G entered", "", id);
  }
}
