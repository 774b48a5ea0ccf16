// The job sees two links: loopback and that of the mesh. Gloo and NCCL ask getifaddrs for them, Open MPI asks ioctl.
#include "addresses.h"
#include <dirent.h>
#include <net/if.h>
#include <ifaddrs.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/ioctl.h>

// Above those of most hosts, and within the 16 bits that Open MPI keeps.
#define MESH_INDEX 32000
#define MESH_FLAGS (IFF_UP | IFF_RUNNING | IFF_POINTOPOINT | IFF_NOARP)
#define MAX_ADDRESSES 3

typedef struct { const char *name; unsigned flags; uint32_t ip, mask; } LinkAddress;

static int list_addresses(LinkAddress *list) {
  const State *state = lease()->state;
  int count = 0;
  list[count++] = (LinkAddress){"lo", IFF_UP | IFF_RUNNING | IFF_LOOPBACK, INADDR_LOOPBACK, IN_CLASSA_NET};
  if (state->own) list[count++] = (LinkAddress){state->link, MESH_FLAGS, state->own, MESH_MASK};
  if (state->head) list[count++] = (LinkAddress){state->link, MESH_FLAGS, state->head, ~0u};
  return count;
}

static Address ipv4(uint32_t ip) { return address_of(AF_INET, (Endpoint){ip, 0}); }
static bool is_mesh_link(const char *name) { return strncmp(name, lease()->state->link, IFNAMSIZ) == 0; }

EXPORT int getifaddrs(struct ifaddrs **result) {
  LinkAddress list[MAX_ADDRESSES];
  int count = list_addresses(list);
  struct { struct ifaddrs link; Address address, mask; char name[IFNAMSIZ]; } *all = calloc(count, sizeof *all);
  if (!all) return -1;
  for (int i = 0; i < count; i++) {
    all[i].address = ipv4(list[i].ip);
    all[i].mask = ipv4(list[i].mask);
    all[i].link = (struct ifaddrs){
      .ifa_next = i + 1 < count ? &all[i + 1].link : NULL, .ifa_name = strcpy(all[i].name, list[i].name),
      .ifa_flags = list[i].flags, .ifa_addr = &all[i].address.any, .ifa_netmask = &all[i].mask.any,
      .ifa_dstaddr = &all[i].address.any};
  }
  *result = &all->link;
  return 0;
}

EXPORT void freeifaddrs(struct ifaddrs *list) { free(list); }

EXPORT unsigned if_nametoindex(const char *name) { return is_mesh_link(name) ? MESH_INDEX : NEXT(if_nametoindex)(name); }

EXPORT char *if_indextoname(unsigned index, char name[IF_NAMESIZE]) {
  return index == MESH_INDEX ? strcpy(name, lease()->state->link) : NEXT(if_indextoname)(index, name);
}

EXPORT struct if_nameindex *if_nameindex(void) {
  struct if_nameindex all[] = {{1, "lo"}, {MESH_INDEX, (char *)lease()->state->link}, {0, NULL}};
  void *copy = malloc(sizeof all);
  return copy ? memcpy(copy, all, sizeof all) : NULL;
}

EXPORT void if_freenameindex(struct if_nameindex *list) { free(list); }

static int list_links(struct ifconf *result) {
  LinkAddress list[MAX_ADDRESSES];
  int count = list_addresses(list), room = result->ifc_len / (int)sizeof(struct ifreq);
  // Callers ask for the rest by name, which cannot tell the head's address from the member's.
  if (count > 2) count = 2;
  if (result->ifc_req && room < count) count = room;
  for (int i = 0; result->ifc_req && i < count; i++) {
    result->ifc_req[i] = (struct ifreq){.ifr_addr = ipv4(list[i].ip).any};
    strcpy(result->ifc_req[i].ifr_name, list[i].name);
  }
  result->ifc_len = count * sizeof(struct ifreq);
  return 0;
}

static int describe_mesh_link(int fd, unsigned long request, struct ifreq *link) {
  switch (request) {
    case SIOCGIFINDEX: link->ifr_ifindex = MESH_INDEX; return 0;
    case SIOCGIFFLAGS: link->ifr_flags = MESH_FLAGS; return 0;
    case SIOCGIFNETMASK: link->ifr_addr = ipv4(MESH_MASK).any; return 0;
    case SIOCGIFADDR: case SIOCGIFDSTADDR:
      link->ifr_addr = ipv4(lease()->state->own).any;
      return lease()->state->own ? 0 : fail(EADDRNOTAVAIL);
  }
  struct ifreq loopback = {.ifr_name = "lo"};
  int result = NEXT(ioctl)(fd, request, &loopback);
  link->ifr_ifru = loopback.ifr_ifru;
  return result;
}

EXPORT int ioctl(int fd, unsigned long request, ...) {
  va_list rest;
  va_start(rest, request);
  void *argument = va_arg(rest, void *);
  va_end(rest);
  switch (argument ? request : 0) {
    case SIOCGIFCONF: return list_links(argument);
    case SIOCGIFINDEX: case SIOCGIFFLAGS: case SIOCGIFNETMASK: case SIOCGIFADDR: case SIOCGIFDSTADDR:
    case SIOCGIFBRDADDR: case SIOCGIFMTU: case SIOCGIFHWADDR: case SIOCGIFMETRIC: case SIOCGIFTXQLEN:
      if (is_mesh_link(argument)) return describe_mesh_link(fd, request, argument);
  }
  return NEXT(ioctl)(fd, request, argument);
}

// UCX, the default transport of MPICH, lists the links in sysfs.
EXPORT int scandir(const char *path, struct dirent ***result, int (*filter)(const struct dirent *),
                   int (*compare)(const struct dirent **, const struct dirent **)) {
  if (strcmp(path, "/sys/class/net") != 0) return NEXT(scandir)(path, result, filter, compare);
  const char *names[] = {"lo", lease()->state->link};
  int count = 0;
  if (!(*result = calloc(2, sizeof **result))) return -1;
  for (int i = 0; i < 2; i++) {
    struct dirent entry = {.d_ino = i + 1, .d_reclen = sizeof entry, .d_type = DT_LNK};
    strcpy(entry.d_name, names[i]);
    void *copy = !filter || filter(&entry) ? malloc(sizeof entry) : NULL;
    if (copy) (*result)[count++] = memcpy(copy, &entry, sizeof entry);
  }
  return count;
}

// Newer versions of UCX also look for a route over the link, which the kernel does not have. These are their checks.
EXPORT int ucs_netlink_route_exists(void) { return 1; }
EXPORT int ucs_netlink_is_best_route(void) { return 1; }
