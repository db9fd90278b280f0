package signer_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

func keysOp(kind record.OpKind, keys ...dnssec.Key) record.Op {
	op := record.Op{Kind: kind, Name: apex, Type: record.TypeDNSKEY, TTL: 60}
	for _, k := range keys {
		op.Data = append(op.Data, k.DNSKEY)
	}
	return op
}

func newKey(t *testing.T, algorithm uint8) dnssec.Key {
	t.Helper()
	k, err := dnssec.GenerateKey(algorithm, dnssec.FlagZone|dnssec.FlagSEP, nil)
	require.NoError(t, err)
	return k
}

// refusingServer starts a name server that refuses all queries, and returns it as ADDR@PORT.
func refusingServer(t *testing.T) string {
	t.Helper()
	server := &dns.Server{Addr: "127.0.0.1:0", Net: "tcp", Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		_ = w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeRefused))
	})}
	return strings.Replace(resolvertest.Start(t, server), ":", "@", 1)
}

// A zone with keys of another signer can only be signed together with it.
func TestMultiSigner(t *testing.T) {
	t.Parallel()
	n := open(t, true, 300)
	otherKey := newKey(t, dnssec.ECDSAP256SHA256)
	secondKey := newKey(t, dnssec.ECDSAP256SHA256)
	ed25519Key := newKey(t, dnssec.ED25519)

	refused := func(what, reason string, ops ...record.Op) {
		t.Helper()
		res := n.tryChange(ops...)
		assert.Equal(t, record.Refused, res.Status, what)
		assert.Contains(t, res.Reason, reason, what)
	}

	multiSigner := ",multi-signer=" + refusingServer(t)
	on := n.policyOp("on" + multiSigner)

	// Signing needs the keys, the address and the algorithm of the other signer.
	refused("without DNSKEY records", "has no DNSKEY records of its other signers", on)
	n.do(add("www", 1), keysOp(record.OpAdd, otherKey))
	refused("without the other signer", "multi-signer=ADDR", n.policyOp("on"))
	refused("with another algorithm", "must use the same", n.policyOp("on,ed25519"+multiSigner))

	n.do(on)
	n.verify("with another signer")
	st := n.status()
	require.Len(t, st.Keys, 2)
	assert.True(t, st.Keys[1].Other)
	assert.EqualValues(t, dnssec.ECDSAP256SHA256, st.Keys[0].Algorithm)
	require.NotNil(t, st.MultiSigner)
	assert.Len(t, st.MultiSigner.Missing, 1)
	assert.False(t, st.MultiSigner.Trusted)

	// Its keys can change.
	n.do(keysOp(record.OpAdd, secondKey))
	n.verify("with another key")
	refused("a key of another algorithm", "has algorithm 15, but the cluster signs", keysOp(record.OpAdd, ed25519Key))
	n.do(keysOp(record.OpRemove, secondKey))
	n.verify("without the other key")

	// Neither signer can be removed at once.
	refused("removing a key of the cluster", "the cluster signs", keysOp(record.OpRemove, dnssec.Key{DNSKEY: st.Keys[0].DNSKEY}))
	refused("removing the other signer too early", "resolvers would reject", n.policyOp("on"))

	n.do(n.policyOp("off"))
	n.do(on)
	n.verify("disabled and enabled again")
	st = n.status()
	assert.False(t, st.Keys[0].Leaves)
	assert.False(t, st.Keys[1].Leaves)
	assert.NotNil(t, st.MultiSigner)

	n.do(n.policyOp("off,force"))
}
