package eidertest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func TestAutomaticPTRReturnsWithItsComment(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	const ptr = "1." + autoZone
	runLines(t, c, "zone create "+autoZone+" reverse=auto", "record add host.zone.test A 198.51.100.1")
	waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	runLines(t, c, "record comment "+ptr+" PTR ticket-7")
	for _, typ := range []string{"PTR", "CNAME"} {
		for _, command := range []string{"undo %[1]d", "zone rollback " + autoZone + " %[2]d"} {
			runLines(t, c, "record add "+ptr+" "+typ+" manual.zone.test")
			var last struct{ Change, From uint64 }
			must(t, json.Unmarshal([]byte(run(t, c, "changes", "--json", "--limit", "1")), &last))
			runLines(t, c, fmt.Sprintf(command, last.Change, last.From))
			waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
			if out := run(t, c, "record", "show", ptr); !strings.Contains(out, "ticket-7") {
				t.Fatalf("%s, %s: the comment is lost:\n%s", typ, command, out)
			}
		}
	}
	runLines(t, c, "record remove host.zone.test A") // the record is still automatic
	waitPTR(t, c.Nodes, "198.51.100.1")
}

func TestReplacementKeepsTheSpellingOfOtherOwners(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	runLines(t, c, "record add --owner git _http._tcp.zone.test PTR Front-Desk.zone.test",
		"record set _http._tcp.zone.test PTR front-desk.zone.test")
	if got := fmt.Sprint(c.Nodes[0].Data("_http._tcp.zone.test.", dns.TypePTR)); !strings.Contains(got, "Front-Desk") {
		t.Errorf("the record is %s", got)
	}
}
