package migratecmd

import (
	"flag"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
)

func TestOnlyHigherSerialWarnsOfBlockedTransfers(t *testing.T) {
	t.Parallel()
	for _, meaning := range compare.Meanings {
		var stderr strings.Builder
		c := cli.NewContext(&cli.App{ErrWriter: &stderr}, new(flag.FlagSet), nil)
		warnSerialAhead(c, compare.Summary{Groups: []compare.Group{{Meaning: meaning, Count: 1}}})
		warned := strings.Contains(stderr.String(), "eider zone refresh ZONE --force") && strings.Contains(stderr.String(), "is normal")
		if want := meaning.Cause == compare.SerialAhead; warned != want {
			t.Errorf("%s: printed %q; want a warning: %v", meaning.Cause, stderr.String(), want)
		}
	}
}
