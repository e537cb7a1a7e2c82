// The part of observe.c that gives the records of a container the host's paths, and leaves out the
// image's own files. `container-start.h` describes how the library gets there.

// In a container, the folder of the record file is this, followed by the id of the container.
static const char CONTAINER_FOLDER[] = "/.singularity.d/acme-";

// A mount shows a folder of the host, files that exist only in the container, or something unknown.
enum { WRITABLE = 'w', READ_ONLY = 'r', OF_IMAGE = 'i', UNKNOWN_SOURCE = 'u' };

typedef struct {
  char kind;
  const char *point, *source;  // Without a slash at the end, so the root is "".
} Mount;

// Returns the rest of a path that is `folder` or lies in it, and otherwise NULL.
static const char *path_after(const char *path, const char *folder) {
  size_t length = strlen(folder);
  if (strncmp(path, folder, length) != 0) return NULL;
  return path[length] == '/' || path[length] == 0 ? path + length : NULL;
}

// Returns the entry of `mount_table` after `entry`, or NULL if there is none.
static const char *read_mount(const char *entry, Mount *mount) {
  if (entry[0] == 0) return NULL;
  *mount = (Mount){entry[0], entry + 1, entry + strlen(entry) + 1};
  return mount->source + strlen(mount->source) + 1;
}

static Mount mount_of(const char *path) {
  Mount found = {OF_IMAGE, "", ""}, mount;
  for (const char *entry = mount_table; (entry = read_mount(entry, &mount));)
    if (path_after(path, mount.point) && strlen(mount.point) > strlen(found.point)) found = mount;
  return found;
}

static int is_of_host(Mount mount) { return mount.kind == WRITABLE || mount.kind == READ_ONLY; }

static int is_in_place(Mount mount) {
  return is_of_host(mount) && strcmp(mount.point, mount.source) == 0;
}

static int translates_alike(Mount one, Mount other) {
  return one.point == other.point || (is_in_place(one) && is_in_place(other));
}

static int is_moved(const char *path) {
  if (mount_table == NULL) return 0;
  Mount mount = mount_of(path);
  return mount.kind != OF_IMAGE && !is_in_place(mount);
}

// Adds the host's name for a path, going by its text. Returns whether it has one.
static int add_translated(Record *record, const char *path) {
  Mount mount = mount_of(path);
  if (mount.kind == UNKNOWN_SOURCE) record_gap("mount", mount.point);
  if (!is_of_host(mount)) return 0;
  const char *rest = path + strlen(mount.point);
  add(record, mount.source, strlen(mount.source));
  if (mount.source[0] == 0 && rest[0] == 0) rest = "/";
  add(record, rest, strlen(rest));
  return 1;
}

static __attribute__((noinline)) void record_followed_link(const char *path) {
  Record record;
  begin(&record, 'K', NULL);
  if (!add_translated(&record, path)) return;
  add(&record, "", 1);
  add_link(&record, AT_FDCWD, path);
  add(&record, "", 1);
  append_as_is(&record);
}

enum { FOLLOWS_LAST = 1, RECORDS_LINKS = 2, MOST_LINKS = 40, PATH_BYTES = sizeof(Record){0}.bytes };

// Takes the links and `..` out of a path, which need not exist. Returns 1 if the host would take the
// same way from the path's translation, 0 if not, and -1 if the result is too long.
static int resolve(const char *path, int flags, char *resolved) {
  // What is left to follow is kept at the end, so that the text of a link fits before it.
  char pending[PATH_BYTES], *rest = strcpy(pending + sizeof pending - strlen(path) - 1, path);
  Mount named = mount_of(path);
  int is_alike = 1, links = 0;
  size_t end = resolved[0] = 0;
  while (*(rest += strspn(rest, "/"))) {
    const char *name = rest;
    size_t length = strcspn(name, "/"), parent = end;
    rest += length;
    if (length == 1 && name[0] == '.') continue;
    if (length == 2 && STARTS_WITH(name, "..")) {
      is_alike &= translates_alike(named, mount_of(resolved));
      while (end > 0 && resolved[--end] != '/') continue;
      resolved[end] = 0;
      is_alike &= translates_alike(named, mount_of(resolved));
      continue;
    }
    if (end + length + 2 > PATH_BYTES) return -1;
    resolved[end++] = '/';
    memcpy(resolved + end, name, length);
    resolved[end += length] = 0;
    if ((*rest == 0 && !(flags & FOLLOWS_LAST)) || links == MOST_LINKS) continue;
    long size = syscall(SYS_readlinkat, AT_FDCWD, resolved, pending, rest - pending);
    if (size <= 0) continue;
    if (size == rest - pending) return -1;
    links++;
    if (flags & RECORDS_LINKS) record_followed_link(resolved);
    rest = memmove(rest - size, pending, size);
    is_alike &= translates_alike(named, mount_of(resolved)) && (*rest != '/' || is_in_place(named));
    resolved[end = *rest == '/' ? 0 : parent] = 0;
  }
  return is_alike && translates_alike(named, mount_of(resolved));
}

