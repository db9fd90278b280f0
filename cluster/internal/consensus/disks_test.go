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
	later := at(5, 2)
	damaged := at(5, 2)
	foreign := at(5, 2)
	later.Epoch = 1
	damaged.Error = "damaged"
	foreign.ClusterID = "other"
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
	dir := t.TempDir()
	logDir := t.TempDir()
	s, err := datadir.OpenIdentity(dir, logDir, "0", config.Default())
	must(t, err)
	logs := openLog(t, logDir, config.LogBolt)
	logID := datadir.NewToken()
	must(t, logs.SetID(logID))
	must(t, logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}))
	must(t, logs.Close())
	must(t, s.Change(func(i *datadir.Identity) { i.LogID, i.RaftDir = logID, logDir }))
	if d, err := InspectDisk(dir, logDir, datadir.Checkpoint{}); err != nil || d.LastIndex != 1 {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestBestDisk(t *testing.T) {
	first := Disk{Founding: "a", LastTerm: 3, LastIndex: 10, Applied: 8}
	for _, tt := range []struct {
		rule   string
		second Disk
		want   int
	}{
		{"the epoch comes first", Disk{Epoch: 1, LastTerm: 1, LastIndex: 2}, 1},
		{"a later term outweighs uncommitted entries", Disk{LastTerm: 2, LastIndex: 20, Applied: 8}, 0},
		{"applied entries outweigh a later term", Disk{LastTerm: 2, LastIndex: 20, Applied: 20}, 1},
		{"a log need not be applied", Disk{LastTerm: 3, LastIndex: 9, Applied: 9}, 0},
		{"a voter wins a tie", Disk{LastTerm: 3, LastIndex: 10, Voter: true}, 1},
		{"the founding outweighs a provisional cluster ID", Disk{Founding: "a", ClusterID: "new", LastTerm: 3, LastIndex: 11}, 1},
		{"foundings are not compared", Disk{Founding: "b", LastTerm: 9, LastIndex: 99}, -1},
	} {
		if got, err := BestDisk([]Disk{first, tt.second}); got != tt.want {
			t.Errorf("%s: got %d, %v", tt.rule, got, err)
		}
	}
}
