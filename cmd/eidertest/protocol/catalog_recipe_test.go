package protocol_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// With the recipe of docs/reference/clients.md for untrusted hosts, Knot DNS finds a zone in the catalog
// and follows its changes. So does its second tier.
func TestManualUntrustedSecondary(t *testing.T) {
	t.Parallel()
	blocks := ManualBlocks(t, "edge:")
	tier := ManualBlocks(t, "second tier:")
	require.Len(t, blocks, 1)
	require.Len(t, tier, 2)

	c := StartSecondaryCluster(t)
	Run(t, c, "zone", "create", "example.com")
	ports, err := eidertest.FreePorts(3)
	require.NoError(t, err)
	firstAddr := fmt.Sprintf("127.0.0.1@%d", ports[0])
	local := strings.NewReplacer("198.51.100.7", firstAddr, "198.51.100.8", fmt.Sprintf("127.0.0.1@%d", ports[1]),
		"198.51.100.6", fmt.Sprintf("127.0.0.1@%d", ports[2]))
	var text string // the output of the last command

	for line := range strings.Lines(local.Replace(blocks[0])) {
		if words := strings.Fields(line); words[1] == "connect" {
			text = Connect(t, c, words[2:]...)
		} else {
			Run(t, c, words[1:]...)
		}
	}

	start := func(port int, config, template string) *otherservers.Server {
		dir := t.TempDir()
		const option = "    dnssec-signing:"
		config = strings.Replace(local.Replace(config), option, fmt.Sprintf("    storage: %q\n%s%s", dir, template, option), 1)
		return otherservers.Knot.StartForTest(t, otherservers.Setup{Dir: dir, Port: port, Config: config})
	}

	wantChange := func(knot *otherservers.Server, name string) {
		Run(t, c, "record", "add", name, "A", "192.0.2.10")
		testenv.Until(t, name+" at the secondary", func() bool {
			r, err := dns.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), knot.Addr)
			return err == nil && len(r.Answer) == 1
		})
	}

	// The first tier transfers from the cluster.
	const tierKey = "key:\n  - id: edge2\n    algorithm: hmac-sha256\n    secret: c2Vjb25kIHRpZXI=\n"
	first := start(ports[0], tierKey+tier[0]+text, tier[1])
	wantChange(first, "first.example.com.")

	// The second tier transfers from the first.
	text = strings.ReplaceAll(text[strings.Index(text, "remote:"):], "edge1", "edge2")
	second := start(ports[1], tierKey+regexp.MustCompile(`address: .*`).ReplaceAllString(text, "address: "+firstAddr), "")
	wantChange(second, "second.example.com.")
	wantChange(second, "third.example.com.") // needs NOTIFY in both tiers
}
