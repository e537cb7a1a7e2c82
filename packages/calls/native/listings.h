// The part of observe.c that wraps the functions which list folders. Within the C library they do
// not call each other through the wrappers, so each needs its own.

// `fd` is the folder that `path` leads to, or -1 if it is not open.
static void record_listing(int folder, const char *path, int fd) {
  if (!is_watched(path)) return;
  int saved = errno;
  struct stat found;
  if (fd >= 0 ? !stat_at(fd, "", &found) : !stat_at(folder, path, &found))
    record_if_absent(folder, path);
  else if (S_ISDIR(found.st_mode)) record_path('L', &found, folder, path, "");
  else record_found(folder, path, &found);
  errno = saved;
}

WRAP(DIR *, opendir, (const char *path)) {
  DIR *listing = NEXT(opendir)(path);
  if (listing == NULL) record_if_no_folder(AT_FDCWD, path);
  else if (!is_module_search(path, __builtin_return_address(0)))
    record_listing(AT_FDCWD, path, dirfd(listing));
  return listing;
}

WRAP(DIR *, fdopendir, (int fd)) {
  DIR *listing = NEXT(fdopendir)(fd);
  if (listing == NULL || !is_recording()) return listing;
  int saved = errno;
  struct stat found;
  if (stat_at(fd, "", &found) && found.st_nlink > 0) {
    Record record;
    begin(&record, 'L', &found);
    const char *path = record.bytes + record.length;
    add_place(&record, fd);
    add(&record, "\0", 2);
    if (record.length > sizeof record.bytes || !is_installed(path)) append(&record);
  }
  errno = saved;
  return listing;
}

// The version is taken first, so that it is not newer than the entries.
#define WRAP_SCANDIR(name)                                                             \
  WRAP(int, name, (const char *path, void *entries, void *filter, void *compare)) {    \
    start();                                                                           \
    record_listing(AT_FDCWD, path, -1);                                                \
    return NEXT(name)(path, entries, filter, compare);                                 \
  }
#define WRAP_SCANDIRAT(name)                                                                    \
  WRAP(int, name, (int folder, const char *path, void *entries, void *filter, void *compare)) { \
    start();                                                                                    \
    record_listing(folder, path, -1);                                                           \
    return NEXT(name)(folder, path, entries, filter, compare);                                  \
  }

// Patterns

static void add_literal(Record *record, char letter) {
  if (strchr("*?[", letter)) add(record, (char[]){'[', letter, ']'}, 3);
  else add(record, &letter, 1);
}

// Adds a set such as [a-z], and returns its last letter. Returns NULL if our syntax cannot say it.
static const char *add_set(Record *record, const char *start) {
  int is_negated = start[1] == '!' || start[1] == '^';
  const char *first = start + 1 + is_negated, *end = first + (*first == ']');
  end += strcspn(end, "]/");
  if (*end != ']') {
    add_literal(record, '[');
    return start;
  }
  for (const char *at = first; at < end; at++)
    if (*at == '\\' || (*at == '[' && strchr(":.=", at[1]))) return NULL;
  add(record, "[!", 1 + is_negated);
  add(record, first, end + 1 - first);
  return end;
}

// Translates a pattern of `glob`. Returns whether our syntax can say it.
static int add_pattern(Record *record, const char *pattern, int flags) {
  for (const char *at = pattern; *at; at++) {
    if (*at == '\\' && at[1] && !(flags & GLOB_NOESCAPE)) add_literal(record, *++at);
    else if (*at == '[') at = add_set(record, at);
    // For `glob`, ** is no more than *.
    else if (*at != '*' || at[1] != '*') add(record, at, 1);
    if (at == NULL) return 0;
  }
  return 1;
}

// Begins a record with `home`, or with the working directory if the pattern is relative. Returns
// the length of that folder.
static size_t begin_pattern(Record *record, const char *pattern, const char *home) {
  begin(record, 'P', NULL);
  if (home) add(record, home, strlen(home));
  else if (pattern[0] != '/') add_place(record, AT_FDCWD);
  size_t length = record->length - sizeof "P";
  if (pattern[0] != '/') add(record, "/", 1);
  return length;
}

