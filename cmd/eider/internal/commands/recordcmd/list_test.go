package recordcmd

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
)

func TestRecordsArePrintedWithoutAllocating(t *testing.T) {
	rec := history.Record{Name: "www.example.org.", TTL: 3600, Type: "A", RData: "192.0.2.1"}
	var printer recordPrinter
	var out bytes.Buffer
	var err error

	allocations := testing.AllocsPerRun(10, func() {
		out.Reset()
		err = printer.print(&out, rec)
	})

	require.NoError(t, err)
	assert.Equal(t, "www.example.org.\t3600\tIN\tA\t192.0.2.1\n", out.String())
	assert.Zero(t, allocations)
}
