// Keeps the library in programs that are started with a cleared environment or another LD_PRELOAD. Without it, they would
// reach the host's ports instead of the job's. This code runs after vfork, so it allocates only on the stack.
#include "lease.h"
#include <alloca.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PREFIX "LD_PRELOAD="
#define PREFIX_SIZE (sizeof PREFIX - 1)

typedef char *const *Strings;

static void *next_execve, *next_execvpe, *next_fexecve;

// dlsym is not safe after fork.
__attribute__((constructor)) static void find_early(void) {
  find_next(&next_execve, "execve");
  find_next(&next_execvpe, "execvpe");
  find_next(&next_fexecve, "fexecve");
}

#define EARLY(name) ((__typeof__(&name))find_next(&next_##name, #name))

static bool is_preload(const char *variable) { return strncmp(variable, PREFIX, PREFIX_SIZE) == 0; }

static size_t count_of(Strings env) {
  size_t count = 0;
  while (env && env[count]) count++;
  return count;
}

// The loader takes the last one.
static const char *preloads_of(Strings env) {
  for (size_t i = count_of(env); i > 0; i--)
    if (is_preload(env[i - 1])) return env[i - 1] + PREFIX_SIZE;
  return "";
}

static size_t room_for(Strings env) {
  return (count_of(env) + 2) * sizeof *env + PREFIX_SIZE + strlen(preloads_of(env)) + strlen(lease()->library) + 2;
}

// Ours comes last, because sanitizers and allocators want to be first. It replaces the copy of another member, whose
// variables launchers such as MPICH's pass on.
static void write_preloads(char *to, const char *given) {
  const char *name = basename(lease()->library);
  while (*(given += strspn(given, " :"))) {
    size_t size = strcspn(given, " :");
    if (!memmem(given, size, name, strlen(name))) to = stpcpy(mempcpy(to, given, size), ":");
    given += size;
  }
  strcpy(to, lease()->library);
}

static Strings add_library(Strings env, char **copy) {
  size_t count = count_of(env), used = 0;
  char *variable = copy[used++] = (char *)(copy + count + 2);
  write_preloads(stpcpy(variable, PREFIX), preloads_of(env));
  if (strcmp(variable + PREFIX_SIZE, preloads_of(env)) == 0) return env;
  for (size_t i = 0; i < count; i++)
    if (!is_preload(env[i])) copy[used++] = env[i];
  copy[used] = NULL;
  return copy;
}

#define WITH_LIBRARY(env) ({ char **room = alloca(room_for(env)); add_library(env, room); })

EXPORT int execve(const char *path, char *const argv[], char *const env[]) { return EARLY(execve)(path, argv, WITH_LIBRARY(env)); }
EXPORT int execvpe(const char *file, char *const argv[], char *const env[]) { return EARLY(execvpe)(file, argv, WITH_LIBRARY(env)); }
EXPORT int fexecve(int fd, char *const argv[], char *const env[]) { return EARLY(fexecve)(fd, argv, WITH_LIBRARY(env)); }
EXPORT int execv(const char *path, char *const argv[]) { return execve(path, argv, environ); }
EXPORT int execvp(const char *file, char *const argv[]) { return execvpe(file, argv, environ); }

#define DEFINE_EXECL(name, exec, environment)                          \
  EXPORT int name(const char *file, const char *first, ...) {          \
    va_list rest;                                                      \
    size_t count = 1;                                                  \
    va_start(rest, first);                                             \
    while (va_arg(rest, char *)) count++;                              \
    va_end(rest);                                                      \
    char *argv[count + 1];                                             \
    argv[0] = (char *)first;                                           \
    va_start(rest, first);                                             \
    for (size_t i = 1; i <= count; i++) argv[i] = va_arg(rest, char *); \
    Strings env = environment;                                         \
    va_end(rest);                                                      \
    return exec(file, argv, env);                                      \
  }

DEFINE_EXECL(execl, execve, environ)
DEFINE_EXECL(execlp, execvpe, environ)
DEFINE_EXECL(execle, execve, va_arg(rest, Strings))

EXPORT int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *actions,
                       const posix_spawnattr_t *attributes, char *const argv[], char *const env[]) {
  return NEXT(posix_spawn)(pid, path, actions, attributes, argv, WITH_LIBRARY(env));
}

EXPORT int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
                        const posix_spawnattr_t *attributes, char *const argv[], char *const env[]) {
  return NEXT(posix_spawnp)(pid, file, actions, attributes, argv, WITH_LIBRARY(env));
}

// system and popen take the program's own environment.
static void restore_variable(void) {
  Strings env = WITH_LIBRARY(environ);
  if (env != environ) setenv("LD_PRELOAD", preloads_of(env), 1);
}

EXPORT int system(const char *command) {
  restore_variable();
  return NEXT(system)(command);
}

EXPORT FILE *popen(const char *command, const char *mode) {
  restore_variable();
  return NEXT(popen)(command, mode);
}
