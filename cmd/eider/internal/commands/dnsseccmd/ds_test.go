package dnsseccmd

import (
	"errors"
	"flag"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/nameserver/signing/signer"
)

func TestPendingDSNamesZoneThatWaitsForNodes(t *testing.T) {
	flags := flag.NewFlagSet("ds", flag.ContinueOnError)
	flags.Bool("pending", true, "")
	c := cli.NewContext(cli.NewApp(), flags, nil)

	for reason, want := range map[string]bool{"nodes": true, "caches": false, "": false} {
		zone := signer.Status{State: signer.StateSigned, Secure: true, Waits: reason, Keys: []signer.Key{{KSK: true, IsDSRequested: true}}}
		err := printSafeDS(c, &zone)
		if _, isSkipped := errors.AsType[command.Skipped](err); isSkipped != want {
			t.Errorf("waiting for %q: got %v, want skipped = %t", reason, err, want)
		}
	}
}

func TestZoneIsNotCalledSecureWhileItsServersLackTheKeys(t *testing.T) {
	for withheld, want := range map[string]string{
		"":                       "example.org.  signed, secure",
		signer.WithheldElsewhere: "example.org.  signed, but delegated to servers without its keys",
	} {
		zone := signer.Status{Zone: "example.org.", State: signer.StateSigned, Secure: true, Withheld: withheld}
		if got := formatSigningState(&zone); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