static void end_pattern(Record *record, size_t folder_length) {
  add(record, "", 1);
  add(record, record->bytes + sizeof "P", folder_length);
  add(record, "", 1);
  append(record);
}

// Returns whether the pattern could be recorded.
static int record_pattern(const char *pattern, int flags) {
  const char *home = NULL;
#ifdef GLOB_BRACE
  if (flags & GLOB_BRACE && strchr(pattern, '{')) return 0;
#endif
#ifdef GLOB_TILDE
  if (flags & (GLOB_TILDE | GLOB_TILDE_CHECK) && pattern[0] == '~') {
    home = getenv("HOME");
    if (*++pattern != '/' || home == NULL || home[0] != '/') return 0;
  }
#endif
  Record record;
  size_t folder_length = begin_pattern(&record, pattern, home);
  if (!add_pattern(&record, pattern, flags)) return 0;
  end_pattern(&record, folder_length);
  return 1;
}

static void record_glob(const char *pattern, int flags) {
  int saved = errno;
  start();
  if (is_watched(pattern) && !record_pattern(pattern, flags))
    record_gap("pattern", program_invocation_short_name);
  errno = saved;
}

static void record_tree(const char *path) {
  int saved = errno;
  start();
  if (is_watched(path)) {
    Record record;
    size_t folder_length = begin_pattern(&record, path, NULL), length = strlen(path);
    while (length > 0 && path[length - 1] == '/') length--;
    for (size_t at = 0; at < length; at++) add_literal(&record, path[at]);
    add(&record, "/**/*", 5);
    end_pattern(&record, folder_length);
  }
  errno = saved;
  // The root may be a file.
  record_found(AT_FDCWD, path, NULL);
}

#define WRAP_GLOB(name, symbol)                                                          \
  WRAP_AS(int, name, symbol, (const char *pattern, int flags, void *fail, void *found)) { \
    record_glob(pattern, flags);                                                         \
    return NEXT(name)(pattern, flags, fail, found);                                      \
  }

#define WRAP_WALKS(ftw, nftw)                                                \
  WRAP(int, ftw, (const char *path, void *visit, int depth)) {               \
    record_tree(path);                                                       \
    return NEXT(ftw)(path, visit, depth);                                    \
  }                                                                          \
  WRAP(int, nftw, (const char *path, void *visit, int depth, int flags)) {   \
    record_tree(path);                                                       \
    return NEXT(nftw)(path, visit, depth, flags);                            \
  }

#define WRAP_FTS(name)                                                       \
  WRAP(void *, name, (char *const *paths, int options, void *compare)) {     \
    void *walk = NEXT(name)(paths, options, compare);                        \
    for (; walk && *paths; paths++) record_tree(*paths);                     \
    return walk;                                                             \
  }

WRAP_SCANDIR(scandir)
WRAP_WALKS(ftw, nftw)
#ifdef __GLIBC__
WRAP_SCANDIR(scandir64)
WRAP_SCANDIRAT(scandirat)
WRAP_SCANDIRAT(scandirat64)
WRAP_WALKS(ftw64, nftw64)
WRAP_FTS(fts_open)
WRAP_FTS(fts64_open)

// The `glob` of glibc 2.27 calls gl_lstat, which programs that were built for the older one may
// leave unset, as make does. So each program keeps its version.
#define WRAP_GLOBS(name)                                                \
  WRAP_GLOB(name, "acme_new_" #name)                                    \
  WRAP_GLOB(old_##name, "acme_old_" #name)                              \
  __asm__(".symver acme_new_" #name ", " #name "@@GLIBC_2.27\n"         \
          ".symver acme_old_" #name ", " #name "@" OLDEST_GLIBC);
WRAP_GLOBS(glob)
WRAP_GLOBS(glob64)
#else
WRAP_GLOB(glob, "glob")
#endif
