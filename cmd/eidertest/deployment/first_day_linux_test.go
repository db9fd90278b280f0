package deployment_test

import (
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Each block of docs/first-day.md prints the output below it. Its comment says where it runs, and
// whether it waits for something. The fourth host serves the parent zone. Afterwards, the hook of
// certbot and the script for backups work without the host on which the page has set them up.
func TestManualFirstDay(t *testing.T) {
	t.Parallel()
	certbot := RequireProgram(t, "certbot", "Debian: certbot")
	RequireTools(t, "nsupdate", "curl")
	RequireProgram(t, "pebble", "make clients")
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1 ns2 ns3 ns4"), "ssh ns4 'ip addr add 192.0.2.53/24 dev eth0 && eider setup parent=192.0.2.53'",
		"ssh ns4 eider zone create com --ns a.nic.com=192.0.2.53",
		`for n in 1 2 3; do echo "example.com. 3600 NS ns$n.example.com."; done | ssh ns4 eider record add -f -`,
		`for n in 1 2 3; do echo "ns$n.example.com. 3600 A 192.0.2.$n"; done | ssh ns4 eider record add -f -`)
	dirs := " --config-dir certbot --work-dir certbot --logs-dir certbot"
	directory, _ := StartPebble(t, h.node("192.0.2.1"))
	certonly := certbot + " certonly --non-interactive --agree-tos --register-unsafely-without-email --no-verify-ssl --server " +
		directory + dirs

	receiver, err := net.Listen("tcp", "192.0.2.254:0") // the address of this test among its hosts
	require.NoError(t, err)
	defer receiver.Close()
	var backupHeartbeats atomic.Int32
	count := func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ping/BACKUP-ID" {
			backupHeartbeats.Add(1)
		}
	}
	go func() { _ = http.Serve(receiver, http.HandlerFunc(count)) }() // until Close
	dsRecord := regexp.MustCompile(`example\.com\.\s+IN DS (\d+).*`)
	alertTargets := regexp.MustCompile(`https://\w+\.example\.net`)

	const commands, outputs = "first day:", "output of first day:"
	blocks := ManualBlocks(t, commands)
	shown := ManualBlocks(t, outputs)
	shownMarks := MarkedBlocks(t, outputs)
	require.NotEmpty(t, blocks)
	require.Len(t, blocks, len(shown))
	var all, out string
	for i, mark := range MarkedBlocks(t, commands) {
		script := strings.Replace(blocks[i], "certbot certonly", certonly, 1)
		script = alertTargets.ReplaceAllString(script, "http://"+receiver.Addr().String())
		if ds := dsRecord.FindStringSubmatch(all); ds != nil && strings.Contains(script, "ds-seen") {
			h.run("echo '" + ds[0] + "' | ssh ns4 eider record add -f -") // the registrar
			script = strings.Replace(script, "26996", ds[1], 1)
		}
		if strings.Contains(script, "zone delegation") {
			h.run("ssh ns1 eider config set resolvers=192.0.2.53") // these hosts have no resolver
		}
		switch {
		case strings.Contains(mark.Comment, "ns1"):
			script = "ssh ns1 sh -e <<'BLOCK'\n" + script + "BLOCK"
		case strings.Contains(mark.Comment, "others"):
			script = regexp.MustCompile(`(?m)^(\w+)\$`).ReplaceAllString(script, "ssh $1")
			for _, token := range tokenPattern.FindAllString(all, -1) {
				script = strings.Replace(script, "TOKEN", token, 1)
			}
		}
		varies := strings.Fields(OutputComment.FindStringSubmatch(shownMarks[i].Comment)[2])
		if !strings.Contains(mark.Comment, "until it matches") {
			out = h.run("set +x", script)
		} else {
			_ = eidertest.Until("the output", func() bool { // checked below
				out = h.run("set +ex", script, "true")
				return ContainsShown(out, shown[i], varies)
			})
		}
		require.True(t, ContainsShown(out, shown[i], varies), "docs/first-day.md shows\n%s\nbut\n%s\nprints\n%s", shown[i], blocks[i], out)
		all += out
	}
	CheckShownOutput(t, "first day", all)

	h.run("test -e /run/nginx.reloaded")

	h.destroy("ns1")
	const hook = "CERTBOT_DOMAIN=www.example.com CERTBOT_VALIDATION=x ./eider-hook.sh delete"
	h.waitOutput(hook+" && echo accepted by a node", "accepted by a node")

	const old, recent, manual = "eider-2020-01-01.backup", "eider-2020-01-21.backup", "eider-before-upgrade.backup"
	h.run("rm eider-*.backup", "touch -d '40 days ago' "+old+" "+manual, "touch -d '20 days ago' "+recent)

	// After an error, the script deletes nothing, and calls no heartbeat.
	h.run("mv secret.key moved.key", "if sh fetch-backup.sh; then exit 1; fi", "test -e "+old, "mv moved.key secret.key")

	h.wantOutput("sh fetch-backup.sh", "OK cluster=eider")
	h.run("test ! -e "+old, "test -e "+recent, "test -e "+manual)
	assert.EqualValues(t, 2, backupHeartbeats.Load())
}
