// The part of observe.c that reads the command line and the variables of Apptainer and Singularity.
// It finds the image, the other files that they read, and what rules out mounts of our own.

typedef enum {
  HAS_VALUE,  // Matters only because its value is not the image.
  BINDS,
  MOUNT,
  ENV_VALUES,
  ENV_FILES,
  OVERLAYS,
  CONFIG,
  WORKING_FOLDER,
  REFUSED_VALUE,
  REFUSED_FLAG,
} OptionRole;

typedef struct {
  const char *name;
  char letter;
  OptionRole role;
  const char *variables[2];
} ContainerOption;

// Any other option is taken for a flag. If that is wrong, its value is no image, which is a gap.
static const ContainerOption action_options[] = {
    {"bind", 'B', BINDS, {"BIND", "BINDPATH"}},
    {"home", 'H', BINDS, {"HOME"}},
    {"workdir", 'W', BINDS, {"WORKDIR"}},
    {"mount", 0, MOUNT, {"MOUNT"}},
    {"cwd", 0, WORKING_FOLDER, {"CWD", "TARGET_CWD"}},
    {"pwd", 0, WORKING_FOLDER, {"PWD", "TARGET_PWD"}},
    {"env", 0, ENV_VALUES},
    {"env-file", 0, ENV_FILES, {"ENV_FILE"}},
    {"overlay", 'o', OVERLAYS, {"OVERLAY", "OVERLAYIMAGE"}},
    // Our mount points would be missing, or stay in the image.
    {"writable", 'w', REFUSED_FLAG, {"WRITABLE"}},
    // These start the program in another way, or as another user.
    {"fakeroot", 'f', REFUSED_FLAG, {"FAKEROOT"}},
    {"oci", 0, REFUSED_FLAG, {"OCI"}},
    {"sharens", 0, REFUSED_FLAG, {"SHARENS"}},
    {"vm", 0, REFUSED_FLAG, {"VM"}},
    {"security", 0, REFUSED_VALUE, {"SECURITY"}},
    {"dmtcp-launch", 0, REFUSED_VALUE, {"DMTCP_LAUNCH"}},
    {"dmtcp-restart", 0, REFUSED_VALUE, {"DMTCP_RESTART"}},
    // These read files that we do not know of.
    {"fusemount", 0, REFUSED_VALUE, {"FUSESPEC"}},
    {"basepath", 0, REFUSED_VALUE, {"BASEPATH"}},
    // Overwrite logs tell hosts apart by their names.
    {"hostname", 0, REFUSED_VALUE, {"HOSTNAME"}},
    {"scratch", 'S'}, {"shell", 's'}, {"app"}, {"no-env"}, {"no-mount"},
    {"containlibs"}, {"tmpdir"}, {"network"}, {"network-args"}, {"netns-path"}, {"dns"},
    {"add-caps"}, {"drop-caps"}, {"apply-cgroups"}, {"blkio-weight"}, {"blkio-weight-device"},
    {"cpu-shares"}, {"cpus"}, {"cpuset-cpus"}, {"cpuset-mems"}, {"memory"}, {"memory-reservation"},
    {"memory-swap"}, {"pids-limit"}, {"device"}, {"cdi-dirs"}, {"runscript-timeout"}, {"pem-path"},
    {"authfile"}, {"docker-host"}, {"docker-username"}, {"docker-password"},
    {NULL},
};
static const ContainerOption global_options[] = {{"config", 'c', CONFIG, {"CONFIG_FILE"}}, {NULL}};
static const char *const runtime_prefixes[] = {"APPTAINER", "SINGULARITY"};

typedef struct {
  char *const *action;  // Where the command line has the word `exec`, or the like.
  const char *image, *config, *folder;
  int is_refused;
} Launch;

// Records the links on the way to a path. Opening a folder also makes the automounter mount it.
static void record_way_to(const char *path) {
  int fd = open_unrecorded(path, O_PATH | O_DIRECTORY);
  if (fd < 0) fd = open_unrecorded(path, O_PATH);
  if (fd < 0) return record_if_absent(AT_FDCWD, path);
  record_resolution(AT_FDCWD, path, NULL, fd);
  syscall(SYS_close, fd);
}

static int is_file_or_folder(const struct stat *found) {
  return S_ISREG(found->st_mode) || S_ISDIR(found->st_mode);
}

