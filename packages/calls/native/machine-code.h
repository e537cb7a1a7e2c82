// The part of observe.c that tells whether a program enters the kernel itself to open files, as Bun
// and Rust's rustix do. It searches the machine code for system calls, and works out their numbers.
// Those with other numbers, which allocators and locks make, do not count.

enum { CODE_CHUNK = 1 << 18, CODE_CONTEXT = 64, REMEMBERED_CODE = 1 << 17 };

static int is_opening(long number) {
#ifdef SYS_open
  if (number == SYS_open) return 1;
#endif
  return number == SYS_openat || number == SYS_openat2 || number == SYS_io_uring_setup;
}

#if defined __x86_64__
enum { RAX = 0, RDX = 2, RSP = 4, RBP = 5, RSI = 6, RDI = 7, PUSHED = 16 };
// What a register holds, unless that is a known number. A parameter is in rdi, or on the stack.
enum { UNKNOWN = -1, PARAMETER = -2 };

// Follows one of the instructions that prepare a system call. Returns its end, or NULL for others.
static const unsigned char *follow(const unsigned char *at, long *values, unsigned *written) {
  int rex = (*at & 0xf0) == 0x40 ? *at++ : 0, code = *at++, target;
  long value = UNKNOWN;
  int32_t number;
  if (code == 0x6a) {  // push
    target = PUSHED;
    value = *at++;
  } else if ((code & 0xf8) == 0x58) {  // pop
    target = (code & 7) | (rex & 1) << 3;
    value = values[PUSHED];
  } else if ((code & 0xf8) == 0xb8) {  // mov of a number
    target = (code & 7) | (rex & 1) << 3;
    memcpy(&number, at, sizeof number);
    if (number >= 0) value = number;
    at += rex & 8 ? 8 : 4;
  } else {
    // mov, movsxd, lea, xor, or and and, with a register or memory as their other operand.
    static const unsigned char codes[] = {0x89, 0x8b, 0xc7, 0x63, 0x8d, 0x31, 0x33, 0x81, 0x83};
    if (memchr(codes, code, sizeof codes) == NULL) return NULL;
    int mode = *at >> 6, named = (*at >> 3 & 7) | (rex & 4) << 1, other = *at++ & 7;
    if (mode != 3 && other == RSP) other = *at++ & 7;
    at += mode == 1 ? 1 : mode == 2 || (mode == 0 && other == RBP) ? 4 : 0;
    other |= (rex & 1) << 3;
    int loads = code == 0x8b || code == 0x63, is_xor = code == 0x31 || code == 0x33;
    target = loads || code == 0x8d || code == 0x33 ? named : mode == 3 ? other : -1;
    memcpy(&number, at, sizeof number);
    if (code == 0xc7 && number >= 0) value = number;
    else if (code == 0x89) value = values[named];
    else if (loads && mode == 3) value = values[other];
    else if (loads && (other == RSP || (other == RBP && mode != 0))) value = PARAMETER;
    else if (is_xor && mode == 3 && named == other) value = 0;
    at += code == 0xc7 || code == 0x81 ? 4 : code == 0x83;
  }
  if (target >= 0) values[target] = value;
  if (target >= 0) *written |= 1u << target;
  return at;
}

// Instructions vary in length, so the two bytes of `syscall` may be part of another one. They count
// only at the end of a chain of instructions that set the number. A function that takes the number as
// a parameter may make any call, and counts if it passes as many arguments as `open` has.
static int is_opening_call(const unsigned char *call) {
  for (const unsigned char *first = call - CODE_CONTEXT; first < call; first++) {
    long values[PUSHED + 1];
    for (size_t at = 0; at < COUNT(values); at++) values[at] = at == RDI ? PARAMETER : UNKNOWN;
    unsigned written = 0, arguments = 1 << RDI | 1 << RSI | 1 << RDX;
    const unsigned char *at = first;
    while (at != NULL && at < call) at = follow(at, values, &written);
    if (at != call || !(written & 1 << RAX)) continue;
    if (values[RAX] == PARAMETER) return (written & arguments) == arguments;
    return is_opening(values[RAX]);
  }
  return 0;
}

static int has_opening_call(const unsigned char *at, const unsigned char *end) {
  for (; (at = memchr(at, 0x05, end - at)) != NULL; at++)
    if (at[-1] == 0x0f && is_opening_call(at - 1)) return 1;
  return 0;
}
#elif defined __aarch64__
// Finds `svc 0` after a `mov` of the number to x8 or w8.
static int has_opening_call(const unsigned char *start, const unsigned char *end) {
  for (const uint32_t *at = (const void *)start; at < (const uint32_t *)end; at++) {
    for (int back = 1; *at == 0xd4000001 && back <= CODE_CONTEXT / 4; back++) {
      if ((at[-back] & 0x7fe0001f) != 0x52800008) continue;
      if (is_opening(at[-back] >> 5 & 0xffff)) return 1;
      break;
    }
  }
  return 0;
}
#else
static int has_opening_call(const unsigned char *start, const unsigned char *end) { return 0; }
#endif

// Returns -1 if the code cannot be read. The buffer is mapped, because the stack may be small.
static int search_code(int fd, const ElfW(Phdr) *code) {
  size_t margin = 2 * CODE_CONTEXT, size = CODE_CHUNK + 2 * margin;
  unsigned char *buffer = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (buffer == MAP_FAILED) return -1;
  unsigned char *start = buffer + margin;
  int found = 0;
  for (size_t done = 0; done < code->p_filesz && found == 0; done += CODE_CHUNK) {
    long length = code->p_filesz - done < CODE_CHUNK ? code->p_filesz - done : CODE_CHUNK;
    if (done > 0) memcpy(buffer, buffer + CODE_CHUNK, margin);
    int is_read = read_at(fd, start, length, code->p_offset + done) == length;
    found = is_read ? has_opening_call(start, start + length) : -1;
  }
  munmap(buffer, size);
  return found;
}

// A large program is searched once on each host. A link beside the library remembers the answer.
static __attribute__((noinline)) int opens_files_itself(int fd, const ElfW(Phdr) *code) {
  struct stat file;
  char link[sizeof records_path + 24], answer = 0;
  int is_large = code->p_filesz >= REMEMBERED_CODE;
  if (!is_large || strlen(library_path) >= sizeof records_path || !stat_at(fd, "", &file))
    return search_code(fd, code) > 0;
  long version[] = {file.st_dev,         file.st_ino,          file.st_size,
                    file.st_ctim.tv_sec, file.st_ctim.tv_nsec, code->p_offset};
  uint64_t key = (uint64_t)hash_on(2166136261, (char *)version, sizeof version) << 32 |
                 hash_on(1, (char *)version, sizeof version);
  hexadecimal(stpcpy(stpcpy(link, library_path), "."), key);
  if (syscall(SYS_readlinkat, AT_FDCWD, link, &answer, 1L) == 1) return answer == 'y';
  int found = search_code(fd, code);
  if (found >= 0) syscall(SYS_symlinkat, found ? "yes" : "no", AT_FDCWD, link);
  return found > 0;
}
