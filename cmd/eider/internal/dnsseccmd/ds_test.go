package dnsseccmd

import (
	"errors"
	"flag"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/nameserver/signer"
)

func TestPendingDSNamesZoneThatWaitsForNodes(t *testing.T) {
	flags := flag.NewFlagSet("ds", flag.ContinueOnError)
	flags.Bool("pending", true, "")
	c := cli.NewContext(cli.NewApp(), flags, nil)

	for reason, want := range map[string]bool{"nodes": true, "caches": false, "": false} {
		zone := signer.Status{State: signer.StateSigned, Secure: true, Waits: reason, Keys: []signer.Key{{KSK: true, Asked: true}}}
		err := printSafeDS(c, &zone)
		if _, isSkipped := errors.AsType[command.Skipped](err); isSkipped != want {
			t.Errorf("waiting for %q: got %v, want skipped = %t", reason, err, want)
		}
	}
}