// Records a file, or a folder as an image.
static void record_runtime_input(char kind, const char *path) {
  struct stat found;
  int fd = open_unrecorded(path, O_PATH);
  if (fd < 0) return record_if_absent(AT_FDCWD, path);
  if (stat_at(fd, "", &found) && is_file_or_folder(&found))
    record_opened(S_ISDIR(found.st_mode) ? 'B' : kind, &found, AT_FDCWD, path, fd);
  syscall(SYS_close, fd);
}

static void take_bind(Launch *launch, const char *source, const char *target, int is_data_image) {
  record_way_to(source);
  // Apptainer itself runs the scripts there.
  const char *rest = path_after(target, "/.singularity.d");
  if (is_data_image || rest) record_runtime_input('R', source);
  // Our mount points would be made in the user's folder.
  if (rest && (rest[strspn(rest, "/")] == 0 || ends_with(rest, "/env") || ends_with(rest, "/env/")))
    launch->is_refused = 1;
}

// `source[:target[:options]]`, separated by commas. So are the options, which then name no file.
static void take_binds(Launch *launch, char *list) {
  for (char *bind; (bind = strsep(&list, ","));) {
    int is_data_image = strstr(bind, "-src=") || strstr(bind, ":id=") ||
                        (list && (STARTS_WITH(list, "image-src=") || STARTS_WITH(list, "id=")));
    char *source = strsep(&bind, ":"), *target = strsep(&bind, ":");
    source += strspn(source, " ");
    if (source[0]) take_bind(launch, source, target ?: source, is_data_image);
  }
}

// `type=bind,source=…,destination=…`, one on each line.
static void take_mounts(Launch *launch, char *lines) {
  // We do not follow quotes.
  launch->is_refused |= strchr(lines, '"') != NULL;
  for (char *fields; (fields = strsep(&lines, "\n"));) {
    const char *source = NULL, *target = "";
    int is_data_image = 0;
    for (char *value; (value = strsep(&fields, ","));) {
      const char *key = strsep(&value, "=");
      if (value == NULL) continue;
      if (strcmp(key, "source") == 0 || strcmp(key, "src") == 0) source = value;
      else if (key[0] == 'd' || strcmp(key, "target") == 0) target = value;
      else is_data_image |= ends_with(key, "-src") || strcmp(key, "id") == 0;
    }
    if (source) take_bind(launch, source, target, is_data_image);
  }
}

// The runtime's own shell evaluates the variables that it is given, before the library is loaded.
static int runs_command(const char *text) { return strstr(text, "$(") || strchr(text, '`'); }

// A shell evaluates the file, with the host's variables. A pipe must keep its content.
static void take_env_file(Launch *launch, const char *path) {
  enum { MOST_BYTES = 1 << 20 };
  struct stat found;
  record_runtime_input('R', path);
  if (!stat_at(AT_FDCWD, path, &found) || !S_ISREG(found.st_mode)) return;
  char *text = reserve(MOST_BYTES);
  int is_read = text && read_text(path, text, MOST_BYTES) >= 0;
  if (!is_read || runs_command(text)) {
    launch->is_refused = 1;
    return;
  }
  for (char *at = text; (at = strchr(at, '$'));) {
    at += at[1] == '{' ? 2 : 1;
    size_t length = strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");
    if (length > 0) record_words("V", strndup(at, length) ?: "", "");
  }
}

static void take_overlay(Launch *launch, char *overlay) {
  const char *path = strsep(&overlay, ":");
  int is_read_only = overlay && strcmp(overlay, "ro") == 0;
  char magic[4] = {0};
  int fd = open_unrecorded(path, O_RDONLY);
  if (fd >= 0) read_at(fd, magic, sizeof magic, 0), syscall(SYS_close, fd);
  is_read_only |= memcmp(magic, "hsqs", sizeof magic) == 0;
  // A writable overlay would keep our mount points, and what the call writes.
  launch->is_refused |= !is_read_only;
  struct stat found;
  if (is_read_only || (stat_at(AT_FDCWD, path, &found) && S_ISREG(found.st_mode)))
    record_runtime_input(is_read_only ? 'R' : 'U', path);
}

