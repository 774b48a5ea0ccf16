// sock_diag names the owner of an open socket. A client that sent and closed before accept has no owner any more, so
// clients also enter the cookies of both ends in a ledger, a file that other users cannot write. The kernel never repeats
// a cookie, so old entries admit nobody.
#include "owner.h"
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/syscall.h>
#include <unistd.h>

// A prime, because each CPU takes its cookies in blocks of 4096. The file is sparse.
#define LEDGER_SLOTS 1048573
#define LOOPBACK_INDEX 1
#ifndef SO_COOKIE
#define SO_COOKIE 57
#endif

typedef struct inet_diag_msg Found;

bool to_endpoint(const Address *address, Endpoint *endpoint) {
  bool is_mapped = address->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address->v6.sin6_addr);
  if (!is_mapped && address->any.sa_family != AF_INET) return false;
  endpoint->ip = ntohl(is_mapped ? address->v6.sin6_addr.s6_addr32[3] : address->v4.sin_addr.s_addr);
  endpoint->port = ntohs(address->v4.sin_port);
  return true;
}

static Endpoint end_of(long call, int fd) {
  Address address;
  Endpoint end = {0, 0};
  if (syscall(call, fd, &address, &(socklen_t){sizeof address}) == 0) to_endpoint(&address, &end);
  return end;
}

Endpoint local_end(int fd) { return end_of(SYS_getsockname, fd); }
Endpoint remote_end(int fd) { return end_of(SYS_getpeername, fd); }

int socket_option(int fd, int level, int name) {
  int value = 0;
  getsockopt(fd, level, name, &value, &(socklen_t){sizeof value});
  return value;
}

void reset_on_close(int fd, bool is_on) {
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){is_on, 0}, sizeof(struct linger));
}

// Finds the socket that gets packets from `from` to `at`: a connection, or else a listener. Returns 1, 0 or -1.
static int find(Endpoint at, Endpoint from, Found *found) {
  struct { struct nlmsghdr header; struct inet_diag_req_v2 body; } request = {
    {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
    {.sdiag_family = AF_INET, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u,
     .id = {htons(at.port), htons(from.port), {htonl(at.ip)}, {htonl(from.ip)}, LOOPBACK_INDEX, {~0u, ~0u}}}};
  struct { struct nlmsghdr header; union { Found found; int error; }; } reply;
  int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  if (fd < 0) return -1;
  bool is_answered = send(fd, &request, sizeof request, 0) > 0 && recv(fd, &reply, sizeof reply, 0) > 0;
  close(fd);
  if (!is_answered) return -1;
  if (reply.header.nlmsg_type == NLMSG_ERROR) {
    errno = -reply.error;
    return errno == ENOENT ? 0 : -1;
  }
  *found = reply.found;
  return 1;
}

// A socket that no process has open has no inode, and its uid may read as root's.
static bool is_owned(Users users, const Found *found) {
  return found->idiag_inode != 0 && (found->idiag_uid == users.job || found->idiag_uid == users.node);
}

static uint64_t cookie_of(const Found *found) {
  return (uint64_t)found->id.idiag_cookie[1] << 32 | found->id.idiag_cookie[0];
}

static uint64_t own_cookie(int fd) {
  uint64_t cookie = 0;
  getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &(socklen_t){sizeof cookie});
  return cookie;
}

static bool enter(int ledger, uint64_t cookie) { return pwrite(ledger, &cookie, 8, cookie % LEDGER_SLOTS * 8) == 8; }

static bool is_entered(int ledger, uint64_t cookie) {
  uint64_t entry;
  return cookie != 0 && pread(ledger, &entry, 8, cookie % LEDGER_SLOTS * 8) == 8 && entry == cookie;
}

int find_listener(Users users, Endpoint at) {
  Found found;
  int count = find(at, (Endpoint){0, 0}, &found);
  if (count <= 0) return count;
  return is_owned(users, &found) ? found.idiag_family : 0;
}

int register_connection(Users users, int ledger, int fd, Endpoint to) {
  Endpoint from = local_end(fd);
  Found listener, server;
  // Another user may have taken the listener's place since the caller looked.
  int listeners = find(to, (Endpoint){0, 0}, &listener);
  int servers = find(to, from, &server);
  if (listeners < 0 || servers < 0) return -1;
  if (listeners && listener.idiag_inode != 0 && !is_owned(users, &listener)) return 0;
  if (servers && server.idiag_inode != 0 && !is_owned(users, &server)) return 0;
  if (servers && server.idiag_state != TCP_LISTEN && !enter(ledger, cookie_of(&server))) return -1;
  // The server's end does not exist yet if its backlog is full. The client's end can be found for a minute after close.
  return enter(ledger, own_cookie(fd)) ? 1 : -1;
}

int is_own_connection(Users users, int ledger, int fd) {
  Found client;
  int clients = find(remote_end(fd), local_end(fd), &client);
  bool is_client = clients > 0 && client.idiag_state != TCP_LISTEN;
  if (is_client && (is_owned(users, &client) || is_entered(ledger, cookie_of(&client)))) return 1;
  if (is_entered(ledger, own_cookie(fd))) return 1;
  return clients < 0 ? -1 : 0;
}
