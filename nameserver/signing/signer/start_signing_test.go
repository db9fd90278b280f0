package signer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// importAsFiles imports keys with the roles that follow from their flags, as `dnssec import` does.
func (n *node) importAsFiles(keys []dnssec.Key) {
	var files []dnssec.Key
	for _, key := range keys {
		file, err := dnssec.NewKey(key.Algorithm(), dnssec.KeyFlags(key.DNSKEY), key.Private)
		require.NoError(n.t, err)
		files = append(files, file)
	}
	require.NoError(n.t, n.signer.Import(n.t.Context(), apex, files))
}

func (n *node) signersAtApex(t record.Type) [][]byte {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	return signedBy(view.Get(zone.ID, apex.Key(), t))
}

func TestTakeoverDoesNotActivateAnIdleZSK(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		keys[0].Signs |= dnssec.SignsZone
		keys[1].Signs = 0
		n.signElsewhere(apex, 3600, keys)
		n.importAsFiles(keys)

		n.setPolicyAndSettle("on")

		assert.Equal(t, [][]byte{idOf(keys[0].DNSKEY)}, n.signersAtApex(record.TypeSOA))
	})
}

func TestZSKWithVerifiedDSContinuesToSignTheKeys(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		keys[1].Signs |= dnssec.SignsKeys
		n.signElsewhere(apex, 3600, keys)
		n.importAsFiles(keys)
		n.storeVerification(60, signer.Key{Tag: keys[1].Tag(), DS: dsOf(keys[1].DNSKEY)})

		n.setPolicyAndSettle("on")

		assert.Contains(t, n.signersAtApex(record.TypeDNSKEY), idOf(keys[1].DNSKEY))
	})
}

func TestRevokedKeySignsTheKeysAndGetsNoDS(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		revoked, err := dnssec.GenerateKey(dnssec.ECDSAP256SHA256, dnssec.FlagZone|dnssec.FlagSEP|dnssec.FlagRevoke, nil)
		require.NoError(t, err)
		keys := append(generateKeys(t), revoked)
		n.signElsewhere(apex, 3600, keys)
		n.importAsFiles(keys)

		n.setPolicyAndSettle("on")

		assert.Contains(t, n.signersAtApex(record.TypeDNSKEY), idOf(revoked.DNSKEY))
		assert.Equal(t, [][]byte{dsOf(keys[0].DNSKEY)}, n.records(apex, record.TypeCDS))
	})
}

func TestPartialImportCanContinueWithAnotherSigner(t *testing.T) {
	address, _ := serveFailures(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys)
		n.importAsFiles(keys[:1])
		_, err := n.signer.Status(apex)
		require.ErrorContains(t, err, "multi-signer=ADDR")

		n.setPolicyAndSettle("on,multi-signer=" + address)

		assert.Len(t, n.records(apex, record.TypeDNSKEY), 3)
	})
}

func TestUnsignedZoneWithDNSKEYRecordsWaitsForCaches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.do(hostWithTTL("www", 3600), record.ReplaceOp(apex, apex, record.TypeDNSKEY, 1, keys[0].DNSKEY, keys[1].DNSKEY))
		n.importAsFiles(keys)

		n.setPolicyAndSettle("on")

		assert.Empty(t, n.records(apex, record.TypeCDS))
		assert.False(t, n.status().Secure)
	})
}

func TestCheckIgnoresAStrayNSEC3PARAMOfAnotherSigner(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.signElsewhere(apex, 1, generateKeys(t))
		n.do(record.SetZoneSettingOp(apex, record.ZoneValidation, []byte(record.ValidationLog)))
		n.do(record.ReplaceOp(apex, apex, record.TypeNSEC3PARAM, 0, []byte{1, 0, 0, 0, 0}))

		report, err := n.signer.Check(apex)

		require.NoError(t, err)
		assert.NotRegexp(t, `NSEC3\b`, strings.Join(report.Problems, "\n"), "only the unsigned change may be reported")
	})
}

func requesting(key dnssec.Key) func(*dnssec.Zone) {
	return func(z *dnssec.Zone) { z.CDS = [][]byte{dsOf(key.DNSKEY)} }
}

func TestTakeoverRequestsNoDSForARetiredKSK(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := append(generateKeys(t), generateKeys(t)[0])
		keys[2].Signs = 0
		n.signElsewhere(apex, 1, keys, requesting(keys[0]))
		n.importAsFiles(keys)

		n.setPolicyAndSettle("on")

		assert.Equal(t, [][]byte{dsOf(keys[0].DNSKEY)}, n.records(apex, record.TypeCDS))
		assert.Len(t, n.records(apex, record.TypeDNSKEY), 3)
	})
}

func TestRequestForLostKeysIsRemoved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys, requesting(keys[0]))
		n.do(record.RemoveRRsetOp(apex, apex, record.TypeDNSKEY))

		n.do(n.policyOp("on"))

		assert.Empty(t, n.records(apex, record.TypeCDS))
	})
}

func TestZoneOfAnotherSignerKeepsNSEC3(t *testing.T) {
	address, _ := serveFailures(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.signElsewhere(apex, 1, generateKeys(t), func(z *dnssec.Zone) {
			z.Denial = dnssec.NSEC3
			z.Param = []byte{1, 0, 0, 5, 1, 0xaa}
		})

		n.setPolicyAndSettle("on,multi-signer=" + address)

		assert.Empty(t, n.records(apex, record.TypeNSEC))
		n.verify("with NSEC3")
	})
}

func TestForceEndsSigningAfterAPartialImport(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys)
		n.importAsFiles(keys[:1])

		n.setPolicyAndSettle("off,force")

		assert.Empty(t, n.signedRRsets())
	})
}

func TestOtherSignerWithoutSEPFlagMayHaveADS(t *testing.T) {
	address, _ := serveFailures(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)[1:]
		dnssec.CompleteRoles(keys)
		n.signElsewhere(apex, 1, keys)

		n.setPolicyAndSettle("on,multi-signer=" + address)

		assert.False(t, n.status().MultiSigner.Trusted)
	})
}

func TestJoiningBelowALocalDSIsRefusedWithoutAnAlarm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys)
		n.addParentZone(1)
		n.do(record.ReplaceOp(parentApex, apex, record.TypeDS, 1, dsOf(keys[0].DNSKEY)))

		result := n.tryChange(n.policyOp("on,multi-signer=127.0.0.1@1"))

		assert.Contains(t, result.Reason, "also serves the parent")
		assert.Empty(t, n.signer.Findings())
	})
}

func TestSecondaryZoneIsSignedWithTheKeysOfItsPrimary(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys)
		n.do(record.SetZoneSettingOp(apex, record.ZoneSecondary, []byte("{}")))
		n.importAsFiles(keys)

		n.setPolicyAndSettle("on")

		n.verify("as a secondary zone")
	})
}

func TestStatusSaysHowToLeaveTheZoneToItsOtherSigner(t *testing.T) {
	address, _ := serveFailures(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.signElsewhere(apex, 1, generateKeys(t))
		n.setPolicyAndSettle("on,multi-signer=" + address)

		n.setPolicyAndSettle("off")

		status := n.status()
		assert.Contains(t, fmt.Sprint(status.Steps(time.Now())), "keep their DS")
	})
}
