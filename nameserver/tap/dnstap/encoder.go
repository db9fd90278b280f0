package dnstap

import (
	"time"

	dnstap "github.com/dnstap/golang-dnstap"
	"google.golang.org/protobuf/proto"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/tap"
)

// protocolDoQ is the value for DNS over QUIC in dnstap.proto, which the library does not define
// yet.
const protocolDoQ dnstap.SocketProtocol = 7

var protocols = [...]dnstap.SocketProtocol{
	access.UDP: dnstap.SocketProtocol_UDP, access.TCP: dnstap.SocketProtocol_TCP, access.TLS: dnstap.SocketProtocol_DOT,
	access.QUIC: protocolDoQ, access.HTTPS: dnstap.SocketProtocol_DOH,
}

// encoder encodes messages into reusable memory.
type encoder struct {
	outer    dnstap.Dnstap
	inner    dnstap.Message
	kind     dnstap.Message_Type
	family   dnstap.SocketFamily
	protocol dnstap.SocketProtocol
	port     uint32
	address  []byte
	sec      [2]uint64 // of the query and of the reply
	nsec     [2]uint32
	buf      []byte
}

func newEncoder(identity, version string) *encoder {
	f := new(encoder)
	f.outer.Identity = []byte(identity)
	f.outer.Version = []byte(version)
	f.outer.Type = dnstap.Dnstap_MESSAGE.Enum()
	f.outer.Message = &f.inner
	return f
}

// encode returns the encoded message, which is valid until the next call.
func (e *encoder) encode(m *tap.Message) ([]byte, error) {
	in := &e.inner
	in.QueryMessage = m.Query
	in.ResponseMessage = m.Reply

	e.kind = dnstap.Message_AUTH_RESPONSE
	e.protocol = protocols[m.By]
	in.Type = &e.kind
	in.SocketProtocol = &e.protocol
	if len(m.Query) > 2 && m.Query[2]>>3&15 == message.OpcodeUpdate {
		e.kind = dnstap.Message_UPDATE_RESPONSE
	}

	e.sec[0], e.nsec[0] = split(m.Time.Add(-m.Took))
	e.sec[1], e.nsec[1] = split(m.Time)
	in.QueryTimeSec = &e.sec[0]
	in.QueryTimeNsec = &e.nsec[0]
	in.ResponseTimeSec = &e.sec[1]
	in.ResponseTimeNsec = &e.nsec[1]

	if len(m.Reply) == 0 { // each RESPONSE type is preceded by the corresponding QUERY type
		e.kind--
		in.ResponseMessage = nil
		in.ResponseTimeSec = nil
		in.ResponseTimeNsec = nil
	}

	e.setClient(m)

	var err error
	e.buf, err = proto.MarshalOptions{}.MarshalAppend(e.buf[:0], &e.outer)
	return e.buf, err
}

// setClient sets the client's address and port. If m lacks them, it clears those of the previous
// message.
func (e *encoder) setClient(m *tap.Message) {
	in := &e.inner
	in.SocketFamily = nil
	in.QueryAddress = nil
	in.QueryPort = nil

	addr := m.From.Addr()
	if !addr.IsValid() {
		return
	}

	e.family = dnstap.SocketFamily_INET6
	if addr.Is4() {
		e.family = dnstap.SocketFamily_INET
	}
	in.SocketFamily = &e.family

	e.address = append(e.address[:0], addr.AsSlice()...)
	in.QueryAddress = e.address

	e.port = uint32(m.From.Port())
	if e.port != 0 {
		in.QueryPort = &e.port
	}
}

func split(t time.Time) (sec uint64, nsec uint32) { return uint64(t.Unix()), uint32(t.Nanosecond()) }
