// Tells a job's loopback sockets from those of other users. The library and the node's addon share this code.
#pragma once
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

// An IPv4 address and a port, in the host's byte order.
typedef struct { uint32_t ip; uint16_t port; } Endpoint;
typedef union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; } Address;
typedef struct { uid_t job, node; } Users;

// False unless the address is IPv4, or IPv4 mapped to IPv6.
bool to_endpoint(const Address *address, Endpoint *endpoint);
// The ends of a socket as the kernel has them, or zeros.
Endpoint local_end(int fd);
Endpoint remote_end(int fd);
int socket_option(int fd, int level, int name);
void reset_on_close(int fd, bool is_on);

// These return -1 and set errno if the kernel cannot be asked.

// The address family of the users' listener at this place, or 0 if they have none.
int find_listener(Users users, Endpoint at);
// After connect: enters the connection in the ledger and returns 1, or returns 0 if it has reached another user.
int register_connection(Users users, int ledger, int fd, Endpoint to);
// After accept: whether one of the users made this connection.
int is_own_connection(Users users, int ledger, int fd);
