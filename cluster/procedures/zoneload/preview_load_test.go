package zoneload

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// The preview refuses the files that the state machine refuses, whether they need one change or many.
func TestPreviewLoadAppliesTheRules(t *testing.T) {
	for lines, refused := range map[string]bool{
		"p POOL 192.0.2.1\nq@v A 192.0.2.1\nq@w CNAME x.test.\n": false,
		"p POOL 192.0.2.1\np POOL 192.0.2.2\n":                   true,
		"p POOL 192.0.2.1\np ALIAS a.test.\n":                    true,
		"@ NS p\np POOL 192.0.2.1\n":                             true,
		"@@v CNAME x.test.\n":                                    true,
		"q@v CNAME x.test.\nq@v A 192.0.2.1\n":                   true,
		"q DNAME x.test.\nb.q@v A 192.0.2.1\n":                   true,
	} {
		for _, zone := range []string{zoneFileText("big.test."), largeZoneFile(3000)} {
			err := PreviewLoad(t.Context(), Source{Path: writeFile(t, t.TempDir(), "zone", zone+lines)}, false)

			if refused {
				assert.ErrorIs(t, err, ErrRefused, "%q after %d bytes", lines, len(zone))
			} else {
				assert.NoError(t, err, "%q after %d bytes", lines, len(zone))
			}
		}
	}
}

func TestExamineFileRefusesAnErrorThatTheReportOmits(t *testing.T) {
	path := writeFile(t, t.TempDir(), "zone", zoneFileText("bad.test.")+errorAfterManyWarnings)

	examined, err := ExamineFile(t.Context(), Source{Path: path}, false, &record.Guard{})

	require.NoError(t, err)
	require.Zero(t, examined.Report.Errors())
	assert.ErrorContains(t, examined.Refusal, "the POOL of q.bad.test.")
}
