package inspect

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Query describes a lookup.
type Query struct {
	Name   record.Name
	Type   record.Type
	DNSSEC bool       // sets the DO bit
	From   netip.Addr // the zero Addr: a client that matches no view and no access rule
	Node   string     // ID of a member; empty: all members
	// IsVisible reports whether the result may contain a record.
	IsVisible func(owner record.Name, t record.Type) bool
	// IsDataVisible is a further condition, on the data of a record in wire format. It may be nil.
	IsDataVisible func(owner record.Name, t record.Type, data []byte) bool
}

// LookupResult contains the responses of nodes to a query.
type LookupResult struct {
	Name  string         `json:"name"`
	Type  string         `json:"type"`
	Nodes []NodeResponse `json:"nodes"`
}

// NodeResponse is the response of one node, or the error that prevented it.
type NodeResponse struct {
	Node          string           `json:"node"`
	Error         string           `json:"error,omitempty"`
	Rcode         string           `json:"rcode,omitempty"`
	Authoritative bool             `json:"authoritative"`
	ExtendedError string           `json:"extended_error,omitempty"` // RFC 8914
	Records       []ResponseRecord `json:"records"`
	Hidden        int              `json:"hidden,omitempty"` // number of records in zones that the caller may not read
}

// IsRefused reports whether the response code is REFUSED.
func (r NodeResponse) IsRefused() bool { return r.Rcode == message.RcodeName(message.Refused) }

// ResponseRecord is a record of a response.
type ResponseRecord struct {
	Section string `json:"section"` // answer, authority or additional
	Name    string `json:"owner"`
	TTL     uint32 `json:"ttl"`
	Type    string `json:"type"`
	RData   string `json:"rdata"`
}

// Lookup returns the responses of members to a query. Errors are caused by the query.
func (in *Inspector) Lookup(ctx context.Context, q Query) (LookupResult, error) {
	out := LookupResult{Name: q.Name.String(), Type: zonefile.TypeString(q.Type), Nodes: []NodeResponse{}}
	if q.Type == record.TypeAXFR || q.Type == record.TypeIXFR {
		return out, fmt.Errorf("type: %s is a zone transfer, not a lookup; export the zone instead", out.Type)
	}

	ids := in.Members()
	if q.Node != "" {
		if !slices.Contains(ids, q.Node) {
			err := fmt.Errorf("%.70q is not a member of the cluster; members: %s", q.Node, strings.Join(ids, ", "))
			return out, operator.InLabeledField("node", err)
		}
		ids = []string{q.Node}
	}

	m := new(dns.Msg).SetQuestion(out.Name, uint16(q.Type)).SetEdns0(dns.DefaultMsgSize, q.DNSSEC)
	m.RecursionDesired = false
	packet, err := m.Pack()
	if err != nil {
		return out, fmt.Errorf("name: %w", err)
	}

	for _, r := range in.requestAll(ctx, ids, request{Query: packet, From: q.From}) {
		node := NodeResponse{Node: r.node, Records: []ResponseRecord{}}
		if r.err == nil {
			r.err = node.parse(r.Message, q.mayShow)
		}
		node.Error = r.errorText()
		out.Nodes = append(out.Nodes, node)
	}
	if len(out.Nodes) == 0 && q.Node != "" {
		err := fmt.Errorf("%q answers no queries; select another node", q.Node)
		return out, operator.InLabeledField("node", err)
	}
	return out, nil
}

// mayShow reports whether the result may contain a record.
func (q *Query) mayShow(rr dns.RR) bool {
	h := rr.Header()
	covered := record.Type(h.Rrtype)
	if sig, ok := rr.(*dns.RRSIG); ok {
		covered = record.Type(sig.TypeCovered)
	}

	owner, err := record.ParseName(h.Name)
	if err != nil || !q.IsVisible(owner, covered) {
		return false
	}
	if q.IsDataVisible == nil {
		return true
	}

	wire := make([]byte, dns.Len(rr)+1)
	end, err := dns.PackRR(rr, wire, 0, nil, false) // sets h.Rdlength
	return err == nil && q.IsDataVisible(owner, record.Type(h.Rrtype), wire[end-int(h.Rdlength):end])
}

// parse fills in the content of a DNS message.
func (r *NodeResponse) parse(packet []byte, isVisible func(dns.RR) bool) error {
	var m dns.Msg
	if err := m.Unpack(packet); err != nil {
		return fmt.Errorf("cannot display the response: %w", err)
	}
	r.Rcode = message.RcodeName(uint16(m.Rcode))
	r.Authoritative = m.Authoritative

	sections := []struct {
		name    string
		records []dns.RR
	}{{"answer", m.Answer}, {"authority", m.Ns}, {"additional", m.Extra}}
	for _, section := range sections {
		for _, rr := range section.records {
			if opt, ok := rr.(*dns.OPT); ok {
				r.ExtendedError = extendedError(opt)
				continue
			}

			if !isVisible(rr) {
				r.Hidden++
				continue
			}

			h := rr.Header()
			fields := strings.SplitN(rr.String(), "\t", 5) // owner, TTL, class, type, data
			r.Records = append(r.Records,
				ResponseRecord{section.name, h.Name, h.Ttl, zonefile.TypeString(record.Type(h.Rrtype)), fields[len(fields)-1]})
		}
	}
	return nil
}

// extendedError returns the name of the extended DNS error in an OPT record, or "".
func extendedError(opt *dns.OPT) string {
	for _, option := range opt.Option {
		if e, ok := option.(*dns.EDNS0_EDE); ok {
			return strings.TrimSpace(fmt.Sprintf("%d %s", e.InfoCode, dns.ExtendedErrorCodeToString[e.InfoCode]))
		}
	}
	return ""
}
