package server

import (
	"net/netip"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// The thread that starts other nameservers remains, since they would exit with it.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/eider-dns/eider/cmd/eidertest.runStartQueue"))
}

func cidrs(list ...string) (out []netip.Prefix) {
	for _, p := range list {
		out = append(out, netip.MustParsePrefix(p))
	}
	return out
}
