// The part of observe.c that finds the image in a command line of Docker or Podman. No other word is
// recorded: arguments may hold secrets, and records are copied to the run folder (`trail.h`).

static int is_one_of(const char *word, const char *const *names, size_t count) {
  size_t length = strcspn(word, "=");
  while (count-- > 0)
    if (strlen(names[count]) == length && strncmp(word, names[count], length) == 0) return 1;
  return 0;
}

// The image of another server cannot be asked for by its name alone.
static int rules_out_image(const char *word) {
  const char *names[] = {"-H", "-c", "-r", "--host", "--context", "--url", "--connection",
                         "--remote", "compose"};
  return is_one_of(word, names, COUNT(names));
}

static int may_take_value(const char *word) {
  const char *flags[] = {"--rm",     "--init",       "--interactive", "--tty",
                         "--detach", "--privileged", "--read-only"};
  if (word[0] != '-' || strchr(word, '=') || !word[1 + strspn(word + 1, "dit")]) return 0;
  return !is_one_of(word, flags, COUNT(flags));
}

static __attribute__((noinline)) void record_engine_image(const char *path, const char *image,
                                                          const char *store) {
  Record record;
  begin(&record, 'E', NULL);
  add_path(&record, AT_FDCWD, path);
  add(&record, image, strlen(image));
  add(&record, "\n", 1);
  add(&record, store, strlen(store) + 1);
  append(&record);
}

// The image is the first word after the options, but only the engine knows which of its options take
// a value. So there may be several records, of which usually just one names an image.
static void record_engine_images(const char *path, char *const *word) {
  const char *store = "";
  for (; *word && !is_word(*word, "run") && !is_word(*word, "create"); word++) {
    if (rules_out_image(*word)) return;
    if (STARTS_WITH(*word, "--root=")) store = *word + strlen("--root=");
    if (is_word(*word, "--root") && word[1]) store = word[1];
  }
  for (int may_be_value = 0; *word && *++word; may_be_value = may_take_value(*word)) {
    if (**word == '-') continue;
    if (!strchr(*word, '=')) record_engine_image(path, *word, store);
    if (!may_be_value) return;
  }
}

// A worker starts an engine without the library, and first shows us its arguments after `sh -c :`.
__attribute__((constructor)) static void check_engine_arguments(int count, char **argv) {
  // Only glibc passes these arguments to constructors.
  if (!can_enter_containers() || count <= 3) return;
  const char *asked = value_of(environ, "ACME_CHECK_PROGRAM=");
  if (asked == NULL) return;
  start();
  char found[PATH_MAX];
  const char *path = find_program(asked, search_path(environ), found);
  if (path) record_engine_images(path, argv + 3);
}
