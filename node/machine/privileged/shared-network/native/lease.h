// What the parts of the preloaded library know about their lease. ../addresses.ts explains the addresses, and
// ../state-file.ts writes `State`.
#pragma once
#include "owner.h"
#include <errno.h>
#include <stddef.h>
#include <string.h>

#define EXPORT __attribute__((visibility("default")))

// The function that ours replaces.
#define NEXT(name) ({ static void *next; (__typeof__(&name))find_next(&next, #name); })

// The second byte of a real address.
enum Kind {
  ANY = 200, LOOPBACK, OWN, HEAD, ANY6, LOOPBACK6,
  CLIENT_OF_OWN, CLIENT_OF_HEAD, CLIENT_OF_LOOPBACK6,
  STREAM, CONTROL
};

typedef struct { uint32_t ip; char name[64]; } Host;

typedef struct {
  uint32_t port, own, head, host_count;
  char hostname[64], link[16];
  Endpoint targets[65536];
  Host hosts[];
} State;

typedef struct {
  // The node changes it while programs run.
  const State *state;
  Users users;
  const char *library;
} Lease;

const Lease *lease(void);
int open_ledger(void);
void *find_next(void **cache, const char *name);

#define MESH_NETWORK 0x64400000u
#define MESH_MASK 0xffff0000u

static inline bool is_mesh(uint32_t ip) { return (ip & MESH_MASK) == MESH_NETWORK; }
static inline bool is_loopback(uint32_t ip) { return ip >> 24 == 127; }
static inline uint32_t own_address(void) { return lease()->state->own ? lease()->state->own : INADDR_LOOPBACK; }

static inline int fail(int error) {
  errno = error;
  return -1;
}