static void take_option(Launch *launch, OptionRole role, const char *value) {
  char *copy = strdup(value ?: "");
  if (role >= REFUSED_VALUE || copy == NULL) launch->is_refused = 1;
  else if (role == CONFIG) launch->config = launch->config ?: value;
  else if (role == WORKING_FOLDER) launch->folder = launch->folder ?: copy;
  else if (role == ENV_VALUES) launch->is_refused |= runs_command(copy);
  else if (role == BINDS) take_binds(launch, copy);
  else if (role == MOUNT) take_mounts(launch, copy);
  else if (role != HAS_VALUE)
    for (char *one; (one = strsep(&copy, ","));)
      role == OVERLAYS ? take_overlay(launch, one) : take_env_file(launch, one);
}

// Takes one word that starts with a dash. Returns whether the next word is its value.
static int take_word(Launch *launch, const ContainerOption *options, const char *word,
                     const char *next_word) {
  int is_long = word[1] == '-';
  for (const char *at = word + 1 + is_long; *at && *at != '='; at++) {
    size_t length = is_long ? strcspn(at, "=") : 1;
    const ContainerOption *option = options;
    while (option->name && !(is_long ? strlen(option->name) == length && STARTS_WITH(at, option->name)
                                     : option->letter == *at))
      option++;
    const char *rest = at + length;
    if (option->name) take_option(launch, option->role, *rest ? rest + (*rest == '=') : next_word);
    if (option->name && option->role != REFUSED_FLAG) return *rest == 0 && next_word;
    if (is_long) break;
  }
  return 0;
}

// Returns the first word that is no option.
static char *const *take_options(Launch *launch, const ContainerOption *options, char *const *words) {
  for (; *words && (*words)[0] == '-' && strcmp(*words, "--") != 0; words++)
    words += take_word(launch, options, words[0], words[1]);
  for (; options->name; options++) {
    for (size_t at = 0; at < COUNT(runtime_prefixes) * COUNT(options->variables); at++) {
      const char *key = options->variables[at / COUNT(runtime_prefixes)];
      char name[64];
      snprintf(name, sizeof name, "%s_%s=", runtime_prefixes[at % COUNT(runtime_prefixes)], key ?: "");
      const char *value = key ? value_of(environ, name) : NULL;
      if (value && value[0]) take_option(launch, options->role, value);
    }
  }
  return words + (*words && strcmp(*words, "--") == 0);
}

static int is_word(const char *word, const char *expected) {
  return word && strcmp(word, expected) == 0;
}

// A registry's image has no path. Apptainer converts it, as it does an archive, in its cache.
static void record_image(const char *image) {
  static const char *const local_schemes[] = {"docker-archive:", "oci-archive:", "oci:"};
  for (size_t at = 0; at < COUNT(local_schemes); at++) {
    if (!STARTS_WITH(image, local_schemes[at])) continue;
    const char *path = image + strlen(local_schemes[at]);
    path += STARTS_WITH(path, "//") ? 2 : 0;
    image = strndup(path, strcspn(path, ":")) ?: image;
  }
  if (!strstr(image, "://")) record_runtime_input('B', image);
}

// Records what the runtime is about to read, except for its configuration.
static Launch read_launch(char *const *argv) {
  Launch launch = {0};
  char *const *words = launch.action = take_options(&launch, global_options, argv + 1);
  int is_instance =
      is_word(*words, "instance") && (is_word(words[1], "start") || is_word(words[1], "run"));
  int is_observed = is_word(*words, "exec") || is_word(*words, "run");
  if (!is_observed && !is_instance && !is_word(*words, "shell") && !is_word(*words, "test"))
    return launch;
  launch.is_refused |= !is_observed;
  launch.image = *take_options(&launch, action_options, words + 1 + is_instance);
  if (launch.image == NULL) return launch;
  record_image(launch.image);
  // Workers decide which of them count.
  for (char **entry = environ; *entry; entry++)
    for (size_t at = 0; at < COUNT(runtime_prefixes); at++)
      if (STARTS_WITH(*entry, runtime_prefixes[at])) {
        record_words("V", strndup(*entry, strcspn(*entry, "=")) ?: "", "container");
        launch.is_refused |= runs_command(*entry);
      }
  record_words("V", CONTAINER_VARIABLES, "");
  return launch;
}
