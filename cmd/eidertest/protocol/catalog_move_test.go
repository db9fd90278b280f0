package protocol_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// While a zone moves between two catalogs, a consumer of both keeps it (RFC 9432 section 4.3.1).
// PowerDNS serves it throughout. BIND transfers it again and responds with SERVFAIL until then.
// Knot does not support changes of ownership and serves the zone again within seconds.
func TestCatalogMove(t *testing.T) {
	t.Parallel()
	for _, m := range []*otherservers.Make{otherservers.BIND, otherservers.Knot, otherservers.PowerDNS} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := StartSecondaryCluster(t, "old.test", "new.test", "m1.test", "m2.test")
			ports, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			notify := fmt.Sprintf("notify=127.0.0.1@%d", ports[0])
			if m == otherservers.Knot {
				notify += "%out" // as after `eider connect`; Knot does not sign its refusal of a zone that it lacks
			}
			Run(t, c, "zone", "create", "old.test", "--ns", "invalid", "catalog=producer", notify)
			Run(t, c, "zone", "create", "new.test", "--ns", "invalid", "catalog=producer", notify)
			Run(t, c, "zone", "create", "m1.test", "member=old.test", notify)

			addr := startCatalogConsumer(t, m, c, ports[0], "old.test", "new.test")
			rcode := func(zone string) int {
				m := new(dns.Msg)
				r, err := dns.Exchange(m.SetQuestion(zone+".", dns.TypeSOA), addr)
				if err != nil {
					return -1
				}
				return r.Rcode
			}
			testenv.Until(t, "the consumer serves the zone", func() bool { return rcode("m1.test") == dns.RcodeSuccess })

			// The zone moves while the consumer is watched.
			Run(t, c, "zone", "set", "m1.test", "member=new.test")
			var failures []string
			watch := func() {
				if code := rcode("m1.test"); code > dns.RcodeSuccess && (m != otherservers.BIND || code != dns.RcodeServerFailure) {
					failures = append(failures, dns.RcodeToString[code])
				}
			}
			testenv.Until(t, "the old catalog no longer lists the zone", func() bool {
				watch()
				return !strings.Contains(Run(t, c, "zone", "dump", "old.test"), "m1.test")
			})
			assert.Contains(t, Run(t, c, "zone", "dump", "new.test"), "m1.test", "the new catalog does not list the zone")

			Run(t, c, "zone", "create", "m2.test", "member=old.test", notify) // the consumer processes it after the move
			testenv.Until(t, "the consumer follows the old catalog", func() bool {
				done := rcode("m2.test") == dns.RcodeSuccess
				watch()
				return done
			})

			if m != otherservers.Knot {
				assert.Empty(t, failures, "the consumer failed to serve the zone while it moved")
			}

			// The consumer still follows its changes.
			testenv.Until(t, "the consumer serves the zone", func() bool { return rcode("m1.test") == dns.RcodeSuccess })
			Run(t, c, "record", "add", "www.m1.test", "A", "192.0.2.1")
			testenv.Until(t, "the consumer follows the zone", func() bool {
				r, err := dns.Exchange(new(dns.Msg).SetQuestion("www.m1.test.", dns.TypeA), addr)
				return err == nil && len(r.Answer) == 1
			})

			// Leaving the new catalog removes the zone.
			Run(t, c, "zone", "set", "m1.test", "member=")
			testenv.Until(t, "the new catalog owns the zone", func() bool { return rcode("m1.test") == dns.RcodeRefused })
		})
	}
}

func TestMoveIsCancelledIfItsDestinationIsDeleted(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t)
	Run(t, c, "zone", "create", "old.test", "--ns", "invalid", "catalog=producer")
	Run(t, c, "zone", "create", "new.test", "--ns", "invalid", "catalog=producer")
	Run(t, c, "zone", "create", "m1.test", "member=old.test,blue")

	// The old catalog has no NOTIFY targets, so the move waits for its REFRESH interval.
	Run(t, c, "zone", "set", "m1.test", "member=new.test,green")
	WantTexts(t, Run(t, c, "zone", "dump", "old.test"), "coo.")
	Run(t, c, "zone", "delete", "--force", "new.test")

	testenv.Until(t, "the old catalog no longer announces the move", func() bool {
		return !strings.Contains(Run(t, c, "zone", "dump", "old.test"), "coo.")
	})
	WantTexts(t, Run(t, c, "zone", "dump", "old.test"), "m1.test.", `"blue"`)
	WantTexts(t, Run(t, c, "zone", "show", "m1.test"), "old.test.,blue")
}
