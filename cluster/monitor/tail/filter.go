// Package tail filters, streams and counts the queries that a node answers.
package tail

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// Limits for observing queries.
const (
	DefaultDuration = time.Minute
	MaxDuration     = 10 * time.Minute
	MaxObservers    = 4    // concurrent observers per node
	MaxRate         = 1000 // maximum number of displayed queries per second
	maxSample       = 1_000_000
)

// Dropped replaces the rcode of queries without a response.
const Dropped = "DROPPED"

// Filter selects the queries to observe. Empty fields match all queries.
type Filter struct {
	Zone   record.Name   // only names in this domain
	Type   string        // see Query
	Rcode  string        // see Query
	From   netip.Prefix  // clients
	Sample int           // show one of this number of queries, selected at random
	For    time.Duration // DefaultDuration if 0
	Top    bool          // count the most frequent names, clients and zones instead of showing queries
}

// Query is a query shown by `eider tail`.
type Query struct {
	Time      time.Time  `json:"time"` // accurate to a few milliseconds
	Client    netip.Addr `json:"client"`
	Port      uint16     `json:"port,omitempty"`
	Transport string     `json:"transport"`
	Name      string     `json:"name"` // presentation format; empty: no question section
	Class     string     `json:"class,omitempty"`
	Type      string     `json:"type"`                   // or the opcode, unless it is QUERY: UPDATE, NOTIFY
	Rcode     string     `json:"rcode"`                  // or Dropped
	Size      int        `json:"size"`                   // size of the response in bytes
	Took      float64    `json:"took_seconds,omitempty"` // processing time in seconds
}

// Summary contains the total numbers so far.
type Summary struct {
	End      bool       `json:"end"`       // last summary
	Queries  uint64     `json:"queries"`   // matching queries
	NotShown uint64     `json:"not_shown"` // matching queries beyond MaxRate per second
	Lost     uint64     `json:"lost"`      // queries that arrived too fast to be examined
	Names    []TopEntry `json:"names,omitempty"`
	Clients  []TopEntry `json:"clients,omitempty"`
	Zones    []TopEntry `json:"zones,omitempty"`
}

// Parameters describes the parameters that Parse reads.
var Parameters = []route.Parameter{
	{"zone", "only names in this zone"},
	{"type", "only this type"},
	{"rcode", "only this rcode, or dropped"},
	{"from", "only clients with this address or prefix"},
	{"sample", "show one of this number of queries"},
	{"for", "duration, for example 60s"},
	{"top", "1: count the most frequent names, clients and zones"},
}

// Parse parses the parameters of a request. Errors start with the parameter name.
func Parse(q url.Values) (f Filter, err error) {
	if s := q.Get("zone"); s != "" {
		if f.Zone, err = zonefile.ParseName(s); err != nil {
			return f, fmt.Errorf("zone: %w", err)
		}
	}

	if s := strings.ToUpper(q.Get("type")); s != "" {
		if kind, ok := zonefile.ParseType(s); ok {
			s = zonefile.TypeString(kind)
		} else if s != opcodeNames[message.OpcodeUpdate] && s != opcodeNames[message.OpcodeNotify] {
			return f, fmt.Errorf("type: unknown type %q; for example \"AAAA\", \"TYPE65280\" or \"UPDATE\"",
				phrase.Truncate(q.Get("type")))
		}
		f.Type = s
	}

	if s := strings.ToUpper(q.Get("rcode")); s != "" {
		if code, ok := message.ParseRcode(s); ok {
			s = message.RcodeName(code)
		} else if s != Dropped {
			return f, fmt.Errorf("rcode: unknown rcode %q; for example \"NXDOMAIN\", or \"dropped\" for queries without a response",
				phrase.Truncate(q.Get("rcode")))
		}
		f.Rcode = s
	}

	if s := q.Get("from"); s != "" {
		if addr, err := netip.ParseAddr(s); err == nil {
			f.From = netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen())
		} else if f.From, err = netip.ParsePrefix(s); err != nil {
			return f, fmt.Errorf("from: invalid address or prefix %q; for example \"192.0.2.0/24\"", phrase.Truncate(s))
		}
		f.From = f.From.Masked()
	}

	if s := q.Get("sample"); s != "" {
		if f.Sample, err = strconv.Atoi(s); err != nil || f.Sample < 1 || f.Sample > maxSample {
			return f, fmt.Errorf("sample: invalid number %q; it must be from 1 to %d, for example 100 to show one of 100 queries",
				phrase.Truncate(s), maxSample)
		}
	}

	f.For = DefaultDuration
	if s := q.Get("for"); s != "" {
		if f.For, err = time.ParseDuration(s); err != nil || f.For <= 0 || f.For > MaxDuration {
			return f, fmt.Errorf("for: invalid duration %q; the maximum is %v; for example \"30s\"", phrase.Truncate(s), MaxDuration)
		}
	}

	f.Top = parameters.IsTrue(q.Get("top"))
	return f, nil
}

// Params is the inverse of Parse.
func (f Filter) Params() url.Values {
	q := url.Values{}
	set := func(word, value string) {
		if value != "" {
			q.Set(word, value)
		}
	}
	if f.Zone != "" {
		set("zone", f.Zone.String())
	}
	set("type", f.Type)
	set("rcode", f.Rcode)
	if f.From.IsValid() {
		set("from", f.From.String())
	}
	if f.Sample > 0 {
		set("sample", strconv.Itoa(f.Sample))
	}
	set("for", cmp.Or(f.For, DefaultDuration).String())
	if f.Top {
		set("top", "1")
	}
	return q
}

// opcodeNames contains the opcodes that are shown instead of a type.
var opcodeNames = map[int]string{1: "IQUERY", 2: "STATUS", message.OpcodeNotify: "NOTIFY", message.OpcodeUpdate: "UPDATE", 6: "DSO"}

// match converts a query for display and returns its name. ok is false if it does not match t.
// Client and sample were checked before.
func (f *Filter) match(m *tap.Message) (q Query, name record.Name, ok bool) {
	name, qtype, qclass, hasQuestion := m.Question()
	if f.Zone != "" && (!hasQuestion || !name.In(f.Zone)) {
		return q, name, false
	}

	q.Rcode = Dropped
	if len(m.Reply) > 0 {
		code, _ := m.Rcode()
		q.Rcode = message.RcodeName(code)
	}
	if opcode := m.Opcode(); opcode != message.OpcodeQuery {
		q.Type = cmp.Or(opcodeNames[opcode], "OPCODE"+strconv.Itoa(opcode))
	} else if hasQuestion {
		q.Type = zonefile.TypeString(qtype)
	}

	matchesType := f.Type == "" || q.Type == f.Type
	matchesRcode := f.Rcode == "" || q.Rcode == f.Rcode
	if !matchesType || !matchesRcode {
		return q, name, false
	}

	if hasQuestion {
		switch qclass {
		case message.ClassIN:
		case message.ClassCH:
			q.Class = "CH"
		case message.ClassANY:
			q.Class = "ANY"
		default:
			q.Class = "CLASS" + strconv.Itoa(int(qclass)) // RFC 3597 section 5
		}
	}
	return q, name, true
}
