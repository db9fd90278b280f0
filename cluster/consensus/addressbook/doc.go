// Package addressbook knows where the members of a cluster are.
//
// A member is its ID and incarnation. An address is only where to try: callers verify who answers.
//
// # Path of a connection
//
// Calls and Raft messages go to IDs. Book.Address selects one address, and cluster/consensus/peerconn
// verifies ID, cluster and incarnation in the handshake. After a failure, cluster/consensus/member_search.go
// tries all hints: stored, configured, join, and announced by members. The leader then stores the address
// that the member announces (cluster/consensus/member_address.go).
//
// # Decisions
//
//   - Searches run in the background. A dead address costs seconds, which is longer than most calls wait. A
//     cluster whose members answer at their stored addresses never searches.
//   - The stored address wins. It is tried again as long as another is in use. An announced address that the
//     leader cannot reach does not replace one that works.
//   - A swap passes through a placeholder, since Raft changes one member at a time, and requires different
//     addresses.
//   - Votes are stored by ID (cluster/consensus/internal/replication/transport.go). The library uses
//     addresses, and could vote twice in a term after a swap.
//   - A duplicate reports itself (cluster/consensus/duplicates.go). A member that sees two processes in turn
//     cannot distinguish them from a restart.
//   - A candidate that no member has dialed yet asks each voter for its original first. A copy may have
//     started without a network.
//   - Lookups get 50 ms (cluster/node/internal/hostnames). Then callers use the remembered addresses, and the
//     lookup continues.
//
// # Public addresses
//
// Each member derives its own (public_host.go), and sends them to all others after a start or a change. Once
// a minute, voters repeat the exchange with every member, and non-voters with the leader. monitor.Directory
// connects this to a node.
//
//   - The leader stores them in the table of members. They are then known while a member is down, and after
//     it has moved.
//   - A DNS port is queried only after a successful exchange, so a stopped node is not reported twice.
//
// # Limits
//
//   - A copy of a data directory whose original is unreachable counts as the member.
//   - At their first contact, nodes of two clusters with the same configuration accept each other if neither
//     can query the other's founding.
//   - DNS ports are queried only over UDP, since a TCP connection would appear in the statistics. Shared
//     addresses are not queried.
package addressbook
