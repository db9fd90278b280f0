package peerconn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/eider-dns/eider/cluster/config"
)

// The handshake consists of one frame in each direction. Nothing else is read before, so that no
// data of unknown senders reaches the decoders of Raft or of calls.
//
//	dialer:   magic[4] version[1] service[1] cluster[16] epoch[8] incarnation[16] idLen[1] id
//	acceptor: magic[4] version[1] status[1]  cluster[16] epoch[8] incarnation[16] idLen[1] id reasonLen[1] reason
const (
	protocolVersion = 1
	helloFixedSize  = 4 + 1 + 1 + 16 + 8 + 16 + 1
	maxReason       = 255
)

var magic = [4]byte{'E', 'I', 'D', 'R'}

// Service is the purpose of a connection.
type Service byte

// Services of the cluster port.
const (
	ServiceRaft  Service = 'r' // messages of Raft between members
	ServiceCalls Service = 'c' // calls between members
	ServiceJoin  Service = 'j' // calls of nodes that are not members yet
)

func (s Service) valid() bool { return s == ServiceRaft || s == ServiceCalls || s == ServiceJoin }

const (
	statusAccepted byte = 0
	statusRefused  byte = 1
	statusRevoked  byte = 2

	statusProofRequired byte = 3 // see proof.go
)

var (
	errNotNode = errors.New("not a node of an Eider cluster")
	errRefused = errors.New("rejected by the other node")
)

// Hello is a frame of the handshake. It identifies a node.
type Hello struct {
	Service     Service  // set by the dialer
	Status      byte     // set by the acceptor
	Cluster     [16]byte // cluster ID
	Epoch       uint64   // changes when the cluster is recovered; includes a part of the recovery ID
	Incarnation [16]byte // identifies the node's data directory
	ID          string   // node ID
	Reason      string   // set by the acceptor
	Host        string   // source address of an incoming connection; not sent
	Local       string   // destination host:port of an incoming connection; not sent

	Issued time.Time // start of the validity of an incoming connection's certificate; not sent
}

func (h *Hello) append(dst []byte, isResponse bool) []byte {
	dst = append(dst, magic[:]...)
	dst = append(dst, protocolVersion)
	if isResponse {
		dst = append(dst, h.Status)
	} else {
		dst = append(dst, byte(h.Service))
	}
	dst = append(dst, h.Cluster[:]...)
	dst = binary.BigEndian.AppendUint64(dst, h.Epoch)
	dst = append(dst, h.Incarnation[:]...)
	dst = append(dst, byte(len(h.ID)))
	dst = append(dst, h.ID...)
	if isResponse {
		reason := h.Reason[:min(len(h.Reason), maxReason)]
		dst = append(dst, byte(len(reason)))
		dst = append(dst, reason...)
	}
	return dst
}

// readHello reads a frame field by field. It rejects unknown senders at the first wrong field, and
// reads nothing after the frame.
func readHello(r io.Reader, isResponse bool) (Hello, error) {
	var h Hello
	var b [helloFixedSize]byte
	if _, err := io.ReadFull(r, b[:len(magic)]); err != nil {
		return h, fmt.Errorf("%w: %w", errNotNode, err)
	}
	if [4]byte(b[:4]) == proofMagic {
		return h, errProofOffered
	}
	if [4]byte(b[:4]) != magic {
		return h, errNotNode
	}

	if _, err := io.ReadFull(r, b[4:]); err != nil {
		return h, fmt.Errorf("%w: %w", errNotNode, err)
	}
	if b[4] != protocolVersion {
		return h, fmt.Errorf("%w: protocol version %d, this release supports %d", errNotNode, b[4], protocolVersion)
	}

	if isResponse {
		h.Status = b[5]
	} else {
		h.Service = Service(b[5])
		if !h.Service.valid() {
			return h, fmt.Errorf("%w: unknown service %q", errNotNode, b[5])
		}
	}
	h.Cluster = [16]byte(b[6:22])
	h.Epoch = binary.BigEndian.Uint64(b[22:])
	h.Incarnation = [16]byte(b[30:46])

	n := int(b[46])
	if n == 0 || n > config.MaxID {
		return h, fmt.Errorf("%w: node ID of %d bytes", errNotNode, n)
	}
	id := make([]byte, n)
	if _, err := io.ReadFull(r, id); err != nil {
		return h, fmt.Errorf("%w: %w", errNotNode, err)
	}
	h.ID = string(id)

	if isResponse {
		if _, err := io.ReadFull(r, b[:1]); err != nil {
			return h, fmt.Errorf("%w: %w", errNotNode, err)
		}
		reason := make([]byte, b[0])
		if _, err := io.ReadFull(r, reason); err != nil {
			return h, fmt.Errorf("%w: %w", errNotNode, err)
		}
		h.Reason = string(reason)
	}
	return h, nil
}
