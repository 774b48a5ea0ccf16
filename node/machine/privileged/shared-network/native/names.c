// The job's host name, and the names of its members, which a full sandbox has in /etc/hosts.
#include "addresses.h"
#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

// The address of a member, or 0. The own name stands for loopback until the lease has an address.
static uint32_t ip_of(const char *name) {
  const State *state = lease()->state;
  if (!name) return 0;
  for (uint32_t i = 0; i < state->host_count; i++)
    if (strcasecmp(name, state->hosts[i].name) == 0) return state->hosts[i].ip;
  return strcasecmp(name, state->hostname) == 0 ? own_address() : 0;
}

static const char *name_of(uint32_t ip) {
  const State *state = lease()->state;
  for (uint32_t i = 0; i < state->host_count; i++)
    if (state->hosts[i].ip == ip) return state->hosts[i].name;
  return ip == own_address() ? state->hostname : NULL;
}

// The C library builds each result itself, from the address as text.
#define TEXT_OF(ip) inet_ntop(AF_INET, &(uint32_t){htonl(ip)}, (char[INET_ADDRSTRLEN]){0}, INET_ADDRSTRLEN)

EXPORT int gethostname(char *name, size_t size) {
  if (strlen(lease()->state->hostname) >= size) return fail(ENAMETOOLONG);
  strcpy(name, lease()->state->hostname);
  return 0;
}

EXPORT int __gethostname_chk(char *name, size_t size, size_t room) { return gethostname(name, size < room ? size : room); }

EXPORT int uname(struct utsname *system) {
  return NEXT(uname)(system) < 0 ? -1 : gethostname(system->nodename, sizeof system->nodename);
}

EXPORT int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **list) {
  uint32_t ip = hints && hints->ai_flags & AI_NUMERICHOST ? 0 : ip_of(name);
  if (!ip) return NEXT(getaddrinfo)(name, service, hints, list);
  struct addrinfo wanted = hints ? *hints : (struct addrinfo){.ai_flags = AI_V4MAPPED};
  // The job has IPv4 even if the host has none.
  wanted.ai_flags &= ~AI_ADDRCONFIG;
  int error = NEXT(getaddrinfo)(TEXT_OF(ip), service, &wanted, list);
  if (!error && (*list)->ai_canonname) {
    free((*list)->ai_canonname);
    (*list)->ai_canonname = strdup(name_of(ip) ?: name);
  }
  return error;
}

EXPORT int getnameinfo(const struct sockaddr *given, socklen_t size, char *host, socklen_t host_size, char *service,
                       socklen_t service_size, int flags) {
  Address address;
  Endpoint at;
  bool wants_name = host && host_size && !(flags & NI_NUMERICHOST);
  if (!wants_name || !read_address(&address, given, size) || !to_endpoint(&address, &at) || !is_mesh(at.ip))
    return NEXT(getnameinfo)(given, size, host, host_size, service, service_size, flags);
  const char *name = name_of(at.ip);
  if (!name) return NEXT(getnameinfo)(given, size, host, host_size, service, service_size, flags | NI_NUMERICHOST);
  if (strlen(name) >= host_size) return EAI_OVERFLOW;
  strcpy(host, name);
  return service ? NEXT(getnameinfo)(given, size, NULL, 0, service, service_size, flags & ~NI_NAMEREQD) : 0;
}

static struct hostent *named(struct hostent *entry, uint32_t ip) {
  if (entry && ip && name_of(ip)) entry->h_name = (char *)name_of(ip);
  return entry;
}

EXPORT struct hostent *gethostbyname2(const char *name, int family) {
  uint32_t ip = ip_of(name);
  return named(NEXT(gethostbyname2)(ip ? TEXT_OF(ip) : name, family), ip);
}

EXPORT int gethostbyname2_r(const char *name, int family, struct hostent *entry, char *buffer, size_t size,
                            struct hostent **result, int *error) {
  uint32_t ip = ip_of(name);
  int status = NEXT(gethostbyname2_r)(ip ? TEXT_OF(ip) : name, family, entry, buffer, size, result, error);
  if (status == 0) named(*result, ip);
  return status;
}

EXPORT struct hostent *gethostbyname(const char *name) { return gethostbyname2(name, AF_INET); }

EXPORT int gethostbyname_r(const char *name, struct hostent *entry, char *buffer, size_t size, struct hostent **result,
                           int *error) {
  return gethostbyname2_r(name, AF_INET, entry, buffer, size, result, error);
}

static uint32_t mesh_ip(const void *address, socklen_t size, int family) {
  uint32_t ip = 0;
  if (family == AF_INET && size == sizeof ip) memcpy(&ip, address, size);
  return is_mesh(ntohl(ip)) ? ntohl(ip) : 0;
}

EXPORT struct hostent *gethostbyaddr(const void *address, socklen_t size, int family) {
  uint32_t ip = mesh_ip(address, size, family);
  if (!ip) return NEXT(gethostbyaddr)(address, size, family);
  if (name_of(ip)) return gethostbyname(name_of(ip));
  h_errno = HOST_NOT_FOUND;
  return NULL;
}

EXPORT int gethostbyaddr_r(const void *address, socklen_t size, int family, struct hostent *entry, char *buffer,
                           size_t room, struct hostent **result, int *error) {
  uint32_t ip = mesh_ip(address, size, family);
  if (!ip) return NEXT(gethostbyaddr_r)(address, size, family, entry, buffer, room, result, error);
  if (name_of(ip)) return gethostbyname_r(name_of(ip), entry, buffer, room, result, error);
  *result = NULL;
  *error = h_errno = HOST_NOT_FOUND;
  return 0;
}
