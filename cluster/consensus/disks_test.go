package consensus

import (
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

func TestDifferingDisks(t *testing.T) {
	at := func(index, sum uint64) Disk { return Disk{Checkpoint: index, StateSum: sum} }
	later := Disk{Checkpoint: 5, StateSum: 2, Epoch: 1}
	damaged := Disk{Checkpoint: 5, StateSum: 2, Error: "damaged"}
	foreign := Disk{Checkpoint: 5, StateSum: 2, ClusterID: "other"}

	tests := []struct {
		rule  string
		disks []Disk
		want  [][2]int
	}{
		{rule: "same content at the same index", disks: []Disk{at(5, 1), at(5, 1)}, want: nil},
		{rule: "different content at the same index", disks: []Disk{at(5, 1), at(4, 9), at(5, 2)}, want: [][2]int{{0, 2}}},
		{rule: "different indexes", disks: []Disk{at(5, 1), at(6, 2)}, want: nil},
		{rule: "unknown content", disks: []Disk{at(5, 0), at(5, 2), at(0, 3), at(0, 4)}, want: nil},
		{rule: "different epoch or cluster, or damaged disk", disks: []Disk{at(5, 1), later, damaged, foreign}, want: nil},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, DifferingDisks(tt.disks))
		})
	}
}

func TestInspectDiskFindsLogInSeparateDirectory(t *testing.T) {
	dir := t.TempDir()
	logDir := t.TempDir()
	identity, err := datadir.OpenIdentity(dir, logDir, "0", config.Default())
	require.NoError(t, err)

	logs := openLog(t, logDir, config.LogBolt)
	logID := datadir.NewToken()
	require.NoError(t, logs.SetID(logID))
	require.NoError(t, logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}))
	require.NoError(t, logs.Close())

	require.NoError(t, identity.Change(func(i *datadir.Identity) {
		i.LogID = logID
		i.RaftDir = logDir
	}))

	disk, err := InspectDisk(dir, logDir, datadir.Checkpoint{})

	require.NoError(t, err)
	assert.EqualValues(t, 1, disk.LastIndex)
}

func TestBestDisk(t *testing.T) {
	first := Disk{Founding: "a", LastTerm: 3, LastIndex: 10, Applied: 8}
	tests := []struct {
		rule   string
		second Disk
		want   int
	}{
		{rule: "the epoch comes first", second: Disk{Epoch: 1, LastTerm: 1, LastIndex: 2}, want: 1},
		{rule: "a later term outweighs uncommitted entries", second: Disk{LastTerm: 2, LastIndex: 20, Applied: 8}, want: 0},
		{rule: "applied entries outweigh a later term", second: Disk{LastTerm: 2, LastIndex: 20, Applied: 20}, want: 1},
		{rule: "a log need not be applied", second: Disk{LastTerm: 3, LastIndex: 9, Applied: 9}, want: 0},
		{rule: "a voter wins a tie", second: Disk{LastTerm: 3, LastIndex: 10, Voter: true}, want: 1},
		{
			rule:   "the founding outweighs a provisional cluster ID",
			second: Disk{Founding: "a", ClusterID: "new", LastTerm: 3, LastIndex: 11},
			want:   1,
		},
		{rule: "foundings are not compared", second: Disk{Founding: "b", LastTerm: 9, LastIndex: 99}, want: -1},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, _ := BestDisk([]Disk{first, tt.second})
			assert.Equal(t, tt.want, got)
		})
	}
}
