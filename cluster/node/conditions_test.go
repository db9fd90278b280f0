package node

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDiskIsLowOnlyBelowBothLimits(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, tt := range []struct {
		name        string
		free, total uint64
		want        bool
	}{
		{name: "below both", free: gib - 1, total: 20 * gib, want: true},
		{name: "a large disk with 1 GiB free", free: gib, total: 500 * gib},
		{name: "a small disk with a tenth free", free: 100 * mib, total: 1000 * mib},
	} {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, isDiskLow(tt.free, tt.total))
		})
	}
}
