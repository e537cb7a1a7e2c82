// The part of observe.c that wraps `syscall`, through which programs call the kernel by number.

#ifdef WRAP_BY_JUMP
// Node calls statx by its number.
static long statx_by_number(long number, int folder, const char *path, int flags, unsigned mask,
                            Statx *found) {
  int result = next_system_call()(number, folder, path, flags, mask, found);
  return record_statx(result, folder, path, found);
}

static long openat_by_number(long number, int folder, const char *path, int flags, mode_t mode) {
  OPENING(open_at(folder, path, flags, mode), folder, path, flags);
}

static long open_by_number(long number, const char *path, int flags, mode_t mode) {
  return openat_by_number(number, AT_FDCWD, path, flags, mode);
}

// The C library has no function for openat2. The first field of `how` has the flags, but only a
// success shows that it can be read.
static long openat2_by_number(long number, int folder, const char *path, const uint64_t *how,
                              size_t size) {
  long fd = next_system_call()(number, folder, path, how, size);
  return fd >= 0 || is_absent() ? record_open(fd, folder, path, *how) : fd;
}

// A ring of io_uring is a gap only if it is used for paths: libuv has one to batch epoll_ctl.

// The bytes of each ring's requests, and of one request, by its descriptor.
static struct {
  int fd;
  unsigned bytes, stride;
} rings[64];

// The first fields of `parameters` are the numbers of entries, and the flags.
static long set_up_ring(long number, unsigned entries, const uint32_t *parameters) {
  enum { KERNEL_POLLS = 1 << 1, LONG_REQUESTS = 1 << 10 };
  long fd = next_system_call()(number, entries, parameters);
  if (fd < 0) return fd;
  // The kernel then takes requests without any system call. libuv's ring for files is of this kind.
  if (parameters[2] & KERNEL_POLLS) record_gap("ring", program_invocation_short_name);
  unsigned stride = parameters[2] & LONG_REQUESTS ? 128 : 64;
  rings[fd % COUNT(rings)] = (__typeof__(*rings)){fd, parameters[0] * stride, stride};
  return fd;
}

static int may_use_paths(int fd) {
  enum { REQUESTS_OFFSET = 0x10000000, OPENAT = 18, STATX = 21, OPENAT2 = 28 };
  enum { RENAMEAT = 35, LINKAT = 39 };
  __typeof__(*rings) ring = rings[(unsigned)fd % COUNT(rings)];
  if (ring.fd != fd || ring.bytes == 0) return 1;
  const unsigned char *requests =
      (void *)syscall(SYS_mmap, NULL, (size_t)ring.bytes, PROT_READ, MAP_SHARED, fd, (long)REQUESTS_OFFSET);
  if (requests == MAP_FAILED) return 1;
  int uses_paths = 0;
  for (unsigned at = 0; at < ring.bytes && !uses_paths; at += ring.stride) {
    int code = requests[at];
    uses_paths = code == OPENAT || code == STATX || code == OPENAT2 ||
                 (code >= RENAMEAT && code <= LINKAT);
  }
  syscall(SYS_munmap, requests, (size_t)ring.bytes);
  return uses_paths;
}

static void before_submitting(int fd, unsigned count) {
  int saved = errno;
  if (count > 0 && is_recording() && may_use_paths(fd))
    record_gap("ring", program_invocation_short_name);
  errno = saved;
}

WRAP_BY_JUMP(syscall, (long number, long first, long second)) {
  if (number == SYS_statx) return statx_by_number;
  if (number == SYS_openat) return openat_by_number;
#ifdef SYS_open
  if (number == SYS_open) return open_by_number;
#endif
  if (number == SYS_openat2) return openat2_by_number;
  if (number == SYS_io_uring_setup) return set_up_ring;
  if (number == SYS_io_uring_enter) before_submitting(first, second);
  return next_system_call();
}

static long bare_system_call(long number, long a, long b, long c, long d, long e, long f) {
#ifdef __x86_64__
  register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;
  long result = number;
  __asm__ volatile("syscall"
                   : "+a"(result)
                   : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                   : "rcx", "r11", "memory");
#else
  register long x8 __asm__("x8") = number, x0 __asm__("x0") = a, x1 __asm__("x1") = b;
  register long x2 __asm__("x2") = c, x3 __asm__("x3") = d, x4 __asm__("x4") = e;
  register long x5 __asm__("x5") = f;
  __asm__ volatile("svc 0"
                   : "+r"(x0)
                   : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5)
                   : "memory");
  long result = x0;
#endif
  if (result >= 0 || result < -4095) return result;
  errno = -result;
  return -1;
}

// Allocators call `syscall` while they set themselves up, and dlsym may allocate. So until our
// constructors have run, we enter the kernel ourselves.
static SystemCall *next_system_call(void) {
  return next_syscall.function ?: (void *)bare_system_call;
}
#else
static SystemCall *next_system_call(void) { return syscall; }
#endif
