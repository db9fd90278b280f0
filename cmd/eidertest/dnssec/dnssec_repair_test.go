package dnssec_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// signedResponse returns the response to a query with the DO bit. ok reports whether it has records,
// and whether one of the zone's keys has signed each RRset.
func signedResponse(t *testing.T, node *eidertest.Node, apex, name string, qtype uint16) (r *dns.Msg, ok bool) {
	t.Helper()
	ask := func(name string, qtype uint16) *dns.Msg {
		m := new(dns.Msg).SetQuestion(name, qtype).SetEdns0(1232, true)
		r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, node.Query)
		require.NoError(t, err)
		return r
	}

	keys := ask(apex, dns.TypeDNSKEY).Answer
	r = ask(name, qtype)
	sets := map[rrsetID][]dns.RR{}
	sigs := map[rrsetID][]*dns.RRSIG{}

	for _, rr := range slices.Concat(r.Answer, r.Ns) {
		if sig, isSig := rr.(*dns.RRSIG); isSig {
			id := rrsetID{owner: sig.Hdr.Name, t: sig.TypeCovered}
			sigs[id] = append(sigs[id], sig)
			continue
		}
		id := rrsetID{owner: rr.Header().Name, t: rr.Header().Rrtype}
		sets[id] = append(sets[id], rr)
	}

	for id, set := range sets {
		verifies := func(rr dns.RR) bool {
			key, isKey := rr.(*dns.DNSKEY)
			return isKey && slices.ContainsFunc(sigs[id], func(sig *dns.RRSIG) bool { return sig.Verify(key, set) == nil })
		}

		if !slices.ContainsFunc(keys, verifies) {
			return r, false
		}
	}

	return r, len(sets) > 0
}

// damagedArchive has the files of a node of 0.5.0. That release serves a weighted pool without signatures after
// a load, and cannot roll the algorithm of a zone that it has just signed.
var damagedArchive = filepath.Join("testdata", "damaged-zones-d73e73e3.tar.gz")

func isPoolSigned(t *testing.T, node *eidertest.Node) bool {
	_, ok := signedResponse(t, node, "pool.test.", "app.pool.test.", dns.TypeA)
	return ok
}

func isNewAlgorithmSigning(t *testing.T, node *eidertest.Node) bool {
	r, ok := signedResponse(t, node, "roll.test.", "app.roll.test.", dns.TypeA)
	return ok && slices.ContainsFunc(r.Answer, func(rr dns.RR) bool {
		sig, isSig := rr.(*dns.RRSIG)
		return isSig && sig.Algorithm == dns.ED25519
	})
}

func TestLongRecordDamagedZones(t *testing.T) {
	RecordArchive(t, damagedArchive, func() *eidertest.Cluster {
		c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
		node := c.Nodes[0]
		c.Bin = BinaryForRecording(t, "d73e73e3")
		node.Bin = c.Bin
		Run(t, c, "key", "init-secret")
		require.NoError(t, node.Start())
		Run(t, c, "cluster", "wait")

		load := func(apex, records string) {
			const start = "$TTL 300\n@ SOA ns1 admin 7 3600 600 86400 300\n@ NS ns1\nns1 A 192.0.2.1\n"
			const pool = ";$ app 60 POOL 192.0.2.10*9 192.0.2.11*1\n"
			Run(t, c, "zone", "load", apex+"="+WriteFile(t, filepath.Join(t.TempDir(), "zone"), start+pool+records))
		}
		for _, apex := range []string{"pool.test", "roll.test"} {
			load(apex, "")
			Run(t, c, "zone", "set", apex, "notify=off", "dnssec=on,nsec3")
		}

		Run(t, c, "dnssec", "roll", "roll.test", "--algorithm", "ed25519")
		WaitLog(t, node, "new signatures failed validation")
		load("pool.test", "www A 192.0.2.3\n")
		require.False(t, isPoolSigned(t, node))
		require.False(t, isNewAlgorithmSigning(t, node))

		_, err := node.Stop()
		require.NoError(t, err)
		return c
	})
}

// The repair needs no command, and no finished upgrade.
func TestUpgradeRepairsSignedZones(t *testing.T) {
	SkipIfSigned(t, "it uses the zones of a release")
	t.Parallel()
	c := NewUnpackedCluster(t, 1, damagedArchive)
	node := c.Nodes[0]
	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait")

	testenv.Until(t, "the pool is signed", func() bool { return isPoolSigned(t, node) })
	testenv.Until(t, "the new algorithm signs", func() bool { return isNewAlgorithmSigning(t, node) })
	WaitOutput(t, "repaired at", func() string { return Run(t, c, "dnssec", "status", "pool.test") })

	testenv.Until(t, "both zones are valid", func() bool { // the recorded signatures may have expired
		_, poolErr := c.Run("dnssec", "check", "-c", c.Config, "pool.test")
		_, rollErr := c.Run("dnssec", "check", "-c", c.Config, "roll.test")
		return poolErr == nil && rollErr == nil
	})
	assert.Contains(t, Run(t, c, "cluster", "upgrade"), "each node can go back", "the upgrade is finished")
}
