package recordcmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/zonefile"
)

func TestLongTextOutsideASCIIFitsALine(t *testing.T) {
	records, err := zonefile.ParseArgs([]string{"a.test", "TXT", strings.Repeat(`üü\200`, 5000)}, "", zonefile.ToAdd)
	require.NoError(t, err)

	line := newRecordChange(records, "ADD", "ADD").lines[0]

	assert.LessOrEqual(t, len(line), console.MaxLine)
	rr, err := zonefile.ParseRR(strings.TrimPrefix(line, "ADD: "), zonefile.LineOptions{})
	require.NoError(t, err)
	assert.Equal(t, records.Data[0], rr.Data)
}
