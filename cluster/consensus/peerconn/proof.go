package peerconn

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
)

// Without certificates, nothing tells a node from any other program that reaches its port. Such nodes can
// instead prove to each other that they have a common secret, before they exchange the frames of handshake.go:
//
//	dialer:   proofMagic[4] idLen[1] id    the ID is only a claim, which the log shows if the proof fails
//	both:     a TLS 1.3 handshake, in which neither end is authenticated
//	dialer:   count[1] proof[32]...    one for each of its keys
//	acceptor: count[1] proof[32]...    one for each key that the dialer has proved
//
// A proof is an HMAC of the sender's role and of the challenge, which both ends export from the TLS session. It
// is thus worthless on another connection. Without TLS, a program at the port of a stopped node could pass the
// proofs between two nodes, and then take over their connection.

var proofMagic = [4]byte{'E', 'I', 'D', 'S'}

const (
	challengeLabel = "EXPERIMENTAL eider cluster port" // RFC 5705 requires this prefix for unregistered labels
	roleDialer     = "dialer"
	roleAcceptor   = "acceptor"

	// maxProofs is the number of keys that a node proves at most.
	maxProofs = 255
	// unprovenGrace is the time for which a connection stays open once its proof no longer suffices. The request
	// that has raised the level or retired the secret may still wait for its response.
	unprovenGrace = 2 * time.Second
)

// secretRemedy ends the errors about a missing proof. Neither node knows which of them has the wrong file.
const secretRemedy = "every node needs a usable file with the same secret, which is not retired: see problems.md#secret_missing"

var (
	// ErrNoCommonSecret means that the handshake has failed, since the nodes have no secret in common.
	ErrNoCommonSecret = errors.New("the two nodes have no secret in common")

	errProofDemanded = fmt.Errorf("%w; %s", ErrNoCommonSecret, secretRemedy)
	errProofOffered  = fmt.Errorf("%w: unexpected proof of a secret", errNotNode)
	errProofFailed   = errors.New("proof of the secret")
	errProofMissing  = errors.New("a node without a certificate must prove that it has the secret, as releases from 1.8.0 on do")
)

// ProofPolicy says whether the connections of a port without certificates start with a proof. A node always
// answers a proof, and gives one if its peer demands that, since nodes learn of a new level at different times.
type ProofPolicy struct {
	Keys       [][]byte // one for each secret that this node has, unless the cluster has retired it
	IsOffered  bool     // outgoing connections try a proof first
	IsRequired bool     // there is no connection without a proof, even if Keys is empty
}

func (p *Port) proofPolicy() ProofPolicy {
	if p.options.Keys != nil || p.options.Proof == nil {
		return ProofPolicy{}
	}
	return p.options.Proof()
}

// accepts reports whether the policy allows a connection on which these keys were proved.
func (policy ProofPolicy) accepts(proved [][]byte) bool {
	return !policy.IsRequired || slices.ContainsFunc(proved, func(key []byte) bool { return containsSecret(policy.Keys, key) })
}

// containsSecret is like slices.Contains, but the time that a comparison takes reveals nothing.
func containsSecret(list [][]byte, value []byte) bool {
	return slices.ContainsFunc(list, func(other []byte) bool { return hmac.Equal(other, value) })
}

// provenConn is a connection whose ends have proved that they have the same keys.
type provenConn struct {
	*tls.Conn
	raw  net.Conn
	keys [][]byte
}

// Close closes the connection immediately, like that of secureConn.
func (c *provenConn) Close() error { return c.raw.Close() }

// provedKeys returns the keys that both ends of a connection have proved.
func provedKeys(conn net.Conn) [][]byte {
	if proven, ok := conn.(*provenConn); ok {
		return proven.keys
	}
	return nil
}

// offerProof starts the proof on an outgoing connection.
func (p *Port) offerProof(raw net.Conn, keys [][]byte) (net.Conn, error) {
	if _, err := raw.Write(appendOffer(nil, p.options.Gate.Self().ID)); err != nil {
		return nil, fmt.Errorf("%w: %w", errProofFailed, err)
	}
	return p.proveSecret(raw, keys, true)
}

func appendOffer(dst []byte, id string) []byte {
	dst = append(dst, proofMagic[:]...)
	dst = append(dst, byte(len(id)))
	return append(dst, id...)
}

// answerProof continues on an incoming connection whose proofMagic has been read.
func (p *Port) answerProof(raw net.Conn) (net.Conn, error) {
	id, err := readCounted(raw, 1)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNotNode, err)
	}

	conn, err := p.proveSecret(raw, p.proofPolicy().Keys, false)
	if err != nil {
		return nil, fmt.Errorf("node %q: %w", id, err)
	}
	return conn, nil
}

