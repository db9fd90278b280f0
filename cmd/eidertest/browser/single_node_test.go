package browser_test

import (
	"net"
	"net/url"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A new node without a configuration signs a zone without any preparation.
func TestLongSingleNodeSigns(t *testing.T) {
	eidertest.Long(t)
	for _, addr := range []string{"127.0.0.1:4321", "127.0.0.1:10053"} {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", addr)
		if err != nil {
			t.Skip("the default ports are in use:", err)
		}
		l.Close()
	}
	b := startBrowser(t)
	dir := t.TempDir()
	node := exec.CommandContext(t.Context(), eider, "node", "-s", "-d", dir)
	node.Dir = dir
	require.NoError(t, eidertest.StartBound(node))
	t.Cleanup(func() { _ = node.Wait() }) // the end of the test kills it
	var link string
	testenv.Until(t, "a sign-in link", func() bool {
		out, _ := exec.CommandContext(t.Context(), eider, "web", "-d", dir).Output() // fails while the node starts
		link = regexp.MustCompile(`http://\S+#link=\S+`).FindString(string(out))
		return link != ""
	})
	address, err := url.Parse(link)
	require.NoError(t, err)

	p := openTab(t, b, &eidertest.Node{HTTP: address.Host}, link)
	p.click("New zone")
	p.typeInto("dialog [name=name]", "first.test\n")
	p.confirmWarning("is not ready yet")
	p.wait(`document.title.startsWith('first.test')`)
	p.click("DNSSEC")
	p.click("Enable DNSSEC")
	p.waitForText("Eider creates keys")
	p.clickSelector("dialog [name=parent]") // this node has the resolver of the host
	p.click("Enable DNSSEC")
	p.waitForText("DS record for the parent zone")
	p.wantNoErrors()
}
