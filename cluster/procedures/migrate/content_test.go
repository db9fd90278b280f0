package migrate

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/store/record"
)

func TestToolsOfTheOldServerOnlyReadOtherSyntax(t *testing.T) {
	const start = "a.test. 60 SOA ns.example. h.example. 1 2 3 4 5\na.test. 60 NS ns.example.\n"
	for name, tt := range map[string]struct{ text, want string }{
		"other syntax":    {text: start + "www.a.test. 60 LATERTYPE 1\n"},
		"cut transfer":    {text: "; <<>> DiG 9.20 <<>> axfr a.test\n" + start, want: "incomplete"},
		"failed transfer": {text: start + "; Transfer failed.\n", want: "incomplete"},
		"routing policy":  {text: start + "www.a.test. 60 A 192.0.2.1 ; AWS routing=\"FAILOVER\"\n", want: "routing policy"},
		"NUL bytes":       {text: start + "\x00\x00\n", want: "NUL byte"},
	} {
		t.Run(name, func(t *testing.T) {
			zone := &plan.Zone{
				Apex: record.MustName("a.test."),
				File: filepath.Join(plantest.Write(t, map[string]string{"z": tt.text}), "z"),
				Text: func(context.Context) ([]byte, error) { return []byte(start), nil },
			}

			_, viewErr := loadZoneData(t.Context(), zone, false)
			for _, err := range []error{readContent(t.Context(), zone, false).err, viewErr} {
				if tt.want == "" {
					require.NoError(t, err)
				} else {
					assert.ErrorContains(t, err, tt.want)
				}
			}
		})
	}
}
