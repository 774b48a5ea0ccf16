// Only for linking. glibc 2.34 moved these from libdl to libc, and a reference without a version finds them in either.
__attribute__((visibility("default"))) void dlsym(void) {}
__attribute__((visibility("default"))) void dladdr(void) {}
