// Package invitation passes the files of a node to its host, over the cluster port of another node,
// without ssh.
//
// It must not depend on Raft, the configuration, or the content of the files.
//
// # Path of an invitation
//
// `eider cluster invite` reads the CA key, makes the files, and encrypts them with a new Token → a node keeps
// the Offer in memory (Server) → `eider setup --join` connects to its cluster port three times (Client):
//
//   - preview: returns the configuration, the time and the identity of the cluster. A host that fails its
//     checks leaves the invitation open
//   - fetch: binds the invitation to the host's random *claim*, admits the node, and returns the files
//   - confirm: drops the files
//
// # Guarantees
//
//   - The node never has the token, so its user cannot read the CA key in the files.
//   - The token yields the client's TLS key, and contains a hash of the server's. Other clients fail in the
//     handshake.
//   - Only one claim gets the files. Nothing that a token opens is stored on a disk.
//   - The certificate can be revoked: before the token exists, the node records it in the cluster, or else in
//     its data directory.
//   - A fetch fails once the node has revoked that certificate, retired a CA of the files, or switched to a
//     secret that they lack.
//
// # Decisions
//
//   - The server's key belongs to the process, not to the certificate of the node. Invitations thus work with
//     expired certificates, and while the CA is replaced.
//   - The cluster admits a node when its token is used, so an invitation that expires leaves nothing behind.
//   - Members are invited without a quorum, since they may need their files to regain one.
package invitation
