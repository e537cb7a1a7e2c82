// The part of observe.c that defines wrappers, and finds the functions behind them.

#if defined __x86_64__
#define OLDEST_GLIBC "GLIBC_2.2.5"
#elif defined __s390x__
#define OLDEST_GLIBC "GLIBC_2.2"
#else
#define OLDEST_GLIBC "GLIBC_2.17"
#endif

// The headers of old kernels lack these.
#if defined __x86_64__
#define NUMBER_OF(x86, power, s390, other) x86
#elif defined __powerpc64__
#define NUMBER_OF(x86, power, s390, other) power
#elif defined __s390x__
#define NUMBER_OF(x86, power, s390, other) s390
#else
#define NUMBER_OF(x86, power, s390, other) other
#endif
#ifndef SYS_statx
#define SYS_statx NUMBER_OF(332, 383, 379, 291)
#endif
#ifndef SYS_renameat2
#define SYS_renameat2 NUMBER_OF(316, 357, 347, 276)
#endif
#ifndef SYS_openat2
#define SYS_openat2 437
#endif
#ifndef SYS_io_uring_setup
#define SYS_io_uring_setup 425
#define SYS_io_uring_enter 426
#endif
#ifndef SYS_execveat
#define SYS_execveat NUMBER_OF(322, 362, 354, 281)
#endif

typedef struct {
  void *function;  // NULL if the C library lacks it.
  int is_known;
} Next;

#ifdef __GLIBC__
// The version that today's programs use, for functions that glibc has in two.
static const char *newer_version(const char *name) {
  if (STARTS_WITH(name, "glob")) return "GLIBC_2.27";
#ifdef __x86_64__
  if (STARTS_WITH(name, "posix_spawn")) return "GLIBC_2.15";
  if (STARTS_WITH(name, "nftw")) return "GLIBC_2.3.3";
  if (strcmp(name, "realpath") == 0) return "GLIBC_2.3";
#endif
  return NULL;
}
#endif

// The prefix `old_` asks for the older of two versions.
static void *look_up(const char *name) {
  int wants_old = STARTS_WITH(name, "old_");
  if (wants_old) name += strlen("old_");
  void *found = dlsym(RTLD_NEXT, name);
  int has_failed = found == NULL;
#ifdef __GLIBC__
  // dlsym returns the oldest version before glibc 2.36, and the newest since.
  if (newer_version(name)) {
    void *old = dlvsym(RTLD_NEXT, name, OLDEST_GLIBC);
    void *new = dlvsym(RTLD_NEXT, name, newer_version(name));
    if (old && new && (found == old || found == new)) found = wants_old ? old : new;
    has_failed |= !old || !new;
  }
#endif
  // The program would take the error for its own.
  if (has_failed) dlerror();
  return found;
}

static void *next(Next *known, const char *name) {
  if (__atomic_load_n(&known->is_known, __ATOMIC_ACQUIRE)) return known->function;
  int saved = errno;
  start();
  known->function = look_up(name);
  __atomic_store_n(&known->is_known, 1, __ATOMIC_RELEASE);
  errno = saved;
  return known->function;
}

// The function that a program would have called without us. It may be another preloaded library's.
#define NEXT(name) ((__typeof__(&our_##name))next(&next_##name, #name))
// Calls that function, or makes a system call where the C library lacks it.
#define NEXT_OR(name, arguments, ...) (NEXT(name) ? NEXT(name) arguments : syscall(__VA_ARGS__))

// Looks up the next function at the start, because dlsym is not safe in a signal handler.
#define FIND_NEXT(name)                                        \
  static Next next_##name;                                     \
  __attribute__((constructor)) static void find_##name(void) { \
    next(&next_##name, #name);                                 \
  }

// The wrapper has another name in C, so it does not matter whether and how the headers declare it.
#define WRAP(type, name, parameters) WRAP_AS(type, name, #name, parameters)
#define WRAP_AS(type, name, symbol, parameters) \
  FIND_NEXT(name)                               \
  type our_##name parameters __asm__(symbol);   \
  type our_##name parameters

// WRAP_BY_JUMP defines `name` to call `before_name` with its own arguments, and then to
// jump to the function which that returns. This function finds the caller's arguments and return
// address as if we were not there. C cannot guarantee that.
#if defined __x86_64__
#define JUMP_THROUGH(before)                                                                   \
  ".byte 0xf3, 0x0f, 0x1e, 0xfa\n" /* endbr64 */                                               \
  "sub $56, %rsp\n .cfi_adjust_cfa_offset 56\n"                                                \
  "mov %rdi, (%rsp)\n mov %rsi, 8(%rsp)\n mov %rdx, 16(%rsp)\n mov %rcx, 24(%rsp)\n"           \
  "mov %r8, 32(%rsp)\n mov %r9, 40(%rsp)\n mov %rax, 48(%rsp)\n"                               \
  "call " before "\n mov %rax, %r11\n"                                                         \
  "mov (%rsp), %rdi\n mov 8(%rsp), %rsi\n mov 16(%rsp), %rdx\n mov 24(%rsp), %rcx\n"           \
  "mov 32(%rsp), %r8\n mov 40(%rsp), %r9\n mov 48(%rsp), %rax\n"                               \
  "add $56, %rsp\n .cfi_adjust_cfa_offset -56\n jmp *%r11\n"
#elif defined __aarch64__
#define JUMP_THROUGH(before)                                                                   \
  "hint 34\n" /* bti c */                                                                      \
  "stp x29, x30, [sp, -80]!\n .cfi_def_cfa_offset 80\n .cfi_offset 29, -80\n"                  \
  ".cfi_offset 30, -72\n mov x29, sp\n"                                                        \
  "stp x0, x1, [sp, 16]\n stp x2, x3, [sp, 32]\n stp x4, x5, [sp, 48]\n stp x6, x7, [sp, 64]\n" \
  "bl " before "\n mov x16, x0\n"                                                              \
  "ldp x0, x1, [sp, 16]\n ldp x2, x3, [sp, 32]\n ldp x4, x5, [sp, 48]\n ldp x6, x7, [sp, 64]\n" \
  "ldp x29, x30, [sp], 80\n .cfi_def_cfa_offset 0\n .cfi_restore 29\n .cfi_restore 30\n br x16\n"
#endif

#ifdef JUMP_THROUGH
#define WRAP_BY_JUMP(name, parameters)                                                \
  FIND_NEXT(name)                                                                     \
  __asm__(".pushsection .text\n .p2align 4\n .globl " #name "\n"                      \
          ".type " #name ", %function\n" #name ":\n .cfi_startproc\n"                 \
          JUMP_THROUGH("before_" #name)                                               \
          ".cfi_endproc\n .size " #name ", . - " #name "\n .popsection");             \
  __attribute__((used, visibility("hidden"))) void *before_##name parameters
#endif
