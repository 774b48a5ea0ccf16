// Translates between the addresses that a program sees and the real ones. See ../addresses.ts.
#pragma once
#include "lease.h"

static inline uint32_t real_ip(int kind, uint16_t value) { return 127u << 24 | kind << 16 | value; }
static inline Endpoint real_port(int kind, uint16_t port) { return (Endpoint){real_ip(kind, port), lease()->state->port}; }
static inline socklen_t size_of(const Address *a) { return a->any.sa_family == AF_INET ? sizeof a->v4 : sizeof a->v6; }

// Copies a program's argument. False unless it is a whole IPv4 or IPv6 address.
bool read_address(Address *address, const struct sockaddr *given, socklen_t size);
// Returns an address to a program, as getsockname does.
void write_address(const Address *address, struct sockaddr *to, socklen_t *size);
Address address_of(int family, Endpoint endpoint);
// The kind of a program's address: ANY to LOOPBACK6, STREAM for another member, or 0 outside the job.
int kind_of(const Address *address);
// Whether this real endpoint is one that `bind` made.
bool is_job_port(Endpoint real);
// Turns one real end of a socket into what the program sees. `other` is the other end, or zeros.
void translate(Address *address, Endpoint other);
