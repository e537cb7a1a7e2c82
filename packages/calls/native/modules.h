// The part of observe.c that recognizes the command behind `module load`. It reads only installed
// files, and Lmod empties LD_PRELOAD for its helpers, which would be a gap in nearly every script.

static int is_module_program(const char *path, char *const *env) {
  static const char *const names[] = {"lmod", "ml_cmd", "modulecmd", "modulecmd.tcl"};
  static const char *const variables[] = {"LMOD_CMD=", "MODULES_CMD="};
  for (size_t at = 0; at < COUNT(names); at++)
    if (strcmp(name_of(path), names[at]) == 0) return 1;
  for (size_t at = 0; at < COUNT(variables); at++) {
    const char *command = value_of(env, variables[at]);
    if (command && strcmp(path, command) == 0) return 1;
  }
  return 0;
}

static int is_module_command(const char *path, char *const *argv, char *const *env) {
  if (is_module_program(path, env)) return 1;
  int is_interpreter = STARTS_WITH(name_of(path), "tclsh") || STARTS_WITH(name_of(path), "lua");
  return is_interpreter && count_of(argv) > 1 && is_module_program(argv[1], env);
}

static void record_module_folder(const char *entry, size_t length, const char *name) {
  if (length == 0 || length + strlen(name) + 2 > PATH_MAX) return;
  char path[length + strlen(name) + 2];
  memcpy(path, entry, length);
  path[length] = '/';
  strcpy(path + length + 1, name);
  struct stat found;
  if (stat_at(AT_FDCWD, path, &found) && S_ISDIR(found.st_mode))
    record_path('I', NULL, AT_FDCWD, path, "");
}

// A module that is named without its version is a folder, whose default version may change.
static void record_module_folders(char *const *argv, char *const *env) {
  const char *entries = value_of(env, "MODULEPATH=");
  if (entries == NULL || !is_recording()) return;
  for (size_t at = 1, count = count_of(argv); at < count; at++) {
    // This also skips an empty word.
    if (strchr("-./", argv[at][0])) continue;
    for (const char *entry = entries; *entry; entry += *entry == ':') {
      size_t length = strcspn(entry, ":");
      record_module_folder(entry, length, argv[at]);
      entry += length;
    }
  }
}
