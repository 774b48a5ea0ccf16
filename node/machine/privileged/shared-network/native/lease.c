// Each lease has its own copy of the library, with its files beside it. So a program needs no variable but LD_PRELOAD.
#include "lease.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// In a user namespace, all other users have this uid.
#define OVERFLOW_UID 65534

static Lease loaded;

static int open_beside(const char *name, int flags) {
  char path[PATH_MAX];
  const char *slash = strrchr(loaded.library, '/');
  snprintf(path, sizeof path, "%.*s%s", slash ? (int)(slash + 1 - loaded.library) : 0, loaded.library, name);
  return open(path, flags | O_CLOEXEC);
}

// Constructors of other libraries can call us before ours has run.
__attribute__((constructor)) static void load(void) {
  if (loaded.state) return;
  Dl_info self;
  struct stat file;
  loaded.library = dladdr(&loaded, &self) ? self.dli_fname : "";
  int fd = open_beside("state", O_RDONLY);
  // The function fstat would need glibc 2.33.
  bool is_open = fd >= 0 && syscall(SYS_fstat, fd, &file) == 0;
  void *state = is_open ? mmap(NULL, file.st_size, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
  if (state == MAP_FAILED) {
    // To go on would open the program's ports to everybody.
    dprintf(STDERR_FILENO, "swarm: cannot read the job's network state beside %s: %m\n", loaded.library);
    _exit(126);
  }
  close(fd);
  uid_t job = syscall(SYS_geteuid);
  loaded.users = (Users){job, file.st_uid == OVERFLOW_UID ? job : file.st_uid};
  loaded.state = state;
}

const Lease *lease(void) {
  load();
  return &loaded;
}

// Not kept open, because programs close descriptors that they do not know.
int open_ledger(void) { return open_beside("ledger", O_RDWR); }

void *find_next(void **cache, const char *name) {
  void *next = __atomic_load_n(cache, __ATOMIC_RELAXED);
  if (!next) __atomic_store_n(cache, next = dlsym(RTLD_NEXT, name), __ATOMIC_RELAXED);
  return next;
}
