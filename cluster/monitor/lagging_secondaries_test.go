package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
)

func TestSecondaryWithSeveralKeysIsOneCause(t *testing.T) {
	t.Parallel()
	var l problemList
	l.addLaggingSecondaries([]notify.LaggingSecondary{{Secondary: "192.0.2.1%a"}, {Secondary: "192.0.2.1%b"}, {Secondary: "192.0.2.2%a"}})

	l.groupByCause()

	require.Len(t, l, 3)
	assert.Equal(t, l[1].Group, l[0].Group)
	assert.NotEqual(t, l[2].Group, l[0].Group)
	assert.Equal(t, "secondary 192.0.2.1", l[0].Subject)
}
