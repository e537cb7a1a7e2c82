// The part of observe.c that records the files which posix_spawn opens for a program.
//
// It reads the C library's list of actions, whose layout is private but has never changed. Wrappers
// of the functions that fill the list would see a file before it is opened, and one for
// addchdir_np would make programs use that function where the C library lacks it.

#ifdef __GLIBC__
enum { ACTION_OPEN = 2, ACTION_CHDIR, ACTION_FCHDIR };
typedef struct {
  int kind;
  struct {
    int fd;
    const char *path;
    int flags;
    mode_t mode;
  };
} Action;

static const Action *action_after(const posix_spawn_file_actions_t *actions, const Action *last) {
  const Action *first = (const Action *)actions->__actions, *action = last ? last + 1 : first;
  return action - first < actions->__used ? action : NULL;
}
#else
// This is musl's, whose list starts with the last action.
enum { ACTION_OPEN = 3, ACTION_CHDIR, ACTION_FCHDIR };
typedef struct Action {
  const struct Action *earlier, *later;
  int kind, fd, source, flags;
  mode_t mode;
  char path[];
} Action;

static const Action *action_after(const posix_spawn_file_actions_t *actions, const Action *last) {
  if (last) return last->later;
  const Action *first = actions->__actions;
  while (first && first->earlier) first = first->earlier;
  return first;
}
#endif

// Inputs are recorded before the program can change them, and outputs once they exist.
enum { BEFORE_SPAWN, AFTER_SPAWN };

static void record_actions(const posix_spawn_file_actions_t *actions, const char *program,
                           int moment) {
  if (actions == NULL || !is_recording()) return;
  int saved = errno, has_moved = 0;
  for (const Action *action = NULL; (action = action_after(actions, action));) {
    has_moved |= action->kind == ACTION_CHDIR || action->kind == ACTION_FCHDIR;
    if (action->kind != ACTION_OPEN) continue;
    int flags = action->flags, is_output = writes(flags) || appends(flags) || flags & O_CREAT;
    if (moment == BEFORE_SPAWN && !has_moved) announce_open(AT_FDCWD, action->path, flags);
    if (moment != (is_output ? AFTER_SPAWN : BEFORE_SPAWN)) continue;
    // O_PATH neither waits for a pipe, nor drops the program's locks when it is closed.
    int fd = open_unrecorded(action->path, O_PATH);
    if ((fd < 0 && !is_absent() && errno != EACCES) || (has_moved && action->path[0] != '/'))
      record_gap("unreadable", program);
    else record_open(fd, AT_FDCWD, action->path, flags);
    if (fd >= 0) syscall(SYS_close, fd);
  }
  errno = saved;
}