// readCounted reads a byte with a count, and then that many items of a size.
func readCounted(r io.Reader, size int) ([]byte, error) {
	var count [1]byte
	if _, err := io.ReadFull(r, count[:]); err != nil {
		return nil, err
	}
	items := make([]byte, int(count[0])*size)
	_, err := io.ReadFull(r, items)
	return items, err
}

// proveSecret exchanges the proofs on a new connection, whose deadline is set. The result takes the place of
// raw among the open connections.
func (p *Port) proveSecret(raw net.Conn, keys [][]byte, dialed bool) (net.Conn, error) {
	conn, err := exchangeProofs(raw, keys[:min(len(keys), maxProofs)], dialed)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errProofFailed, err)
	case len(conn.keys) == 0:
		return nil, fmt.Errorf("%w: %w; %s", errProofFailed, ErrNoCommonSecret, secretRemedy)
	case !p.replaceConn(raw, conn):
		return nil, ErrClosed
	}
	return conn, nil
}

func exchangeProofs(raw net.Conn, keys [][]byte, dialed bool) (*provenConn, error) {
	conf, err := anonymousTLS()
	if err != nil {
		return nil, err
	}
	session, err := pki.Handshake(raw, conf.Clone(), dialed)
	if err != nil {
		return nil, err
	}

	state := session.ConnectionState()
	challenge, err := state.ExportKeyingMaterial(challengeLabel, nil, sha256.Size)
	if err != nil {
		return nil, err
	}

	conn := &provenConn{Conn: session, raw: raw}
	if dialed {
		if err := writeProofs(conn, keys, roleDialer, challenge); err != nil {
			return nil, err
		}
		conn.keys, err = readProofs(conn, keys, roleAcceptor, challenge)
		return conn, err
	}

	if conn.keys, err = readProofs(conn, keys, roleDialer, challenge); err != nil {
		return nil, err
	}
	return conn, writeProofs(conn, conn.keys, roleAcceptor, challenge)
}

// anonymousTLS returns the configuration of both ends of a session. Its certificate only satisfies the protocol.
var anonymousTLS = sync.OnceValues(func() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}

	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}},
		InsecureSkipVerify:     true, // the proofs authenticate the session
		SessionTicketsDisabled: true,
	}, nil
})

func proofOf(key []byte, role string, challenge []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(role))
	mac.Write(challenge)
	return mac.Sum(nil)
}

func writeProofs(w io.Writer, keys [][]byte, role string, challenge []byte) error {
	message := []byte{byte(len(keys))}
	for _, key := range keys {
		message = append(message, proofOf(key, role, challenge)...)
	}
	_, err := w.Write(message)
	return err
}

// readProofs returns those of the keys that the other end proves.
func readProofs(r io.Reader, keys [][]byte, role string, challenge []byte) (proved [][]byte, err error) {
	message, err := readCounted(r, sha256.Size)
	if err != nil {
		return nil, err
	}

	proofs := slices.Collect(slices.Chunk(message, sha256.Size))
	for _, key := range keys {
		if containsSecret(proofs, proofOf(key, role, challenge)) {
			proved = append(proved, key)
		}
	}
	return proved, nil
}

// demandProof answers the frame of a dialer that has given no proof. It reveals only the ID of this node.
func (p *Port) demandProof(conn net.Conn) {
	response := Hello{Status: statusProofRequired, ID: p.options.Gate.Self().ID, Reason: errProofMissing.Error()}
	_, _ = conn.Write(response.append(nil, true)) // the caller closes the connection
}

// CloseUnproven closes the established connections that the policy has not allowed for unprovenGrace: those from
// before it required a proof, and those that rest on retired secrets. Call it regularly.
func (p *Port) CloseUnproven(now time.Time) {
	policy := p.proofPolicy()

	p.mu.Lock()
	defer p.mu.Unlock()
	closed := 0
	for conn, state := range p.conns {
		switch {
		case !state.isEstablished || policy.accepts(provedKeys(conn)):
			state.unprovenSince = time.Time{}
		case state.unprovenSince.IsZero():
			state.unprovenSince = now
		case now.Sub(state.unprovenSince) >= unprovenGrace:
			conn.Close() // its user removes it
			state.isEstablished = false
			closed++
		}
	}

	if closed > 0 {
		p.options.Log.Info("closed connections on which no current secret was proved", slog.Int("count", closed))
	}
}
