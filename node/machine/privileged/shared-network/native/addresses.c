#include "addresses.h"

bool read_address(Address *address, const struct sockaddr *given, socklen_t size) {
  if (!given || size < sizeof address->v4) return false;
  memset(address, 0, sizeof *address);
  memcpy(address, given, size < sizeof *address ? size : sizeof *address);
  if (given->sa_family == AF_INET6) return size >= offsetof(struct sockaddr_in6, sin6_scope_id);
  return given->sa_family == AF_INET;
}

void write_address(const Address *address, struct sockaddr *to, socklen_t *size) {
  if (!to || !size) return;
  memcpy(to, address, *size < size_of(address) ? *size : size_of(address));
  *size = size_of(address);
}

Address address_of(int family, Endpoint endpoint) {
  Address address = {.v6 = {.sin6_family = family, .sin6_port = htons(endpoint.port)}};
  if (family == AF_INET) address.v4.sin_addr.s_addr = htonl(endpoint.ip);
  else address.v6.sin6_addr = (struct in6_addr){.s6_addr32 = {0, 0, htonl(0xffff), htonl(endpoint.ip)}};
  return address;
}

int kind_of(const Address *address) {
  Endpoint at;
  if (!to_endpoint(address, &at)) {
    if (IN6_IS_ADDR_UNSPECIFIED(&address->v6.sin6_addr)) return ANY6;
    return IN6_IS_ADDR_LOOPBACK(&address->v6.sin6_addr) ? LOOPBACK6 : 0;
  }
  if (at.ip == INADDR_ANY) return ANY;
  if (is_loopback(at.ip)) return LOOPBACK;
  if (at.ip == lease()->state->own) return OWN;
  if (at.ip == lease()->state->head) return HEAD;
  return is_mesh(at.ip) ? STREAM : 0;
}

static int real_kind(Endpoint real) { return is_loopback(real.ip) ? real.ip >> 16 & 0xff : 0; }

bool is_job_port(Endpoint real) {
  return real_kind(real) >= ANY && real_kind(real) <= LOOPBACK6 && real.port == lease()->state->port;
}

// A wildcard socket gets an address when it is connected. The other end tells which.
static int kind_facing(Endpoint other) {
  switch (real_kind(other)) {
    case ANY: case OWN: case CLIENT_OF_OWN: case STREAM: return OWN;
    case HEAD: case CLIENT_OF_HEAD: return HEAD;
    case ANY6: case LOOPBACK6: case CLIENT_OF_LOOPBACK6: return LOOPBACK6;
    default: return LOOPBACK;
  }
}

void translate(Address *address, Endpoint other) {
  Endpoint real;
  if (!to_endpoint(address, &real)) return;
  int kind = real_kind(real), family = address->any.sa_family;
  uint16_t value = real.ip;
  if (kind < ANY || kind > STREAM) return;
  Endpoint seen = {INADDR_LOOPBACK, is_job_port(real) ? value : real.port};
  if ((kind == ANY || kind == ANY6) && other.ip) kind = kind_facing(other);
  switch (kind) {
    case ANY: seen.ip = INADDR_ANY; break;
    case OWN: seen.ip = own_address(); break;
    case HEAD: seen.ip = lease()->state->head; break;
    case CLIENT_OF_OWN: case CLIENT_OF_HEAD: seen.ip = MESH_NETWORK | value; break;
    case STREAM: seen = lease()->state->targets[value]; break;
  }
  *address = address_of(family, seen);
  if (family != AF_INET6) return;
  if (kind == ANY || kind == ANY6) address->v6.sin6_addr = in6addr_any;
  if (kind == LOOPBACK6 || kind == CLIENT_OF_LOOPBACK6) address->v6.sin6_addr = in6addr_loopback;
}

EXPORT int getsockname(int fd, struct sockaddr *to, socklen_t *size) {
  Address address;
  Endpoint real;
  if (NEXT(getsockname)(fd, &address.any, &(socklen_t){sizeof address}) < 0) return -1;
  if (!to_endpoint(&address, &real)) return NEXT(getsockname)(fd, to, size);
  Endpoint other = remote_end(fd);
  // Programs find their own address by connecting a socket to the internet.
  bool is_hosts = real.ip && !is_loopback(real.ip) && !IN_MULTICAST(real.ip);
  if (is_hosts) address = address_of(address.any.sa_family, (Endpoint){own_address(), real.port});
  else translate(&address, other);
  write_address(&address, to, size);
  return 0;
}

EXPORT int getpeername(int fd, struct sockaddr *to, socklen_t *size) {
  Address address;
  if (NEXT(getpeername)(fd, &address.any, &(socklen_t){sizeof address}) < 0) return -1;
  if (!to_endpoint(&address, &(Endpoint){0, 0})) return NEXT(getpeername)(fd, to, size);
  translate(&address, local_end(fd));
  write_address(&address, to, size);
  return 0;
}
