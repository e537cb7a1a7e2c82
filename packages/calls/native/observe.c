// A library for LD_PRELOAD that appends a record to the file $ACME_FILE_RECORDS whenever a program
// opens, executes, renames or removes a file. `src/observe` compiles it, which defines LAUNCHERS and
// RECORD_BYTES, and interprets the records.
//
// A record is three strings that each end in NUL: a head, a path and a second path.
//
//   head                                     path         second path
//   R, U or X, and the file's version        as given     without links   read, updated, executed
//   W, N or D                                as given     without links   written, not found, deleted
//   M                                        new name     old name        moved
//   G and a reason                           program      (empty)         is not observed
//
// It must never change what a program does:
// - Recording uses bare system calls and a small stack buffer. It keeps errno, holds no lock and no
//   descriptor, and is safe in a signal handler and after vfork.
// - If a record is lost, the record file is made executable, which works even on a full disk.
// - Our variables are removed before any program is executed that might not load the library.
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

_Static_assert(sizeof(long) == 8, "only 64-bit systems are supported");
#define COUNT(array) (sizeof(array) / sizeof *(array))
#define STARTS_WITH(text, start) (strncmp(text, start, strlen(start)) == 0)
// The function that a program would have called without us. It may be another preloaded library's.
#define NEXT(name) ((__typeof__(&name))next(&next_##name, #name))

// From <linux/prctl.h>, which is not always installed.
enum { PR_SET_SECCOMP = 22, PR_SET_NO_NEW_PRIVS = 38 };

static const char PRELOAD[] = "LD_PRELOAD=", RECORDS[] = "ACME_FILE_RECORDS=";
static char records_path[256];  // Empty if this process records nothing.
static const char *library_path = "", *loader_path = "";
static int is_sandboxed, has_libseccomp;
static pid_t first_pid;

static void *next(void **known, const char *name) {
  if (*known != NULL) return *known;
  void *found = dlsym(RTLD_NEXT, name);
#if defined __GLIBC__ && __GLIBC_MINOR__ < 36
  // These releases return the oldest version of a symbol.
  if (STARTS_WITH(name, "posix_spawn")) found = dlvsym(RTLD_NEXT, name, "GLIBC_2.15") ?: found;
#endif
  dlerror();
  return *known = found;
}

static int open_unrecorded(const char *path, int flags) {
  return syscall(SYS_openat, AT_FDCWD, path, flags | O_CLOEXEC | O_NONBLOCK);
}
static long read_at(int fd, void *into, size_t size, off_t at) {
  return syscall(SYS_pread64, fd, into, size, at);
}

// Writing records

typedef struct { char bytes[2560]; size_t length; } Record;

static void add(Record *record, const char *text, size_t length) {
  if (record->length + length <= sizeof record->bytes)
    memcpy(record->bytes + record->length, text, length);
  record->length += length;
}

static char *decimal(char *end, unsigned long number) {
  do *--end = '0' + number % 10; while (number /= 10);
  return end;
}

