// bind, accept and connect. The sockets stay real TCP sockets on loopback, so reading, writing, polling and options need
// no help.
#include "addresses.h"
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#ifndef IP_BIND_ADDRESS_NO_PORT
#define IP_BIND_ADDRESS_NO_PORT 24
#endif

#define DNS_PORT 53
#define FIRST_EPHEMERAL_PORT 32768
#define EPHEMERAL_PORTS 28232
// Longer than the node's own deadline for a stream.
#define CONTROL_TIMEOUT_S 120

// Nobody can listen on port 0. The kernel then reports the refusal in the way that suits the socket.
static const Endpoint REFUSING = {INADDR_LOOPBACK, 0};

static bool is_tcp(int fd) { return socket_option(fd, SOL_SOCKET, SO_TYPE) == SOCK_STREAM; }
static int family_of(int fd) { return socket_option(fd, SOL_SOCKET, SO_DOMAIN); }
static void set_option(int fd, int level, int name, int value) { setsockopt(fd, level, name, &value, sizeof value); }
static int listener_at(int kind, uint16_t port) { return find_listener(lease()->users, real_port(kind, port)); }

// Real addresses are IPv4, also on IPv6 sockets.
static Address prepare(int fd, Endpoint real) {
  int family = family_of(fd);
  if (family == AF_INET6) set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  return address_of(family, real);
}

static int bind_real(int fd, Endpoint real) {
  Address address = prepare(fd, real);
  return NEXT(bind)(fd, &address.any, size_of(&address));
}

static int connect_real(int fd, Endpoint real) {
  Address address = prepare(fd, real);
  return NEXT(connect)(fd, &address.any, size_of(&address));
}

// Whether a wildcard of this family also takes the connections for another kind.
static bool covers(int wildcard, int family, int kind) {
  if (wildcard == ANY6) return kind == LOOPBACK6;
  return wildcard == ANY && (kind < ANY6 || family == AF_INET6);
}

// The kernel sees only conflicts within one kind.
static int bind_port(int fd, int kind, uint16_t port) {
  bool is_shared = socket_option(fd, SOL_SOCKET, SO_REUSEPORT);
  for (int other = ANY; other <= LOOPBACK6 && !is_shared; other++) {
    int family = other == kind ? 0 : listener_at(other, port);
    if (family < 0) return -1;
    if (family && (covers(other, family, kind) || covers(kind, family_of(fd), other))) return fail(EADDRINUSE);
  }
  return bind_real(fd, real_port(kind, port));
}

static int bind_free_port(int fd, int kind) {
  // With these options, a port that is in use would pass as free.
  int reuses_address = socket_option(fd, SOL_SOCKET, SO_REUSEADDR), reuses_port = socket_option(fd, SOL_SOCKET, SO_REUSEPORT);
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 0);
  set_option(fd, SOL_SOCKET, SO_REUSEPORT, 0);
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  uint32_t start = (uint32_t)(now.tv_nsec + getpid()) * 2654435761u >> 8;
  int result = fail(EADDRINUSE);
  for (int i = 0; i < EPHEMERAL_PORTS && result < 0 && errno == EADDRINUSE; i++)
    result = bind_port(fd, kind, FIRST_EPHEMERAL_PORT + (start + i) % EPHEMERAL_PORTS);
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, reuses_address);
  set_option(fd, SOL_SOCKET, SO_REUSEPORT, reuses_port);
  return result;
}

// UDP uses the host's ports. Only the member's own mesh addresses stand for loopback addresses.
static Endpoint real_datagram(const Address *address) {
  Endpoint at = {0, 0};
  to_endpoint(address, &at);
  return (Endpoint){real_ip(CLIENT_OF_OWN, at.ip), at.port};
}

EXPORT int bind(int fd, const struct sockaddr *given, socklen_t size) {
  Address address;
  if (!read_address(&address, given, size) || family_of(fd) != given->sa_family) return NEXT(bind)(fd, given, size);
  int kind = kind_of(&address);
  if (!is_tcp(fd)) return kind == OWN || kind == HEAD ? bind_real(fd, real_datagram(&address)) : NEXT(bind)(fd, given, size);
  if (kind == 0 || kind == STREAM) return fail(EADDRNOTAVAIL);
  if (kind == ANY6 && !socket_option(fd, IPPROTO_IPV6, IPV6_V6ONLY)) kind = ANY;
  uint16_t port = ntohs(address.v4.sin_port);
  return port ? bind_port(fd, kind, port) : bind_free_port(fd, kind);
}

