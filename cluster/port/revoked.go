package port

import (
	"crypto/tls"
	"errors"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
)

// deferRevocation lets a revoked peer finish the TLS handshake, since the alert would be the same as
// for a wrong clock. The caller must verify the peer again.
func deferRevocation(conf *tls.Config) {
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if err := verify(cs); !errors.Is(err, clusterinfo.ErrRevoked) {
			return err
		}
		return nil
	}
}

// reportRevocation responds to a revoked peer. It reveals only the ID, which the certificate has, too. The
// response repeats the peer's incarnation if its disk was removed, and its cluster if it is no member.
func (p *Port) reportRevocation(conn *tls.Conn, reason error) {
	peer, err := readHello(conn, false)
	if err != nil { // unread data would reset the connection
		return
	}
	response := Hello{Status: statusRevoked, ID: p.options.Gate.Self().ID}
	if p.options.Standing != nil {
		switch isRemoved, isOut := p.options.Standing(&peer); {
		case isRemoved:
			response.Incarnation = peer.Incarnation
		case isOut:
			response.Cluster = peer.Cluster
		}
	}
	_, _ = conn.Write(response.append(nil, true)) // the caller closes the connection
	p.reportRefusal(conn, peer.ID, reason)
}
