package update

import (
	"cmp"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMachineReplacesOnlyThePTRRecordsThatItsRuleAllows(t *testing.T) {
	const (
		apex  = "2.0.192.in-addr.arpa."
		ptr   = "1." + apex + " 60 IN PTR "
		own   = "pc1.example.org."
		other = "pc2.example.org."
	)
	zone := record.MustName(apex)
	add := storetest.Op(t, record.OpAdd, ptr+own)
	removeRRset := record.RemoveRRsetOp(zone, add.Name, record.TypePTR)
	removeName := record.Op{Kind: record.OpRemoveName, Zone: zone, Name: add.Name}

	for _, tt := range []struct {
		rule          string
		before, after string // the target of the PTR record; empty: there is none
		op            record.Op
		mayReplace    bool
		overUDP       bool
		from          string // empty: the address of the PTR record
		isRefused     bool
	}{
		{rule: "it takes a free name", op: add, after: own},
		{rule: "it cannot point to another machine", op: storetest.Op(t, record.OpAdd, ptr+other), isRefused: true},
		{rule: "it removes its RRset", before: own, op: removeRRset},
		{rule: "it removes its name", before: own, op: removeName},
		{rule: "it cannot join another machine", before: other, op: add, isRefused: true},
		{rule: "it cannot remove another machine", before: other, op: removeRRset, isRefused: true},
		{rule: "with ReplacePTR, it replaces another machine", before: other, op: add, mayReplace: true, after: own},
		{rule: "a replacement needs TCP", before: other, op: add, mayReplace: true, overUDP: true, isRefused: true},
		{rule: "a replacement must come from that address", before: other, op: add, mayReplace: true, from: "192.0.2.2", isRefused: true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestServer(t, access.Rule{
				Zone: zone, Realm: "EXAMPLE.ORG", Allow: access.Update, Match: access.MatchSelf, Types: []record.Type{record.TypePTR},
				Own: tt.mayReplace, ReplacePTR: tt.mayReplace,
			})
			s.options.NameView = func() NameView { return s.store.View() }
			s.store.LoadText("$ORIGIN " + apex + "\n@ 60 SOA ns.test. admin.test. 1 2 3 4 5\n@ 60 NS ns.test.\n")
			if tt.before != "" {
				s.store.Must(storetest.Add(t, ptr+tt.before)...)
			}

			before := s.store.View()
			defer before.Close()
			req := request{
				server:    s.Server,
				snapshot:  s.options.Access.At(before),
				transport: access.TCP,
				client:    access.Client{Principal: "PC1$@EXAMPLE.ORG", From: netip.MustParseAddr(cmp.Or(tt.from, "192.0.2.1"))},
				message:   updateMessage{zone: zone, ops: []record.Op{tt.op}},
			}
			if tt.overUDP {
				req.transport = access.UDP
			}

			err := req.narrowOps()
			require.Equal(t, tt.isRefused, err != nil, "got the error %v; want a refusal: %t", err, tt.isRefused)
			if tt.isRefused {
				return
			}

			change := record.Change{Ops: req.message.ops}
			req.setWriter(&change)
			res := s.store.Apply(change)[0]
			require.Equal(t, record.OK, res.Status, "got %v (%s), want OK", res.Status, res.Reason)

			after := s.store.View()
			defer after.Close()
			_, targets, _ := strings.Cut(storetest.Dump(after, apex), ptr)
			assert.Equal(t, tt.after, strings.TrimSpace(targets))
		})
	}
}

func TestKeyRemovesANameOnlyIfItsRuleCoversAllRecords(t *testing.T) {
	tests := []struct {
		name, updates string
		want          int
		wantRemoved   bool
	}{
		{name: "all types are covered", updates: "a.ent.example.org. 0 ANY ANY", want: dns.RcodeSuccess, wantRemoved: true},
		{name: "the name has another type", updates: "www.example.org. 0 ANY ANY", want: dns.RcodeRefused},
		{name: "the name does not exist", updates: "absent.example.org. 0 ANY ANY", want: dns.RcodeSuccess},
		{name: "the apex", updates: "example.org. 0 ANY ANY", want: dns.RcodeRefused},
		{name: "one of two names is refused", updates: "a.ent.example.org. 0 ANY ANY|www.example.org. 0 ANY ANY", want: dns.RcodeRefused},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rule := keyRule("good.")
			rule.Types = []record.Type{record.TypeA, record.TypeTXT}
			s := newTestServer(t, rule)
			before := s.dump()

			code := s.rcodeFor(t, sign(t, updateMsg(t, 1, "", tt.updates), "good.", secret, time.Now()), remoteAddr, false)

			assert.Equal(t, tt.want, code)
			if tt.wantRemoved {
				assert.NotContains(t, s.dump(), "a.ent")
			} else {
				assert.Equal(t, before, s.dump())
			}
		})
	}
}

func TestRemovalOfANameSparesATypeThatArrivesMeanwhile(t *testing.T) {
	rule := keyRule("good.")
	rule.Types = []record.Type{record.TypeA}
	s := newTestServer(t, rule)
	s.fail = func() error {
		s.store.Must(storetest.Add(t, "a.ent.example.org. 60 TXT late")...)
		return nil
	}

	code := s.rcodeFor(t, sign(t, updateMsg(t, 1, "", "a.ent.example.org. 0 ANY ANY"), "good.", secret, time.Now()), remoteAddr, false)

	assert.Equal(t, dns.RcodeSuccess, code)
	assert.Contains(t, s.dump(), `"late"`)
	assert.NotContains(t, s.dump(), "192.0.2.20")
}
