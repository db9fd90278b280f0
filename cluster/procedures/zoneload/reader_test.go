package zoneload

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestOnePassFindsWhatTheCheckOfTheFileFinds(t *testing.T) {
	const head = "$TTL 60\n@ SOA ns.test. h.test. 1 3600 900 1209600 60\n@ NS ns.test.\n"
	for rule, lines := range map[string]string{
		"a duplicate":            "a A 192.0.2.1\nb A 192.0.2.1\nA A 192.0.2.1\n",
		"different TTLs":         "a 1 A 192.0.2.1\na 2 A 192.0.2.2\n",
		"a CNAME and other data": "a CNAME b\nb TXT x\na TXT x\n",
		"a missing target":       "@ MX 1 mail\n",
		"a name of another zone": "other.test. A 192.0.2.1\n",
	} {
		t.Run(rule, func(t *testing.T) {
			r := Reader{Check: true, Lenient: true, Warn: func(zonefile.Warning) {}}
			src := TextSource("z.zone", record.MustName("z.test"), strings.NewReader(head+lines))
			want, err := zonefile.Check(src.Path, r.options(src))
			require.NoError(t, err)
			require.NotEmpty(t, want.Findings)

			f, err := r.parseForFindings(src, nil)

			require.NoError(t, err)
			assert.Equal(t, &want, f.report)
		})
	}
}