// Adds the path of a descriptor, or of the working directory.
static void add_place(Record *record, int fd) {
  char link[40] = {0}, *start = decimal(link + 39, fd) - 14, *end = record->bytes + record->length;
  long room = (long)sizeof record->bytes - (long)record->length, length = -1;
  memcpy(start, "/proc/self/fd/", 14);
  if (room > 0 && fd == AT_FDCWD) length = syscall(SYS_getcwd, end, room) - 1;
  else if (room > 0) length = syscall(SYS_readlinkat, AT_FDCWD, start, end, room);
  record->length += length > 0 ? (size_t)length : sizeof record->bytes;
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

static void append(const Record *record) {
  // Where recent records were written. This is only a hint, so threads may race for it.
  static unsigned offsets[4096];
  int fd = record->length > sizeof record->bytes ? -1 : open_unrecorded(records_path, O_RDWR | O_APPEND);
  int is_stored = 0;
  if (fd >= 0) {
    unsigned hash = 0;
    for (size_t at = 0; at < record->length; at++) hash = hash * 31 + record->bytes[at];
    unsigned *offset = &offsets[hash % COUNT(offsets)];
    struct rlimit limit;
    is_stored = *offset > 0 && is_stored_at(fd, *offset - 1, record);
    // A write beyond `ulimit -f` would kill the program.
    if (!is_stored && getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur >= 2 * RECORD_BYTES) {
      long end = syscall(SYS_lseek, fd, 0L, SEEK_END);
      *offset = end + 1;
      is_stored = end < RECORD_BYTES &&
                  syscall(SYS_write, fd, record->bytes, record->length) == (long)record->length;
    }
    syscall(SYS_close, fd);
  }
  if (!is_stored) syscall(SYS_fchmodat, AT_FDCWD, records_path, 0700);
}

static int is_recording(void) { return records_path[0] != 0 && !is_sandboxed; }

// `fd` is the file that `path` leads to, or -1 if it is not open.
static void record_file(char kind, int folder, const char *path, int fd) {
  if (!is_recording() || STARTS_WITH(path, "/proc/") || STARTS_WITH(path, "/sys/")) return;
  int saved = errno, has_version = strchr("RUX", kind) != NULL;
  struct stat found = {.st_mode = S_IFREG, .st_nlink = 1};
  int failed = fd >= 0 ? fstat(fd, &found) : has_version && fstatat(folder, path, &found, 0);
  if (!failed && S_ISREG(found.st_mode) && found.st_nlink > 0) {
    Record record;
    record.length = 0;
    add(&record, &kind, 1);
    unsigned long version[] = {found.st_size, found.st_mtim.tv_sec, found.st_mtim.tv_nsec, found.st_ino,
                               found.st_ctim.tv_sec, found.st_ctim.tv_nsec, found.st_dev};
    for (size_t at = 0; has_version && at < COUNT(version); at++) {
      char digits[24], *start = decimal(digits + 24, version[at]);
      *--start = ' ';
      add(&record, start, digits + 24 - start);
    }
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

static int record_move(int result, int from_folder, const char *from, int to_folder, const char *to) {
  if (result != 0 || !is_recording()) return result;
  int saved = errno;
  Record record = {"M", 2};
  add_path(&record, to_folder, to);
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

#include "exec-checks.h"

// Declares `gap`, and `passed`: the environment for the program. Copies are on the stack, for vfork.
#define PREPARE_EXEC(file, searches, env)                                                   \
  int saved = errno;                                                                        \
  const char *gap = is_sandboxed ? "" : command_gap(file, searches) ?: environment_gap(env); \
  char *copy[gap ? count_of(env) + 1 : 1];                                                  \
  char preload[gap ? sizeof PRELOAD + strlen(value_of(env, PRELOAD) ?: "") : 1];            \
  char *const *passed = gap ? without_ours(env, copy, preload) : env;                       \
  if (gap && gap[0]) record_gap(gap, file);                                                 \
  errno = saved

// The wrappers

// Looks up the next function at the start, because dlsym is not safe in a signal handler.
#define WRAP(type, name, parameters)                                                  \
  static void *next_##name;                                                           \
  __attribute__((constructor)) static void find_##name(void) { next(&next_##name, #name); } \
  type name parameters
#define MODE_AFTER(flags)                                     \
  va_list rest;                                               \
  va_start(rest, flags);                                      \
  int has_mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE; \
  mode_t mode = has_mode ? va_arg(rest, mode_t) : 0;          \
  va_end(rest)
#define WRAP_OPENERS(open, openat, creat, fopen, freopen, mkstemp, mkostemp, truncate)                  \
  WRAP(int, open, (const char *path, int flags, ...)) {                                                 \
    MODE_AFTER(flags);                                                                                  \
    return record_open(NEXT(open)(path, flags, mode), AT_FDCWD, path, flags);                           \
  }                                                                                                     \
  WRAP(int, openat, (int folder, const char *path, int flags, ...)) {                                   \
    MODE_AFTER(flags);                                                                                  \
    return record_open(NEXT(openat)(folder, path, flags, mode), folder, path, flags);                   \
  }                                                                                                     \
  WRAP(int, creat, (const char *path, mode_t mode)) {                                                   \
    return record_open(NEXT(creat)(path, mode), AT_FDCWD, path, O_WRONLY);                              \
  }                                                                                                     \
  WRAP(FILE *, fopen, (const char *path, const char *mode)) {                                           \
    return record_stream(NEXT(fopen)(path, mode), path, mode);                                          \
  }                                                                                                     \
  WRAP(FILE *, freopen, (const char *path, const char *mode, FILE *stream)) {                           \
    return record_stream(NEXT(freopen)(path, mode, stream), path, mode);                                \
  }                                                                                                     \
  WRAP(int, mkstemp, (char *path)) { return record_change(NEXT(mkstemp)(path), 'W', AT_FDCWD, path); }  \
  WRAP(int, mkostemp, (char *path, int flags)) {                                                        \
    return record_change(NEXT(mkostemp)(path, flags), 'W', AT_FDCWD, path);                             \
  }                                                                                                     \
  WRAP(int, truncate, (const char *path, off_t size)) {                                                 \
    return record_change(NEXT(truncate)(path, size), 'W', AT_FDCWD, path);                              \
  }
#define WRAP_FORTIFIED(open, openat)                                                  \
  WRAP(int, open, (const char *path, int flags)) {                                    \
    return record_open(NEXT(open)(path, flags), AT_FDCWD, path, flags);               \
  }                                                                                   \
  WRAP(int, openat, (int folder, const char *path, int flags)) {                      \
    return record_open(NEXT(openat)(folder, path, flags), folder, path, flags);       \
  }

WRAP_OPENERS(open, openat, creat, fopen, freopen, mkstemp, mkostemp, truncate)
#ifdef __GLIBC__
WRAP_OPENERS(open64, openat64, creat64, fopen64, freopen64, mkstemp64, mkostemp64, truncate64)
WRAP_FORTIFIED(__open_2, __openat_2)
WRAP_FORTIFIED(__open64_2, __openat64_2)
#endif

WRAP(int, rename, (const char *from, const char *to)) {
  return record_move(NEXT(rename)(from, to), AT_FDCWD, from, AT_FDCWD, to);
}
WRAP(int, renameat, (int a, const char *from, int b, const char *to)) {
  return record_move(NEXT(renameat)(a, from, b, to), a, from, b, to);
}
#if __GLIBC_MINOR__ >= 28
WRAP(int, renameat2, (int a, const char *from, int b, const char *to, unsigned flags)) {
  return record_move(NEXT(renameat2)(a, from, b, to, flags), a, from, b, to);
}
#endif
WRAP(int, remove, (const char *path)) { return record_change(NEXT(remove)(path), 'D', AT_FDCWD, path); }
WRAP(int, unlink, (const char *path)) { return record_change(NEXT(unlink)(path), 'D', AT_FDCWD, path); }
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
  return record_change(record_change(NEXT(link)(from, to), 'R', AT_FDCWD, from), 'W', AT_FDCWD, to);
}
WRAP(int, linkat, (int a, const char *from, int b, const char *to, int flags)) {
  return record_change(record_change(NEXT(linkat)(a, from, b, to, flags), 'R', a, from), 'W', b, to);
}

WRAP(int, execve, (const char *file, char *const argv[], char *const env[])) {
  PREPARE_EXEC(file, 0, env);
  return NEXT(execve)(file, argv, passed);
}
WRAP(int, execvpe, (const char *file, char *const argv[], char *const env[])) {
  PREPARE_EXEC(file, 1, env);
  return NEXT(execvpe)(file, argv, passed);
}
WRAP(int, execv, (const char *file, char *const argv[])) {
  PREPARE_EXEC(file, 0, environ);
  return gap ? NEXT(execve)(file, argv, passed) : NEXT(execv)(file, argv);
}
WRAP(int, execvp, (const char *file, char *const argv[])) {
  PREPARE_EXEC(file, 1, environ);
  return gap ? NEXT(execvpe)(file, argv, passed) : NEXT(execvp)(file, argv);
}
#define WRAP_LISTED(name, call)                                           \
  int name(const char *file, const char *first, ...) {                    \
    va_list rest;                                                         \
    size_t count = 1;                                                     \
    va_start(rest, first);                                                \
    while (va_arg(rest, char *)) count++;                                 \
    va_end(rest);                                                         \
    char *argv[count + 1];                                                \
    argv[0] = (char *)first;                                              \
    va_start(rest, first);                                                \
    for (size_t at = 1; at <= count; at++) argv[at] = va_arg(rest, char *); \
    int result = call;                                                    \
    va_end(rest);                                                         \
    return result;                                                        \
  }
WRAP_LISTED(execl, execv(file, argv))
WRAP_LISTED(execlp, execvp(file, argv))
WRAP_LISTED(execle, execve(file, argv, va_arg(rest, char **)))
WRAP(int, fexecve, (int fd, char *const argv[], char *const env[])) {
  record_gap("unreadable", argv[0] ?: "");
  PREPARE_EXEC("", 0, env);
  return NEXT(fexecve)(fd, argv, passed);
}
#if __GLIBC_MINOR__ >= 34
WRAP(int, execveat, (int folder, const char *file, char *const argv[], char *const env[], int flags)) {
  record_gap("unreadable", file);
  PREPARE_EXEC("", 0, env);
  return NEXT(execveat)(folder, file, argv, passed, flags);
}
#endif
// Its actions may change the folder, and so start a program that we did not find.
#define WRAP_SPAWN(name, searches)                                                                    \
  WRAP(int, name, (pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,           \
                   const posix_spawnattr_t *attributes, char *const argv[], char *const env[])) {     \
    PREPARE_EXEC(file, searches, env);                                                                \
    int error = NEXT(name)(pid, file, actions, attributes, argv, passed);                             \
    if (error == 0 && gap && gap[0] == 0) record_gap("unreadable", file);                             \
    return error;                                                                                     \
  }
WRAP_SPAWN(posix_spawn, 0)
WRAP_SPAWN(posix_spawnp, 1)

// system and popen start a shell with this process's environment, without calling the functions above.
static void before_shell(void) {
  int saved = errno;
  const char *gap = is_sandboxed ? "sandbox" : environment_gap(environ);
  char *ours = our_entry(value_of(environ, PRELOAD));
  if (gap) record_gap(gap, "sh");
  // The loader skips empty entries.
  if (gap && ours) memset(ours, ':', strlen(library_path));
  errno = saved;
}
WRAP(int, system, (const char *command)) {
  before_shell();
  return NEXT(system)(command);
}
WRAP(FILE *, popen, (const char *command, const char *mode)) {
  before_shell();
  return NEXT(popen)(command, mode);
}

// Another root hides the record file, and a seccomp filter may kill the program for our system calls.
static void stop_recording(void) {
  record_gap("sandbox", program_invocation_short_name);
  is_sandboxed = 1;
}
WRAP(int, chroot, (const char *path)) {
  stop_recording();
  return NEXT(chroot)(path);
}
int prctl(int option, ...);
WRAP(int, prctl, (int option, ...)) {
  va_list rest;
  va_start(rest, option);
  long a = va_arg(rest, long), b = va_arg(rest, long), c = va_arg(rest, long), d = va_arg(rest, long);
  va_end(rest);
  if (option == PR_SET_SECCOMP || (option == PR_SET_NO_NEW_PRIVS && has_libseccomp)) stop_recording();
  return NEXT(prctl)(option, a, b, c, d);
}

// The loader opens libraries without calling the functions above.
static int record_library(struct dl_phdr_info *library, size_t size, void *unused) {
  const char *path = library->dlpi_name;
  if (library->dlpi_addr == getauxval(AT_BASE)) loader_path = path;
  else if (library->dlpi_addr == (ElfW(Addr))&__ehdr_start) library_path = path;
  else if (strchr(path, '/') && !STARTS_WITH(path, "/usr/") && !STARTS_WITH(path, "/lib"))
    record_file('R', AT_FDCWD, path, -1);
  if (strstr(path, "/libseccomp.")) has_libseccomp = 1;
  return 0;
}

__attribute__((constructor)) static void start(void) {
  int saved = errno;
  const char *path = value_of(environ, RECORDS), *asked = value_of(environ, "ACME_CHECK_PROGRAM=");
  if (path && strlen(path) < sizeof records_path) strcpy(records_path, path);
  first_pid = getpid();
  dl_iterate_phdr(record_library, NULL);
  // This is how a worker learns whether the first program of a call can be observed.
  if (asked) record_gap(command_gap(asked, 1) ?: "none", asked);
  errno = saved;
}

// Finds the libraries of dlopen. After a fork, another thread may have left the loader locked.
__attribute__((destructor)) static void end(void) {
  if (is_recording() && getpid() == first_pid) dl_iterate_phdr(record_library, NULL);
}
