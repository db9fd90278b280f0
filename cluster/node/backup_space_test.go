package node

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBackupsLeaveAReserve(t *testing.T) {
	t.Setenv(ignoreLowDiskEnv, "")
	for _, tt := range []struct {
		name               string
		free, total, store uint64 // in MiB
		backups            uint64
		want               uint64 // in MiB
	}{
		{name: "a mostly empty disk lacks nothing", free: 900, total: 1000, store: 10, backups: 1},
		{name: "a large store needs two copies", free: 500, total: 1000, store: 300, want: 100},
		{name: "a new backup needs a third copy", free: 700, total: 1000, store: 300, backups: 1, want: 200},
		{name: "a copy leaves a tenth of the disk", free: 100, total: 1000, store: 10, want: 10},
		{name: "a copy leaves at most 1 GiB", free: 1024, total: 100_000, store: 10, want: 10},
		{name: "a copy leaves at least 16 MiB", free: 16, total: 50, store: 1, want: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			disk := diskSpace{free: tt.free << 20, total: tt.total << 20}

			assert.Equal(t, tt.want<<20, disk.lackedReserve(tt.store<<20, tt.backups))
		})
	}
}
