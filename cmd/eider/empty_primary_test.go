package main

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
)

func TestNewSerialDoesNotServeAZoneWithoutTransfer(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	backup := n.file("")
	for zone, lines := range map[string][]string{
		"signed.test":    {"zone set $Z primaries= dnssec=on,nsec3"},
		"digest.test":    {"zone set $Z primaries= zonemd=sha384"},
		"undeleted.test": {"zone set $Z primaries=", "zone delete $Z", "zone undelete $Z"},
		"restored.test":  {"zone set $Z primaries=", "backup " + backup + ".new", "restore --zone $Z " + backup + ".new"},
	} {
		n.must("eider zone create " + zone + " primaries=" + n.primary)
		for _, line := range lines {
			n.must("eider " + strings.ReplaceAll(line, "$Z", zone))
		}

		r, err := n.node.Ask("tcp", "www."+zone+".", dns.TypeA)
		require.NoError(t, err, zone)
		assert.Equal(t, dns.RcodeServerFailure, r.Rcode, zone)
	}

	testenv.Until(t, "cluster health reports the zones", func() bool {
		out, _ := n.paste("eider cluster health")
		return strings.Count(out, "before its first transfer or was skipped by a restore, and returns SERVFAIL") == 4
	})
	assert.Contains(t, n.must("eider record add www.undeleted.test A 192.0.2.1"), "denies all names")

	testenv.Until(t, "the signer does not change the zone at the same time", func() bool {
		out, status := n.paste("eider zone replace signed.test " + n.file(zoneStart+"www A 192.0.2.1\n"))
		if status != 0 {
			require.Contains(t, out, "in the meantime")
		}
		return status == 0
	})
	assert.NotEmpty(t, n.node.Data("www.signed.test.", dns.TypeA), "once the zone has records")
}

func TestHealthNamesTheZoneToRestore(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider zone create p.test primaries=" + n.primary)
	n.must("eider zone set p.test primaries=")

	var health string
	testenv.Until(t, "cluster health reports the zone", func() bool {
		health, _ = n.paste("eider cluster health")
		return strings.Contains(health, "skipped by a restore")
	})

	assert.Contains(t, health, "eider restore --zone p.test. FILE")
}

func TestUndeleteNotesAZoneWithoutTransfer(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider zone create p.test notify=off primaries=" + n.primary)
	n.must("eider zone set p.test primaries=")
	n.must("eider zone delete p.test")
	out := n.must("eider zone undelete p.test")
	assert.Equal(t, 1, strings.Count(out, "returns SERVFAIL until it has records"), "want one note about SERVFAIL, got")
}
