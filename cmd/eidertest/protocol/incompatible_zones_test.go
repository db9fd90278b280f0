package protocol_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// The status and a metric report leniently loaded records that secondaries may reject. An RRset
// that exceeds BIND's size limit causes a warning in the response and the log.
func TestZoneIncompatibleWithSecondaries(t *testing.T) {
	SkipIfShort(t)
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "update")
	file := filepath.Join(c.Dir, "odd.test.zone")
	Must(t, os.WriteFile(file, []byte("$TTL 60\n@ SOA ns.zone.test. h 1 2 3 4 5\n@ NS ns.zone.test.\n*.sub NS ns.zone.test.\n"), 0o644))
	out, err := c.Run("zone", "load", "odd.test="+file, "-c", c.Config)
	if err == nil || !strings.Contains(out, "odd.test.zone:4:7: expected an owner that is not a wildcard, got *.sub.odd.test.") {
		t.Errorf("want a wildcard NS to be refused with a reason: %v\n%s", err, out)
	}
	Run(t, c, "zone", "load", "--lenient", "odd.test="+file)
	waitIncompatible := func(want float64) {
		t.Helper()
		Must(t, eidertest.Until(fmt.Sprintf("%v zones are incompatible", want), func() bool {
			n, err := node.Figure("eider_zones_unfit")
			return err == nil && n == want
		}))
	}
	waitIncompatible(1)
	if out := Run(t, c, "cluster", "status"); !strings.Contains(out,
		"secondaries may refuse zone odd.test. because of *.sub.odd.test. NS: expected an owner that is not a wildcard") {
		t.Errorf("the status does not name the record:\n%s", out)
	}
	if response, err := node.Line("REMOVE: *.sub.odd.test NS"); err != nil || !strings.HasPrefix(response, "OK") {
		t.Fatalf("REMOVE returned %q, %v; want OK", response, err)
	}
	waitIncompatible(0)

	const bindLimit = 100
	var lines []string
	for i := range bindLimit + 1 {
		lines = append(lines, fmt.Sprintf("ADD: many.zone.test 60 A 10.0.0.%d", i))
	}
	if _, err := node.Lines(lines[:bindLimit]...); err != nil {
		t.Fatal(err)
	}
	response, err := node.Line(lines[bindLimit])
	if err != nil || !strings.HasPrefix(response, "OK") || !strings.Contains(response, "many.zone.test. has more than 100 A records") {
		t.Errorf("record %d: %s, %v", bindLimit+1, response, err)
	}
	m := new(dns.Msg)
	m.SetUpdate("zone.test.")
	rr, err := dns.NewRR("many.zone.test. 60 IN A 10.0.1.1")
	Must(t, err)
	m.Insert([]dns.RR{rr})
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
	if r, _, err := client.Exchange(m, node.Query); err != nil || r.Rcode != dns.RcodeSuccess {
		t.Fatalf("the update returned %v, %v; want NOERROR", r, err)
	}
	Must(t, eidertest.Until("the log warns about the RRset size", func() bool {
		return strings.Contains(node.Log(), "many.zone.test. has more than 100 A records")
	}))
}
