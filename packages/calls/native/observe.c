// A library for LD_PRELOAD that appends a record to the file $ACME_FILE_RECORDS whenever a program
// opens, executes, renames or removes a file. `src/observe` compiles it, which defines LAUNCHERS
// and RECORD_BYTES, and interprets the records.
//
// A record is three strings that each end in NUL: a head, a path and a second path.
//
//   head                               path       second path
//   R, U or X, and the file's version  as given   without links   read, updated, executed
//   W, N or D                          as given   without links   written, not found, deleted
//   M                                  new name   old name        moved
//   G and a reason                     program    (empty)         is not observed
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
static int is_stopped;  // If set, we make no system calls, and pass on none of our variables.
static pid_t first_pid;

#include "records.h"
#include "exec-checks.h"

static void start(void);

static void stop_recording(const char *reason) {
  start();
  record_gap(reason, program_invocation_short_name);
  is_stopped = 1;
}

// The loader opens libraries without calling the wrappers.
static int record_library(struct dl_phdr_info *library, size_t size, void *unused) {
  const char *path = library->dlpi_name;
  if (library->dlpi_addr == getauxval(AT_BASE)) loader_path = path;
  else if (library->dlpi_addr == (ElfW(Addr))&__ehdr_start) library_path = path;
  else if (strchr(path, '/') && !STARTS_WITH(path, "/usr/") && !STARTS_WITH(path, "/lib"))
    record_file('R', AT_FDCWD, path, -1);
  return 0;
}

// Defined by every sanitizer, including those that are linked into the program itself.
extern void __sanitizer_set_report_path(const char *) __attribute__((weak));

// The wrappers call this, because other libraries' constructors may use them before ours have run.
static void start(void) {
  if (first_pid != 0 || environ == NULL) return;
  first_pid = syscall(SYS_getpid);
  const char *path = value_of(environ, RECORDS), *asked = value_of(environ, "ACME_CHECK_PROGRAM=");
  if (path && strlen(path) < sizeof records_path) strcpy(records_path, path);
  // MemorySanitizer would take the results of our system calls for uninitialized memory.
  if (__sanitizer_set_report_path) stop_recording("sanitizer");
  dl_iterate_phdr(record_library, NULL);
  // This is how a worker learns whether the first program of a call can be observed.
  if (asked) record_gap(command_gap(asked, 1) ?: "none", asked);
}

// Finds the libraries of dlopen. After a fork, another thread may have left the loader locked.
__attribute__((destructor)) static void end(void) {
  if (is_recording() && syscall(SYS_getpid) == first_pid) dl_iterate_phdr(record_library, NULL);
}

static void *next(void **known, const char *name) {
  if (*known != NULL) return *known;
  int saved = errno;
  start();
  void *found = dlsym(RTLD_NEXT, name);
#if defined __GLIBC__ && defined __x86_64__
  // Before glibc 2.36, dlsym returns the oldest version of a symbol.
  if (STARTS_WITH(name, "posix_spawn") && found == dlvsym(RTLD_NEXT, name, "GLIBC_2.2.5"))
    found = dlvsym(RTLD_NEXT, name, "GLIBC_2.15");
#endif
  errno = saved;
  return *known = found;
}

// Looks up the next function at the start, because dlsym is not safe in a signal handler.
#define WRAP(type, name, parameters)                           \
  static void *next_##name;                                    \
  __attribute__((constructor)) static void find_##name(void) { \
    next(&next_##name, #name);                                 \
  }                                                            \
  type name parameters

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
#if __GLIBC_MINOR__ >= 28
WRAP(int, renameat2, (int a, const char *from, int b, const char *to, unsigned flags)) {
  return record_move(NEXT(renameat2)(a, from, b, to, flags), a, from, b, to);
}
#endif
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

// Executing programs

