package deployment_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Three hosts lose all their data twice: first with the cluster's configuration files, then
// without. The steps of docs/recovery.md restore the zones, including changes that only NSD had.
// NSD and Knot continue automatically, also after a recovery from one remaining host.
func TestManualDisasterRecovery(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot)
	h := installCluster(t)
	if h == nil {
		return
	}

	install := ManualBlocks(t, "install:")
	lost := slices.Concat(ManualBlocks(t, "lost:"), ManualBlocks(t, "saved by hand:"), ManualBlocks(t, "lost with an offline CA:"))
	require.Len(t, lost, 7)

	restore := lost[0]
	applyScript := strings.ReplaceAll(lost[1], "1234567", "*")
	verify := lost[2]
	save := lost[3]
	applyByHand := lost[4]
	files := lost[5]
	reuseFiles := lost[6]
	run := h.run

	run(
		// Secondaries refresh every second.
		"eider record set example.org --ttl 60 SOA 'ns1.example.org. admin.example.org. 1 1 1 1209600 60'",
		"eider record set app.example.org 60 POOL 192.0.2.10 192.0.2.11",
		"eider zone set example.org dnssec=on", "eider key add xfr-key", "eider acl add --zone example.org --key xfr-key --allow transfer")
	secret := regexp.MustCompile(`secret "?([A-Za-z0-9+/=]+)`).FindStringSubmatch(run("eider key export xfr-key"))
	require.NotNil(t, secret, "key export printed no secret")

	secondaries := []string{"198.51.100.7", "198.51.100.8"}
	for i, m := range []*otherservers.Make{otherservers.NSD, otherservers.Knot} {
		run("ip addr add " + secondaries[i] + "/32 dev switch")
		z := otherservers.Zone{
			Apex:      "example.org",
			File:      "example.org",
			Primaries: []string{"192.0.2.1:53", "192.0.2.2:53", "192.0.2.3:53"},
			Key:       "xfr-key",
		}

		if m == otherservers.NSD {
			z.More = "  provide-xfr: 0.0.0.0/0 xfr-key\n"
		}
		m.StartForTest(t, otherservers.Setup{
			Dir:   t.TempDir(),
			Addr:  secondaries[i],
			Port:  53,
			Keys:  []otherservers.Key{{Name: "xfr-key", Secret: secret[1]}},
			Zones: []otherservers.Zone{z},
		})
	}

	waitSecondaries := func(stage, name string) {
		t.Helper()
		for _, addr := range secondaries {
			testenv.Until(t, fmt.Sprintf("%s, %s has %s and the cluster's SOA record", stage, addr, name), func() bool {
				soa := FirstAnswer("192.0.2.2:53", "example.org", dns.TypeSOA)
				return soa != "" && FirstAnswer(addr+":53", "example.org", dns.TypeSOA) == soa &&
					FirstAnswer(addr+":53", name, dns.TypeA) != ""
			})
		}
	}
	waitSecondaries("initially", "www.example.org")

	// The manual's check tells a refused transfer from a saved zone.
	const saved, notSaved = "\n;; XFR size", "\nFAILED"
	run(`echo 'key "other" { algorithm hmac-sha256; secret "AAAA"; };' > transfer.key`)
	assert.Contains(t, run(save), notSaved, "with a wrong key")

	// All hosts are lost twice, after a change that is not in the backup.
	run("eider zone set example.org notify=" + secondaries[0] + "%xfr-key")
	run("eider backup ../eider.backup", "cp secret.key ..", "eider key export xfr-key > ../transfer.key")
	for i, start := range []string{strings.TrimSpace(files) + runPrinted, reuseFiles} {
		name := fmt.Sprintf("newer%d.example.org", i)
		run("eider record add " + name + " 60 A 192.0.2.99")
		waitSecondaries("before the loss", name)
		wipe := "for host in 192.0.2.1 192.0.2.2 192.0.2.3; do ssh $host 'systemctl disable --now eider; " +
			"rm -rf /var/lib/eider /etc/eider/*'; done; cd ..; unset EIDER_SOCKET EIDER_CA EIDER_CERT"
		if i == 0 {
			wipe += "; rm -r prod"
		}
		run(wipe)

		newer := []string{applyScript, applyByHand}[i]
		out := run(save, install[0], start, restore, newer, verify)
		assert.Contains(t, out, saved)
		assert.Contains(t, out, "OK zone=example.org.")
		assert.Contains(t, run("eider record list app.example.org"), "POOL", "the pool is lost")

		waitSecondaries("restored", name)
		if i == 1 {
			assert.NotEmpty(t, FirstAnswer("192.0.2.3:53", "newer0.example.org", dns.TypeA),
				"a record added after the first restore is lost")
		}
	}

	// Then two hosts are lost, and so is the directory with the CA key.
	run("for host in 192.0.2.2 192.0.2.3; do ssh $host 'systemctl disable --now eider; " +
		"rm -rf /var/lib/eider /etc/eider/*'; done; cd ..; rm -r prod; unset EIDER_SOCKET EIDER_CA EIDER_CERT")
	h.waitRecoveryAdvised("ns1")
	left := ManualBlocks(t, "left:")
	initOffset := strings.Index(left[0], "eider cluster init")
	files, join, _ := strings.Cut(left[0][initOffset:], "\n")
	run(left[0][:initOffset], files+" > said", join, "sed -n '/^next:$/,/^$/s/^  //p' said > next; . ./next",
		"eider record add last.example.org 60 A 192.0.2.98")
	waitSecondaries("with two new hosts", "last.example.org")
	h.waitVoters(3)

	// A listed node is replaced at another address.
	run("ssh 192.0.2.3 systemctl disable --now eider")
	h.waitOutput("eider cluster invite ns3=192.0.2.4 2>&1", "still lists node ns3 at 192.0.2.3:4321")
}
