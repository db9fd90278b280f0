package consensus

import (
	"reflect"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
)

func TestDifferingDisks(t *testing.T) {
	at := func(index, sum uint64) Disk { return Disk{Checkpoint: index, StateSum: sum} }
	later, damaged, foreign := at(5, 2), at(5, 2), at(5, 2)
	later.Epoch, damaged.Error, foreign.ClusterID = 1, "damaged", "other"
	for _, tt := range []struct {
		rule  string
		disks []Disk
		want  [][2]int
	}{
		{"same content at the same index", []Disk{at(5, 1), at(5, 1)}, nil},
		{"different content at the same index", []Disk{at(5, 1), at(4, 9), at(5, 2)}, [][2]int{{0, 2}}},
		{"different indexes", []Disk{at(5, 1), at(6, 2)}, nil},
		{"unknown content", []Disk{at(5, 0), at(5, 2), at(0, 3), at(0, 4)}, nil},
		{"different epoch or cluster, or damaged disk", []Disk{at(5, 1), later, damaged, foreign}, nil},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			if got := DifferingDisks(tt.disks); !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestInspectDiskFindsLogInSeparateDirectory(t *testing.T) {
	dir, logDir := t.TempDir(), t.TempDir()
	s, err := datadir.OpenIdentity(dir, logDir, "0", config.Default())
	must(t, err)
	logs, logID := openLog(t, logDir, config.LogBolt), datadir.NewToken()
	must(t, logs.SetID(logID))
	must(t, logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}))
	must(t, logs.Close())
	must(t, s.Change(func(i *datadir.Identity) { i.LogID, i.RaftDir = logID, logDir }))
	if d, err := InspectDisk(dir, datadir.Checkpoint{}); err != nil || d.LastIndex != 1 {
		t.Errorf("got %+v, %v", d, err)
	}
}
