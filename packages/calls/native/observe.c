// A library for LD_PRELOAD that appends a record to the file $ACME_FILE_RECORDS whenever a program
// uses a file or a folder. `src/observe` compiles it, which defines LAUNCHERS, OBSERVED_PROGRAMS,
// RECORD_BYTES, CONTAINER_ENTRY and CONTAINER_VARIABLES, and interprets the records.
//
// A record is three strings that each end in NUL: a head, a path and a second string, which is
// empty unless stated. Paths are absolute, but may have `.`, `..` and links in them. In a head, `v`
// is a version: " size mtime_s mtime_ns ino ctime_s ctime_ns dev", all unsigned.
//
//   head  what happened to the path                    second string
//   R v   read                                         the path without links, or empty
//   U v   opened to read and write, and not truncated  as for R
//   X v   executed                                     as for R
//   C v   loaded as code that stays in the process
//   B v   used as a container's image: file or folder  as for R
//   W     created, truncated or opened only to write   as for R
//   A     opened to append; R follows if also to read  as for R
//   D     removed, whether file or folder
//   M     is the new name of something                 the old name
//   F     created as a folder
//   N     opened to read, tested or listed, not found
//   T v   tested and found, following links            "f" for a regular file, "d" for a folder
//   L v   listed
//   Z v   measured by a tree walk
//   P     expanded as a pattern                        the literal folder that was prefixed, if any
//   K     read as a link                               the link's text
//   J     resolved to another path                     that path
//   I     used as installed software: a package's file, or the folder of an environment module
//   H v   written, read or removed, as its overwrite   a mark; see `overwrites/marks.ts`
//         log then was; the path has no links
//   G r   is the name of a program that is not wholly observed, for the lower-case reason r.
//         For the reason `container`, it is an image, and the second string the container's id.
//         The reason `entered` closes the gap of that id: a program in the container is observed
//   E     executed, and is Docker or Podman            lines with what may be its image, and its store
//
// A pattern has the syntax of fnmatch: *, ?, [..] and [!..], and ** as a component for any depth.
//
// These are written by the hooks of Python and JavaScript:
//
//   Q     listed by Python, not on behalf of a glob    "stat" if the user's code called os.scandir
//   S v   the user's code asked for its size
//   Y v   the user's code asked for its age
//   V     is the name of an environment variable that the user's code read, whether set or not.
//         The library writes it for a container's runtime, with "container" as the second string
//   O     names a part of another run that was read    its state; see `run-reads.ts`
//
// The library must never change what a program does:
// - Recording uses bare system calls and a small stack buffer. It keeps errno, holds no lock and no
//   descriptor, and is safe in a signal handler and after vfork.
// - If a record is lost, the record file is made executable, which works even on a full disk.
// - Our variables are removed before any program is executed that might not load the library.
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <link.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

_Static_assert(sizeof(long) == 8, "only 64-bit systems are supported");
#define COUNT(array) (sizeof(array) / sizeof *(array))
#define STARTS_WITH(text, start) (strncmp(text, start, strlen(start)) == 0)

// From <linux/prctl.h>, which is not always installed.
enum { PR_SET_SECCOMP = 22, PR_SET_NO_NEW_PRIVS = 38 };

static const char PRELOAD[] = "LD_PRELOAD=", RECORDS[] = "ACME_FILE_RECORDS=";
static char records_path[256];  // Empty if this process records nothing.
static const char *library_path = "", *loader_path = "";
static int is_stopped;  // If set, we make no system calls, and pass on none of our variables.
static int is_srun;     // If set, what this process reads is SLURM's, and is not recorded.
// In a container, its mounts: for each a kind and two strings; see `host-paths.h`. Otherwise NULL.
static const char *mount_table;

static void start(void);

// Each part uses only those before it.
#include "wrapping.h"
#include "records.h"
#include "containers/host-paths.h"
#include "trail.h"
#include "containers/mount-table.h"
#include "python-imports.h"
#include "path-tests.h"
#include "links.h"
#include "listings.h"
#include "overwrites.h"
#include "files.h"
#include "system-calls.h"
#include "machine-code.h"
#include "exec-checks.h"
#include "libraries.h"
#include "srun.h"
#include "modules.h"
#include "spawn-actions.h"
#include "containers/container-options.h"
#include "containers/engine-start.h"
#include "containers/container-start.h"
#include "executing.h"

static void stop_recording(const char *reason) {
  start();
  record_gap(reason, program_invocation_short_name);
  is_stopped = 1;
}

// Defined by every sanitizer, including those that are linked into the program itself.
extern void __sanitizer_set_report_path(const char *) __attribute__((weak));

// The wrappers call this, because other libraries' constructors may use them before ours have run.
static void start(void) {
  if (loading_pid != 0 || environ == NULL) return;
  loading_pid = syscall(SYS_getpid);
  const char *path = value_of(environ, RECORDS), *asked = value_of(environ, "ACME_CHECK_PROGRAM=");
  if (path && strlen(path) < sizeof records_path) strcpy(records_path, path);
  int is_in_container = STARTS_WITH(records_path, CONTAINER_FOLDER);
  if (is_in_container) start_in_container(asked != NULL);
  set_task_id(value_of(environ, "ACME_TASK_ID="));
  // A server through which Python reads other runs writes its own records, of the kind O.
  if (value_of(environ, "ACME_RUN_READS=")) is_stopped = 1;
  // MemorySanitizer would take the results of our system calls for uninitialized memory.
  if (__sanitizer_set_report_path) stop_recording("sanitizer");
  const char *name = name_of((const char *)getauxval(AT_EXECFN) ?: "");
  is_srun = strcmp(name, "srun") == 0;
  // Julia loads every library with RTLD_DEEPBIND.
  if (strcmp(name, "julia") == 0) record_gap("deepbind", name);
  record_new_libraries();
  if (asked && is_in_container) answer_probe(asked);
  // This is how a worker learns whether the first program of a call can be observed.
  if (asked) record_gap(command_gap(asked, environ) ?: "none", asked);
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
