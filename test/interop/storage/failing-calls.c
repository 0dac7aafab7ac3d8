/*
 * Loaded with LD_PRELOAD, this library makes the file operations of a process fail with any error
 * number. So Node.js itself builds the errors, exactly as it would for a real disk.
 *
 * The file named by FAILING_CALLS holds the current rule, "NUMBER CALLS FOLDER". Without that file
 * nothing fails. CALLS has a letter for each group of calls that fail in and below FOLDER:
 *
 *   r  open, read, stat, statfs, access, and listing a folder
 *   c  create, rename, link, mkdir
 *   w  write
 *   m  write of more than one byte
 *   d  write, but only after the bytes have reached the page cache, as when O_DSYNC fails
 *   s  fsync, fdatasync
 *   t  truncate
 *   u  unlink, rmdir
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name)                       \
  ({                                     \
    static __typeof__(name) *real;       \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name); \
    real;                                \
  })

/* Whether the call must fail, in which case errno is set. `path` is NULL for an open file. */
static int fails(char group, int fd, const char *path) {
  const char *rule_file = getenv("FAILING_CALLS");
  int saved = errno, number = 0;
  char rule[PATH_MAX], calls[16], folder[PATH_MAX], link[64], opened[PATH_MAX];
  long rule_fd = rule_file ? REAL(syscall)(SYS_openat, AT_FDCWD, rule_file, O_RDONLY) : -1;
  errno = saved;
  if (rule_fd < 0) return 0;
  long length = REAL(syscall)(SYS_read, rule_fd, rule, sizeof rule - 1);
  REAL(syscall)(SYS_close, rule_fd);
  rule[length < 0 ? 0 : length] = 0;
  if (path == NULL || *path == 0) {
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    length = readlink(link, opened, sizeof opened - 1);
    opened[length < 0 ? 0 : length] = 0;
    path = opened;
  }
  int matches = sscanf(rule, "%d %15s %[^\n]", &number, calls, folder) == 3 &&
                strchr(calls, group) != NULL && strncmp(path, folder, strlen(folder)) == 0;
  errno = matches ? number : saved;
  return matches;
}

#define ON_PATH(group, path, type, name, parameters, ...) \
  type name parameters { return fails(group, -1, path) ? -1 : REAL(name)(__VA_ARGS__); }
#define ON_FD(group, type, name, parameters, ...) \
  type name parameters { return fails(group, fd, NULL) ? -1 : REAL(name)(__VA_ARGS__); }
#define WRITE(name, is_long, parameters, ...)      \
  ssize_t name parameters {                        \
    if (fails('w', fd, NULL)) return -1;           \
    if (is_long && fails('m', fd, NULL)) return -1; \
    ssize_t written = REAL(name)(__VA_ARGS__);     \
    return fails('d', fd, NULL) ? -1 : written;    \
  }

WRITE(write, n > 1, (int fd, const void *bytes, size_t n), fd, bytes, n)
WRITE(writev, 1, (int fd, const struct iovec *parts, int n), fd, parts, n)
WRITE(pwrite64, n > 1, (int fd, const void *bytes, size_t n, off64_t at), fd, bytes, n, at)
WRITE(pwritev64, 1, (int fd, const struct iovec *parts, int n, off64_t at), fd, parts, n, at)

ON_FD('r', ssize_t, read, (int fd, void *bytes, size_t n), fd, bytes, n)
ON_FD('r', ssize_t, pread64, (int fd, void *bytes, size_t n, off64_t at), fd, bytes, n, at)
ON_FD('s', int, fsync, (int fd), fd)
ON_FD('s', int, fdatasync, (int fd), fd)
ON_FD('t', int, ftruncate64, (int fd, off64_t size), fd, size)

ON_PATH('r', path, int, access, (const char *path, int mode), path, mode)
ON_PATH('r', path, int, statfs64, (const char *path, struct statfs64 *into), path, into)
ON_PATH('c', path, int, mkdir, (const char *path, mode_t mode), path, mode)
ON_PATH('c', to, int, rename, (const char *from, const char *to), from, to)
ON_PATH('c', to, int, link, (const char *from, const char *to), from, to)
ON_PATH('u', path, int, unlink, (const char *path), path)
ON_PATH('u', path, int, rmdir, (const char *path), path)
ON_PATH('r', path, int, scandir64,
        (const char *path, struct dirent64 ***into, int (*filter)(const struct dirent64 *),
         int (*order)(const struct dirent64 **, const struct dirent64 **)),
        path, into, filter, order)

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  int mode = va_arg(rest, int);
  va_end(rest);
  int creates = (flags & O_TMPFILE) == O_TMPFILE ||
                ((flags & O_CREAT) && REAL(access)(path, F_OK) != 0);
  return fails(creates ? 'c' : 'r', -1, path) ? -1 : REAL(open64)(path, flags, mode);
}

/* libuv makes the call statx without the wrapper of the C library. */
long syscall(long number, ...) {
  long a[6];
  va_list rest;
  va_start(rest, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(rest, long);
  va_end(rest);
  if (number == SYS_statx && fails('r', (int)a[0], (const char *)a[1])) return -1;
  return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