// Declares `gap`, and `passed`: the program's environment. Copies are on the stack, for vfork.
#define PREPARE_EXEC(file, searches, env)                                                        \
  int saved = errno;                                                                             \
  start();                                                                                       \
  const char *gap = is_stopped ? "" : command_gap(file, searches) ?: environment_gap(env, file); \
  char *copy[gap ? count_of(env) + 1 : 1];                                                       \
  char preload[gap ? sizeof PRELOAD + strlen(value_of(env, PRELOAD) ?: "") : 1];                 \
  char *const *passed = gap ? without_ours(env, copy, preload) : env;                            \
  if (gap && gap[0]) record_gap(gap, file);                                                      \
  errno = saved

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

#define WRAP_LISTED(name, call)                                                \
  int name(const char *file, const char *first, ...) {                         \
    va_list rest;                                                              \
    size_t count = 0;                                                          \
    va_start(rest, first);                                                     \
    for (const char *word = first; word; word = va_arg(rest, char *)) count++; \
    va_end(rest);                                                              \
    char *argv[count + 1];                                                     \
    argv[0] = (char *)first;                                                   \
    va_start(rest, first);                                                     \
    for (size_t at = 1; at <= count; at++) argv[at] = va_arg(rest, char *);    \
    int result = call;                                                         \
    va_end(rest);                                                              \
    return result;                                                             \
  }
WRAP_LISTED(execl, execv(file, argv))
WRAP_LISTED(execlp, execvp(file, argv))
WRAP_LISTED(execle, execve(file, argv, va_arg(rest, char **)))

WRAP(int, fexecve, (int fd, char *const argv[], char *const env[])) {
  record_gap("unreadable", count_of(argv) > 0 ? argv[0] : "");
  PREPARE_EXEC("", 0, env);
  return NEXT(fexecve)(fd, argv, passed);
}
#if __GLIBC_MINOR__ >= 34
WRAP(int, execveat,
     (int folder, const char *file, char *const argv[], char *const env[], int flags)) {
  record_gap("unreadable", count_of(argv) > 0 ? argv[0] : "");
  PREPARE_EXEC("", 0, env);
  return NEXT(execveat)(folder, file, argv, passed, flags);
}
#endif

// Its actions may change the folder, and so start a program that we did not find.
#define WRAP_SPAWN(name, searches)                                                                \
  WRAP(int, name, (pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,       \
                   const posix_spawnattr_t *attributes, char *const argv[], char *const env[])) { \
    PREPARE_EXEC(file, searches, env);                                                            \
    int error = NEXT(name)(pid, file, actions, attributes, argv, passed);                         \
    if (error == 0 && gap && gap[0] == 0) record_gap("unreadable", file);                         \
    return error;                                                                                 \
  }
WRAP_SPAWN(posix_spawn, 0)
WRAP_SPAWN(posix_spawnp, 1)

// system and popen start a shell with this process's environment, without calling the wrappers.
static void before_shell(void) {
  int saved = errno;
  start();
  const char *gap = is_stopped ? "" : environment_gap(environ, "sh");
  if (gap) record_gap(gap, "sh");
  // Unlike setenv, this is safe among threads. The loader skips empty entries.
  for (char *ours; gap && (ours = our_entry(value_of(environ, PRELOAD)));)
    memset(ours, ':', strlen(library_path));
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

// Entering sandboxes

// Another root hides the record file.
WRAP(int, chroot, (const char *path)) {
  stop_recording("sandbox");
  return NEXT(chroot)(path);
}

// A seccomp filter may kill the program for our system calls. We do not see the seccomp system
// call itself, but an ordinary user must set PR_SET_NO_NEW_PRIVS before it.
WRAP(int, prctl, (int option, ...)) {
  long values[4];
  va_list rest;
  va_start(rest, option);
  for (size_t at = 0; at < COUNT(values); at++) values[at] = va_arg(rest, long);
  va_end(rest);
  if (option == PR_SET_SECCOMP || option == PR_SET_NO_NEW_PRIVS) stop_recording("sandbox");
  return NEXT(prctl)(option, values[0], values[1], values[2], values[3]);
}
