// Package peerconn implements the communication between nodes: the TCP port of a node, the handshake
// with or without TLS, and calls. Raft uses its connections as well.
//
// The package does not depend on cluster membership or the meaning of calls: an Admitter and a
// Handler provide these.
//
// # Path of a connection
//
// Start accepts a connection → limits (registerConn) → with tls, the certificates (tls.go): TLS 1.3, a CA of
// tls.ca_file, and the URI of a node of this cluster; without tls, the proof of a common secret (proof.go),
// if the policy requires it or the dialer offers it → one frame in each direction (handshake.go): magic,
// version, service, cluster ID, epoch and incarnation; the node ID must match the certificate → Admitter →
// Raft (Stream) or calls (client.go, serve.go). The services are:
//
//   - r: Raft messages, for nodes that the Admitter accepts
//   - c: calls, for nodes that the Admitter accepts
//   - j: joining a cluster, for any node after the handshake; 16 requests of 64 KiB
//
// A call consists of one frame in each direction. A client with the token of an invitation has its own ALPN
// protocol, and reaches none of these services.
//
// # Guarantees
//
//   - No data of unauthenticated peers reaches the decoders of Raft or of calls.
//   - A message for a member only reaches a node with its ID and, once that is known, its disk (dial.go).
//   - ErrNotSent: the other node did not receive the request. RemoteError: its response. After any other
//     error, it may have processed the request.
//   - An error that callers distinguish has a code: the status of the frame, or a field of the response. The
//     refusal of a replaced host has only its text, which must therefore stay; IsRemote is the one place that
//     compares it.
//   - Canceled calls return immediately, even while a connection to an unreachable host is being established.
//   - Removing a CA from tls.ca_file closes the connections that depend on it within seconds. Expired
//     certificates do not affect open connections. The same holds for connections whose secret is retired.
//
// # Limits
//
//   - Before the handshake is complete: 5 s, 32 KiB, 128 connections, 32 from one address; a further one
//     evicts the oldest of the address that has the most. Join service: the same numbers of connections, 5 s
//     until the first request, 10 s until each further one.
//   - 1,024 connections. Calls: requests of 4 MiB, responses of 8 MiB, 1,024 concurrent calls per connection.
//
// # Decisions
//
//   - Unknown peers get no response, rejected nodes get the reason. It appears in the log of that node's
//     operator.
package peerconn
