// The part of observe.c that recognizes Python's search for modules. That lists the folder of the
// script, so every Python program would otherwise depend on all the files next to it.
//
// We look at the calling thread's innermost Python frames. Where that fails, as in a version whose
// structures we do not know, we go by the tests that importlib makes before it lists a folder. That
// is second best: it also hides `if os.path.isdir(d): os.listdir(d)` for a folder with modules.

extern void *PyGILState_GetThisThreadState(void) __attribute__((weak));  // Needs no lock.
extern const unsigned long Py_Version __attribute__((weak));             // Since 3.11.
extern char PyCode_Type[] __attribute__((weak)), PyUnicode_Type[] __attribute__((weak));

// By the frames

// Where the fields are in CPython's structures, in words. These do not change within a version.
typedef struct {
  int frame;        // In the thread's state.
  int inner_frame;  // If not negative, `frame` leads to a _PyCFrame, which has the frame here.
  int code, caller; // In a frame.
  int file;         // In a code object. The function's name follows.
  int text;         // In an ASCII string.
} PythonLayout;

static const PythonLayout *python_layout(void) {
  static const PythonLayout until_10 = {3, -1, 4, 3, 13, 6}, of_11 = {7, 1, 4, 6, 14, 6},
                            of_12 = {7, 0, 0, 1, 14, 5}, since_13 = {9, -1, 0, 1, 14, 5};
  if (&Py_Version == NULL) return &until_10;
  unsigned long version = Py_Version >> 16;
  if (version > 0x30f) return NULL;
  return version == 0x30b ? &of_11 : version == 0x30c ? &of_12 : &since_13;
}

// Reads through the kernel, so that a wrong address is an error and not a crash.
static int peek(pid_t self, uintptr_t address, void *into, size_t size) {
  struct iovec to = {into, size}, from = {(void *)address, size};
  memset(into, 0, size);
  return address != 0 && syscall(SYS_process_vm_readv, self, &to, 1L, &from, 1L, 0L) > 0;
}

// Whether the file of a function ends like this. A path that is not ASCII gets the benefit.
static int is_defined_in(pid_t self, const PythonLayout *layout, uintptr_t file, const char *end) {
  enum { LENGTH = 2, STATE = 4, IS_ASCII = 1 << 6 };
  uintptr_t head[STATE + 1];
  char text[32];
  size_t length = strlen(end);
  if (!peek(self, file, head, sizeof head)) return 0;
  if (!(head[STATE] & IS_ASCII)) return 1;
  uintptr_t start = file + layout->text * sizeof file + head[LENGTH] - length;
  return head[LENGTH] >= length && peek(self, start, text, length) && !memcmp(text, end, length);
}

// Returns whether a code object is one of those that search for modules, or -1 if it is none.
static int is_search_code(pid_t self, const PythonLayout *layout, uintptr_t address) {
  static const char *const searchers[][2] = {
      {"_fill_cache", "_bootstrap_external>"}, {"_fill_cache", "_bootstrap_external.py"},
      {"children", "metadata/__init__.py"},    {"children", "importlib/metadata.py"},
      {"safe_listdir", "pkg_resources/__init__.py"},
  };
  enum { TYPE = 1 };
  uintptr_t code[16], name[8];
  if (!peek(self, address, code, sizeof code) || code[TYPE] != (uintptr_t)PyCode_Type) return -1;
  if (!peek(self, code[layout->file + 1], name, sizeof name)) return -1;
  if (name[TYPE] != (uintptr_t)PyUnicode_Type) return -1;
  for (size_t at = 0; at < COUNT(searchers); at++)
    if (memcmp(&name[layout->text], searchers[at][0], strlen(searchers[at][0]) + 1) == 0 &&
        is_defined_in(self, layout, code[layout->file], searchers[at][1]))
      return 1;
  return 0;
}

// Returns -1 if the frames cannot be read.
static int is_search_by_frames(void) {
  const PythonLayout *layout = python_layout();
  uintptr_t words[10], thread = (uintptr_t)PyGILState_GetThisThreadState();
  if (thread == 0) return 0;
  pid_t self = syscall(SYS_getpid);
  if (layout == NULL || !peek(self, thread, words, sizeof words)) return -1;
  uintptr_t frame = words[layout->frame];
  if (layout->inner_frame >= 0) {
    if (!peek(self, frame, words, sizeof words)) return -1;
    frame = words[layout->inner_frame];
  }
  // Hooks such as our own may have wrapped os.listdir, so the innermost frame is not enough.
  int result = -1;
  for (int depth = 0; depth < 4 && peek(self, frame, words, sizeof words); depth++) {
    // Since 3.14, the low bits of the address are a tag.
    int answer = is_search_code(self, layout, words[layout->code] & ~7UL);
    if (answer > 0 || (answer < 0 && depth == 0)) return answer;
    result = 0;
    frame = words[layout->caller];
  }
  return result;
}

// By the tests

// The path that this thread has last given to stat, and how often in a row. In this model, using
// the variable allocates nothing.
static __thread struct {
  unsigned hash, count;
} last_test __attribute__((tls_model("initial-exec")));

static void forget_python_tests(void) { last_test.count = 0; }

static void note_python_test(const char *path) {
  if (!PyGILState_GetThisThreadState) return;
  unsigned hash = hash_of(path, strlen(path));
  last_test.count = hash == last_test.hash ? last_test.count + 1 : 1;
  last_test.hash = hash;
}

// Before importlib first lists a folder, it tests it three times: as a zip file, as a folder, and
// for its age. Later searches test it once. `caller` tells os.listdir from os.scandir.
static int is_search_by_tests(const char *path, void *caller) {
  static unsigned folders[1024];
  static void *listdir;
  unsigned hash = hash_of(path, strlen(path)), count = last_test.count;
  forget_python_tests();
  if (count == 0 || (listdir != NULL && caller != listdir)) return 0;
  // importlib.metadata does this for the entry '' of sys.path.
  if (strcmp(path, ".") == 0) return last_test.hash == hash_of("", 0);
  if (last_test.hash != hash) return 0;
  int is_first = count >= 3 && path[0] == '/';
  if (is_first) listdir = caller;
  for (unsigned step = 0; step < 16; step++) {
    unsigned *slot = &folders[(hash + step) % COUNT(folders)];
    if (*slot == 0 && is_first) *slot = hash;
    if (*slot == hash) return 1;
  }
  return is_first;
}

static int is_module_search(const char *path, void *caller) {
  if (!PyGILState_GetThisThreadState || !is_recording()) return 0;
  // This also learns from the folders that are not recorded.
  int guess = is_search_by_tests(path, caller);
  if (!is_watched(path)) return guess;
  int saved = errno, answer = is_search_by_frames();
  errno = saved;
  return answer < 0 ? guess : answer;
}
