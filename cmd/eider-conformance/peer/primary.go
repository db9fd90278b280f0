package peer

import (
	"encoding/binary"
	"fmt"
	"net"
	"sync"

	"github.com/miekg/dns"
)

// Raw is a record with unchecked RDATA.
type Raw struct {
	Owner string // in presentation format, with the final dot
	Type  uint16
	Data  []byte // RDATA in wire format, possibly invalid
}

// Primary serves zones with arbitrary records by AXFR and counts the transfers. Each zone has an
// SOA with serial 1, an out-of-zone NS and one Raw record.
type Primary struct {
	Addr string // host:port, UDP and TCP

	zones   map[string]Raw // by apex
	mu      sync.Mutex
	sent    map[string]int
	servers []*dns.Server
}

// maxMessage is the size limit of a DNS message over TCP (RFC 1035 section 4.2.2).
const maxMessage = 65535

// StartPrimary starts a Primary on the given loopback port.
func StartPrimary(port int, zones map[string]Raw) (*Primary, error) {
	p := &Primary{Addr: fmt.Sprintf("127.0.0.1:%d", port), zones: zones, sent: map[string]int{}}
	udp, err := net.ListenPacket("udp", p.Addr)
	if err != nil {
		return nil, err
	}
	tcp, err := net.Listen("tcp", p.Addr)
	if err != nil {
		_ = udp.Close()
		return nil, err
	}
	for _, s := range []*dns.Server{{PacketConn: udp, Handler: p}, {Listener: tcp, Handler: p, MaxTCPQueries: -1}} {
		p.servers = append(p.servers, s)
		go func() { _ = s.ActivateAndServe() }()
	}
	return p, nil
}

// Stop shuts the server down.
func (p *Primary) Stop() {
	for _, s := range p.servers {
		_ = s.Shutdown()
	}
}

// Sent returns the number of completed transfers of a zone.
func (p *Primary) Sent(apex string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[apex]
}

// ServeDNS implements dns.Handler for SOA and AXFR queries.
func (p *Primary) ServeDNS(w dns.ResponseWriter, m *dns.Msg) {
	q := m.Question[0]
	record, ok := p.zones[q.Name]
	if !ok || m.Opcode != dns.OpcodeQuery {
		r := new(dns.Msg)
		_ = w.WriteMsg(r.SetRcode(m, dns.RcodeRefused))
		return
	}

	soa := Raw{q.Name, dns.TypeSOA, soaData()}
	all := [][]Raw{{soa}}
	if q.Qtype == dns.TypeAXFR {
		// The SOA after the record exposes a parser that misreads its length.
		all = [][]Raw{{soa, {q.Name, dns.TypeNS, wireName("ns.invalid.")}}, {record, soa}}
	}
	if len(record.Data) > maxMessage/2 && len(all) > 1 {
		all = append(all[:1], []Raw{record}, []Raw{soa})
	}

	for _, part := range all {
		packet := message(m.Id, q, part)
		if len(packet) > maxMessage {
			return
		}
		if _, err := w.Write(packet); err != nil {
			return
		}
	}

	if q.Qtype == dns.TypeAXFR {
		p.mu.Lock()
		p.sent[q.Name]++
		p.mu.Unlock()
	}
}

// message returns an authoritative response that contains the records verbatim.
func message(id uint16, q dns.Question, answer []Raw) []byte {
	b := binary.BigEndian.AppendUint16(nil, id)
	b = append(b, 0x84, 0, 0, 1, 0, byte(len(answer)), 0, 0, 0, 0)
	b = append(b, wireName(q.Name)...)
	b = binary.BigEndian.AppendUint16(b, q.Qtype)
	b = binary.BigEndian.AppendUint16(b, dns.ClassINET)
	for _, r := range answer {
		b = append(b, wireName(r.Owner)...)
		b = binary.BigEndian.AppendUint16(b, r.Type)
		b = binary.BigEndian.AppendUint16(b, dns.ClassINET)
		b = binary.BigEndian.AppendUint32(b, 300)
		b = binary.BigEndian.AppendUint16(b, uint16(len(r.Data)))
		b = append(b, r.Data...)
	}
	return b
}

func soaData() []byte {
	b := append(wireName("ns.invalid."), wireName("hostmaster.invalid.")...)
	for _, n := range []uint32{1, 3600, 1, 1209600, 60} { // a failed transfer is retried after one second
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}

func wireName(name string) []byte {
	b := make([]byte, 256)
	n, err := dns.PackDomainName(name, b, 0, nil, false)
	if err != nil {
		panic(fmt.Sprintf("%q: %v", name, err)) // callers pass valid names
	}
	return b[:n]
}
