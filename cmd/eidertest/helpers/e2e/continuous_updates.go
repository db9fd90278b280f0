package e2e

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// UpdateContinuously sends updates with the key "ddns" to nodes in turn. Only an election may fail one.
// stop returns the acknowledged names.
func UpdateContinuously(t *testing.T, nodes []*eidertest.Node) (stop func() []string) {
	ctx, cancel := context.WithCancel(t.Context())
	var names []string
	var running sync.WaitGroup
	running.Go(func() {
		client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{"ddns.": UpdateSecret}}
		ticks := time.Tick(20 * time.Millisecond)
		for i := 0; ctx.Err() == nil; i++ {
			<-ticks
			m := new(dns.Msg).SetUpdate("zone.test.")
			rr, _ := dns.NewRR(fmt.Sprintf("u%d.zone.test. 60 A 192.0.2.1", i))
			m.Insert([]dns.RR{rr})
			r, _, err := client.Exchange(m.SetTsig("ddns.", dns.HmacSHA256, 300, time.Now().Unix()), nodes[i%len(nodes)].Query)
			switch {
			case err != nil, r.IsTsig() == nil, r.Rcode != dns.RcodeSuccess && r.Rcode != dns.RcodeServerFailure:
				t.Errorf("update %d: %v %v", i, err, r)
				return
			case r.Rcode == dns.RcodeSuccess:
				names = append(names, m.Ns[0].Header().Name)
			}
		}
	})
	t.Cleanup(running.Wait)
	return func() []string {
		cancel()
		running.Wait()
		return names
	}
}