EXPORT int listen(int fd, int backlog) {
  // The kernel would bind an unbound socket to all of the host's addresses.
  Address address;
  int family = family_of(fd);
  bool is_ip = (family == AF_INET || family == AF_INET6) && is_tcp(fd);
  bool is_unbound = is_ip && getsockname(fd, &address.any, &(socklen_t){sizeof address}) == 0 && !address.v4.sin_port;
  if (is_unbound && bind(fd, &address.any, size_of(&address)) < 0) return -1;
  return NEXT(listen)(fd, backlog);
}

EXPORT int accept4(int listener, struct sockaddr *peer, socklen_t *size, int flags) {
  Endpoint at = local_end(listener);
  if (!is_job_port(at)) return NEXT(accept4)(listener, peer, size, flags);
  for (;;) {
    Address address;
    int fd = NEXT(accept4)(listener, &address.any, &(socklen_t){sizeof address}, flags);
    if (fd < 0) return -1;
    int ledger = open_ledger();
    int is_own = ledger < 0 ? -1 : is_own_connection(lease()->users, ledger, fd);
    if (ledger >= 0) close(ledger);
    if (is_own > 0) {
      translate(&address, at);
      write_address(&address, peer, size);
      return fd;
    }
    reset_on_close(fd, true);
    close(fd);
    if (is_own < 0) return -1;
  }
}

EXPORT int accept(int listener, struct sockaddr *peer, socklen_t *size) { return accept4(listener, peer, size, 0); }

