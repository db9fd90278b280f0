package dnssec_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// In a signed zone, each view has its own signatures. Responses validate inside and outside the
// view while its records change.
func TestSignedViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its zone itself")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "view", "set", "office", OfficeIP)
	Run(t, c, "record", "set", "*.many.zone.test", "A", "192.0.2.7")
	Run(t, c, "record", "set", "*.many.zone.test@office", "A", "10.0.0.1")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")

	for _, refused := range [][]string{
		{"www.zone.test@office", "MX", "5 mail.zone.test"}, {"www.zone.test@office", "NOTHING"}, {"new.zone.test@office", "A", "10.0.0.1"},
	} {
		out, err := c.Run(append(append([]string{"record", "set"}, refused...), "-c", c.Config)...)
		require.Error(t, err, "%q: %s", refused, out)
		assert.Contains(t, out, "is signed", "%q", refused)
	}

	_, dnskey := TrustAnchor(t, c, "zone.test")
	inside := StartValidatorsFrom(t, OfficeIP, c.Nodes[1].Query, dnskey)
	outside := StartValidatorsFrom(t, OutsideIP, c.Nodes[2].Query, dnskey)

	stop := make(chan struct{})
	var validated atomic.Int64
	var clients sync.WaitGroup

	startQueries := func(resolvers map[string]string, prefix string) {
		for name, at := range resolvers {
			clients.Go(func() {
				for n := 0; ; n++ {
					select {
					case <-stop:
						return
					default:
					}

					r, err := QueryValidated(at, fmt.Sprintf("n%d.many.zone.test.", n), dns.TypeA)
					validated.Add(1)
					if !assert.NoError(t, err, "%s: query %d", name, n) {
						return
					}

					isOfView := len(r.Answer) > 0 && strings.Contains(r.Answer[0].String(), "\t"+prefix)
					if !r.AuthenticatedData || !isOfView {
						assert.Fail(t, "want an authenticated address of the view", "%s: query %d, prefix %s:\n%v", name, n, prefix, r)
						return
					}
				}
			})
		}
	}

	startQueries(inside, "10.0.0.")
	startQueries(outside, "192.0.2.")
	for i := range 20 {
		Run(t, c, "record", "set", "*.many.zone.test@office", "A", fmt.Sprintf("10.0.0.%d", i+2))
		time.Sleep(50 * time.Millisecond) // let resolvers query between changes
	}

	close(stop)
	clients.Wait()
	t.Logf("%d responses validated by %d resolvers", validated.Load(), len(inside)+len(outside))

	// A new key also signs the records of views. The check verifies every signature.
	Run(t, c, "dnssec", "roll", "--algorithm", "ed25519", "zone.test") // a new algorithm signs before it is published
	testenv.Until(t, "another key signs", func() bool {
		r, err := QueryValidated(c.Nodes[0].Query, "www.zone.test.", dns.TypeA)
		return err == nil && len(r.Answer) == 3 // one address and two signatures
	})
	assert.Regexp(t, "^OK", Run(t, c, "dnssec", "check", "zone.test"))

	// Loading a zone also signs the records of an unchanged view.
	file := WriteFile(t, filepath.Join(c.Dir, "dumped.zone"), Run(t, c, "zone", "dump", "zone.test")+"new.zone.test. 60 A 192.0.2.1\n")
	Run(t, c, "zone", "load", "zone.test="+file)
	assert.Regexp(t, "^OK", Run(t, c, "dnssec", "check", "zone.test"))
}