// Adds a path that leads the host to the same place. It keeps the program's name for it if possible.
// Otherwise the links on the way get records of their own. Returns whether there is such a path.
static __attribute__((noinline)) int add_host_path(Record *record, const char *path, int flags) {
  char resolved[PATH_BYTES];
  int is_alike = resolve(path, flags, resolved);
  if (is_alike < 0) record->length = sizeof record->bytes + 1;
  if (is_alike) return is_alike < 0 || add_translated(record, path);
  resolve(path, flags | RECORDS_LINKS, resolved);
  if (!add_translated(record, resolved)) return 0;
  if (path[strlen(path) - 1] == '/') add(record, "/", 1);
  return 1;
}

// Whether a pattern may lead from `folder` into a mount that is translated in another way.
static int leaves_mount(const char *folder, const char *pattern) {
  Mount own = mount_of(folder), mount;
  pattern += strspn(pattern, "/");
  size_t literal = strcspn(pattern, "*?[/");
  for (const char *entry = mount_table; (entry = read_mount(entry, &mount));) {
    const char *rest = path_after(mount.point, folder);
    if (mount.kind == OF_IMAGE || !rest || !rest[0] || translates_alike(own, mount)) continue;
    if (strncmp(rest + 1, pattern, literal) == 0) return 1;
  }
  return 0;
}

// Translates the folder before the first wildcard, which becomes the literal folder of the record.
static __attribute__((noinline)) int add_host_pattern(Record *record, const char *pattern,
                                                      size_t literal) {
  size_t length = literal + strcspn(pattern + literal, "*?["), start = record->length;
  while (length > 0 && pattern[length] != '/') length--;
  char folder[length + 1], resolved[PATH_BYTES];
  memcpy(folder, pattern, length);
  folder[length] = 0;
  if (resolve(folder, FOLLOWS_LAST, resolved) < 0 || leaves_mount(resolved, pattern + length))
    record_gap("pattern", program_invocation_short_name);
  if (!add_host_path(record, folder, FOLLOWS_LAST)) return 0;
  size_t folder_length = record->length - start;
  add(record, pattern + length, strlen(pattern + length) + 1);
  add(record, record->bytes + start, folder_length);
  return 1;
}

// Translates a whole record. Returns 0 if it is about the image.
static int translate(const Record *record, Record *into) {
  const char *path = record->bytes + strlen(record->bytes) + 1, *second = path + strlen(path) + 1;
  char kind = record->bytes[0];
  into->length = 0;
  if (path[0] != '/' || kind == 'G') {
    add(into, record->bytes, record->length);
    return 1;
  }
  add(into, record->bytes, path - record->bytes);
  if (kind == 'P') {
    if (!add_host_pattern(into, path, STARTS_WITH(path, second) ? strlen(second) : 0)) return 0;
  } else {
    int has_real_path = strchr("RUXWAJ", kind) && second[0] == '/';
    int flags = has_real_path || !strchr("WDMFKZ", kind) ? FOLLOWS_LAST : 0;
    int is_real = kind == 'H' || (has_real_path && strcmp(path, second) == 0);
    if (!(is_real ? add_translated(into, path) : add_host_path(into, path, flags))) return 0;
    add(into, "", 1);
    if (!has_real_path && kind != 'M') add(into, second, strlen(second));
    else if (!(kind == 'M' ? add_host_path(into, second, 0) : add_translated(into, second))) return 0;
  }
  add(into, "", 1);
  return 1;
}

static __attribute__((noinline)) void append_translated(const Record *record) {
  Record translated;
  if (translate(record, &translated)) append_as_is(&translated);
}

// Python's hooks pass their records through this in a container.
void acme_append_record(const char *bytes, unsigned length) {
  Record record;
  record.length = 0;
  add(&record, bytes, length);
  append(&record);
}

// Python asks this about the paths of its modules.
int acme_is_in_place(const char *path) { return is_in_place(mount_of(path)); }

// Opens a folder of the host wherever the container can write to it. Returns -1 if it cannot.
static int open_host_folder(const char *folder) {
  Mount mount;
  for (const char *entry = mount_table; (entry = read_mount(entry, &mount));) {
    const char *rest = mount.kind == WRITABLE ? path_after(folder, mount.source) : NULL;
    if (rest == NULL) continue;
    char path[strlen(mount.point) + strlen(rest) + 1];
    stpcpy(stpcpy(path, mount.point), rest);
    if (mount_of(path).point == mount.point) return open_unrecorded(path, O_RDONLY | O_DIRECTORY);
  }
  return -1;
}