// Connects to a listener of the job or the node. `source` tells it who calls, unless the program has bound the socket.
static int connect_own(int fd, uint32_t source, Endpoint to) {
  int ledger = open_ledger();
  if (ledger < 0) return -1;
  if (source) {
    set_option(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    bind_real(fd, (Endpoint){source, 0});
  }
  int error = connect_real(fd, to) < 0 ? errno : 0;
  bool has_begun = error == 0 || error == EINPROGRESS || error == EINTR;
  int is_own = has_begun ? register_connection(lease()->users, ledger, fd, to) : 1;
  if (is_own <= 0) {
    error = is_own < 0 ? errno : ECONNREFUSED;
    struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    NEXT(connect)(fd, &nowhere, sizeof nowhere);
  }
  close(ledger);
  return error ? fail(error) : 0;
}

static int connect_local(int fd, int kind, uint16_t port) {
  uint32_t source = 0;
  if (kind == OWN) source = real_ip(CLIENT_OF_OWN, lease()->state->own);
  if (kind == HEAD) source = real_ip(CLIENT_OF_HEAD, lease()->state->head);
  if (kind == LOOPBACK6) source = real_ip(CLIENT_OF_LOOPBACK6, 1);
  const int candidates[] = {kind, ANY, ANY6};
  for (int i = 0; i < 3; i++) {
    int family = listener_at(candidates[i], port);
    if (family < 0) return -1;
    if (family && (i == 0 || covers(candidates[i], family, kind))) return connect_own(fd, source, real_port(candidates[i], port));
  }
  return connect_real(fd, REFUSING);
}

// Asks the node for a stream, see ../outgoing.ts. Returns 0 or an error number.
static int request_stream(Endpoint target, bool is_blocking, Endpoint *real) {
  int family = listener_at(CONTROL, 1);
  if (family <= 0) return family < 0 ? errno : ENETDOWN;
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  struct { uint32_t ip; uint16_t port, detail; } request = {target.ip, target.port, is_blocking}, reply = {0, 0, 0};
  int error = ENETDOWN;
  bool is_connected = connect_own(fd, 0, real_port(CONTROL, 1)) == 0 || errno == EINTR;
  if (is_connected && TEMP_FAILURE_RETRY(send(fd, &request, sizeof request, MSG_NOSIGNAL)) == sizeof request) {
    time_t deadline = time(NULL) + CONTROL_TIMEOUT_S;
    while (poll(&(struct pollfd){fd, POLLIN, 0}, 1, 1000) <= 0 && time(NULL) < deadline) {}
    if (recv(fd, &reply, sizeof reply, MSG_DONTWAIT) == sizeof reply) error = reply.detail;
    else if (time(NULL) >= deadline) error = ETIMEDOUT;
  }
  reset_on_close(fd, true);
  close(fd);
  *real = (Endpoint){reply.ip, reply.port};
  return error;
}

static int connect_member(int fd, const Address *address) {
  Endpoint target = {0, 0}, real = {0, 0};
  to_endpoint(address, &target);
  int error = request_stream(target, !(fcntl(fd, F_GETFL) & O_NONBLOCK), &real);
  if (error) return error == ECONNREFUSED ? connect_real(fd, REFUSING) : fail(error);
  return connect_own(fd, real_ip(CLIENT_OF_OWN, lease()->state->own), real);
}

// A socket that `bind` has put on loopback cannot leave the host, and cannot be unbound. A new one takes its place.
static int replace_socket(int fd) {
  int fresh = socket(family_of(fd), SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fresh < 0) return -1;
  fcntl(fresh, F_SETFL, fcntl(fd, F_GETFL));
  set_option(fresh, IPPROTO_TCP, TCP_NODELAY, socket_option(fd, IPPROTO_TCP, TCP_NODELAY));
  set_option(fresh, SOL_SOCKET, SO_KEEPALIVE, socket_option(fd, SOL_SOCKET, SO_KEEPALIVE));
  int result = dup3(fresh, fd, fcntl(fd, F_GETFD) & FD_CLOEXEC ? O_CLOEXEC : 0);
  close(fresh);
  return result;
}

// The host's resolver may be on loopback, or in the range of the mesh.
static int destination_kind(const Address *address) { return ntohs(address->v4.sin_port) == DNS_PORT ? 0 : kind_of(address); }

static bool is_unconnected(int fd) {
  uint8_t state = TCP_CLOSE;
  getsockopt(fd, IPPROTO_TCP, TCP_INFO, &state, &(socklen_t){sizeof state});
  return state == TCP_CLOSE;
}

EXPORT int connect(int fd, const struct sockaddr *given, socklen_t size) {
  Address address;
  if (!read_address(&address, given, size)) return NEXT(connect)(fd, given, size);
  int kind = destination_kind(&address);
  if (!is_tcp(fd)) {
    if (kind != OWN && kind != HEAD && kind != STREAM) return NEXT(connect)(fd, given, size);
    // This has to succeed for other members too, because it is how programs find their own address.
    bind_real(fd, (Endpoint){real_ip(CLIENT_OF_OWN, lease()->state->own), 0});
    return connect_real(fd, kind == STREAM ? REFUSING : real_datagram(&address));
  }
  if (family_of(fd) != given->sa_family) return NEXT(connect)(fd, given, size);
  if (kind == 0) {
    if (is_job_port(local_end(fd)) && is_unconnected(fd) && replace_socket(fd) < 0) return -1;
    return NEXT(connect)(fd, given, size);
  }
  // A second call only asks how the first one went, and the kernel ignores its address.
  if (!is_unconnected(fd)) return connect_real(fd, REFUSING);
  if (kind == STREAM) return connect_member(fd, &address);
  return connect_local(fd, kind == ANY ? LOOPBACK : kind == ANY6 ? LOOPBACK6 : kind, ntohs(address.v4.sin_port));
}

// Keeps packets for mesh addresses off the host's network. Returns 1 if they go to `real` instead, 0 or -1.
static int redirect(int fd, int flags, const struct sockaddr *given, socklen_t size, Address *real) {
  int kind = read_address(real, given, size) ? destination_kind(real) : 0;
  // As on a host without TCP Fast Open, where programs fall back to connect.
  if (kind && flags & MSG_FASTOPEN) return fail(EOPNOTSUPP);
  if (kind == STREAM && !is_tcp(fd)) return fail(ENETUNREACH);
  if (kind != OWN && kind != HEAD) return 0;
  *real = address_of(given->sa_family, real_datagram(real));
  return 1;
}

EXPORT ssize_t sendto(int fd, const void *bytes, size_t count, int flags, const struct sockaddr *given, socklen_t size) {
  Address real;
  int is_redirected = redirect(fd, flags, given, size, &real);
  if (is_redirected < 0) return -1;
  return NEXT(sendto)(fd, bytes, count, flags, is_redirected ? &real.any : given, is_redirected ? size_of(&real) : size);
}

EXPORT ssize_t sendmsg(int fd, const struct msghdr *given, int flags) {
  Address real;
  int is_redirected = given ? redirect(fd, flags, given->msg_name, given->msg_namelen, &real) : 0;
  if (is_redirected <= 0) return is_redirected < 0 ? -1 : NEXT(sendmsg)(fd, given, flags);
  struct msghdr message = *given;
  message.msg_name = &real;
  message.msg_namelen = size_of(&real);
  return NEXT(sendmsg)(fd, &message, flags);
}
