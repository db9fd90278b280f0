package signer_test

import (
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// This file has what surrounds the zone of a node: parent zones, other signers and views.

var (
	parentApex = apex.Parent()
	officeView = record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}}
)

// hostInView sets the address of www in officeView. The TTL is in seconds.
func hostInView(ttl uint32) record.Op {
	address := record.InView{View: "office", Type: record.TypeA, TTL: ttl, RData: []byte{10, 0, 0, 1}}
	return record.ReplaceOp(apex, apex.Below("www"), record.TypeView, ttl, address.RDataOf())
}

// registry is the name server of a parent zone on other servers. Start it outside virtual time.
type registry struct {
	address string // in the format of the setting
	ds      atomic.Pointer[record.RRset]
	isDown  atomic.Bool // all queries fail
}

func startRegistry(t *testing.T) *registry {
	r := new(registry)
	r.publish(nil, 0)
	server := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
		if r.isDown.Load() {
			m.Rcode = dns.RcodeServerFailure
			return
		}

		m.Authoritative = true
		m.Ns = []dns.RR{resolvertest.RR("test. 1 SOA ns.test. h.test. 1 60 60 60 1")}
		set := r.ds.Load()
		for _, ds := range set.Data {
			m.Answer = append(m.Answer, resolvertest.RR(fmt.Sprintf("%v %d DS %s", apex, set.TTL, zonefile.FormatRData(record.TypeDS, ds))))
		}
	})
	r.address = strings.Replace(server.String(), ":", "@", 1)
	return r
}

func (r *registry) publish(ds [][]byte, ttl uint32) { r.ds.Store(&record.RRset{TTL: ttl, Data: ds}) }

// addParentZone creates the unsigned parent zone with the delegation.
func (n *node) addParentZone(ttl uint32) {
	soa := storetest.RData(record.TypeSOA, "ns.signed.test. host.signed.test. 1 3600 900 604800 1")
	n.do(record.Op{Kind: record.OpZoneCreate, Name: parentApex, TTL: 1, Data: [][]byte{soa, nameServer}})
	n.do(record.ReplaceOp(parentApex, apex, record.TypeNS, ttl, nameServer))
}

func (n *node) signParentZone() {
	enable := n.policyOp("on")
	enable.Name = parentApex
	n.do(enable)
}

var keyFlags = []uint16{dnssec.FlagZone | dnssec.FlagSEP, dnssec.FlagZone}

// generateKeys returns a KSK and a ZSK.
func generateKeys(t testing.TB) (keys []dnssec.Key) {
	for _, flags := range keyFlags {
		key, err := dnssec.GenerateKey(dnssec.ECDSAP256SHA256, flags, nil)
		require.NoError(t, err)
		keys = append(keys, key)
	}
	return keys
}

var rsaPrivateKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 1024) })

// rsaKeys is generateKeys for an algorithm that the cluster can only import.
func rsaKeys(t testing.TB) (keys []dnssec.Key) {
	private, err := rsaPrivateKey()
	require.NoError(t, err)

	for _, flags := range keyFlags {
		key, err := dnssec.NewKey(dnssec.RSASHA256, flags, private)
		require.NoError(t, err)
		keys = append(keys, key)
	}
	return keys
}

// signElsewhere gives a zone the keys, the chain and the signatures of another signer, for its next serial.
func (n *node) signElsewhere(name record.Name, keyTTL uint32, keys []dnssec.Key, options ...func(*dnssec.Zone)) {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(name)

	soa := view.Get(zone.ID, name.Key(), record.TypeSOA)
	ops := []record.Op{record.ReplaceOp(name, name, record.TypeSOA, soa.TTL(), record.WithSerial(soa.First(), zone.Serial+1))}
	content := validator.After(view.Content(zone.ID), ops)

	params := dnssec.Zone{Apex: name, Keys: keys, KeyTTL: keyTTL}
	for _, key := range keys {
		params.Published = append(params.Published, key.DNSKEY)
	}
	for _, apply := range options {
		apply(&params)
	}

	var all []dnssec.Touched
	for key := name.Key(); key != nil; key = content.After(dnssec.OfData, key, nil) {
		all = append(all, dnssec.Touched{Key: key})
	}
	signing, err := params.Sign(content, all, time.Now().UnixNano(), math.MaxInt)
	require.NoError(n.t, err)

	for _, op := range signing {
		op.Flags = 0
		if op.Kind == record.OpSign {
			op.Kind = record.OpAdd
			op.Type = record.TypeRRSIG
		}
		ops = append(ops, op)
	}
	n.do(ops...)
}

// restartAfter replaces the signer, as an election does. Virtual time passes much faster without one.
func (n *node) restartAfter(outage time.Duration) {
	n.signer.Close()
	time.Sleep(outage)

	n.signer = signer.New(n.options)
	n.signer.Start()
	n.t.Cleanup(n.signer.Close)
}

// records returns the rdata of an RRset at the name apex, in that zone or in its parent.
func (n *node) records(in record.Name, t record.Type) [][]byte {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(in)
	return rdataOf(view.Get(zone.ID, apex.Key(), t))
}

func (n *node) serialOf(name record.Name) uint32 {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(name)
	return zone.Serial
}

func (n *node) setting(number record.ZoneSetting) []byte {
	view := n.store.View()
	defer view.Close()
	return slices.Clone(view.ZoneSetting(apex, number))
}

func (n *node) statusIfSigned() (_ signer.Status, isSigned bool) {
	list, err := n.signer.Status(apex)
	if errors.Is(err, signer.ErrNotSigned) {
		return signer.Status{}, false
	}
	require.NoError(n.t, err)
	return list[0], true
}

// signedRRsets returns the names and types of the RRsets that have signatures, or result from signing.
func (n *node) signedRRsets() (list []string) {
	view := n.store.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	for set := range view.RRsets(zone.ID, "") {
		if len(set.Sigs) > 0 || record.MadeBySigning(set.Type, true) {
			list = append(list, fmt.Sprint(set.Name, " ", set.Type))
		}
	}
	return list
}
