package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/internal/raftconfig"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/boltfile"
)

// Disk describes the cluster state in one data directory.
type Disk = clusterinfo.Disk

// compareDisks compares two disks by their epoch and log. A log with a later last term contains
// everything that was committed in earlier terms.
func compareDisks(d, o *Disk) int {
	return cmp.Or(cmp.Compare(d.Epoch, o.Epoch), cmp.Compare(d.LastTerm, o.LastTerm), cmp.Compare(d.LastIndex, o.LastIndex))
}

// BestDisk returns the index of the disk with the most recent state, or -1 if none is usable. It
// returns an error if the disks cannot be compared.
func BestDisk(disks []Disk) (int, error) {
	best := -1
	for i := range disks {
		d := &disks[i]
		switch {
		case d.Error != "":
			continue
		case best >= 0 && d.Epoch == disks[best].Epoch && d.Recovery != disks[best].Recovery:
			return -1,
				fmt.Errorf("%s and %s were recovered independently, both to epoch %d, and have different histories; "+
					"select one by naming only that one, and move the other data directory away",
					d.Where, disks[best].Where, d.Epoch)
		case best >= 0 && d.ClusterID != disks[best].ClusterID:
			return -1, fmt.Errorf("%s belongs to cluster %.8s, and %s to cluster %.8s; only disks of the same cluster can be compared",
				d.Where, d.ClusterID, disks[best].Where, disks[best].ClusterID)
		}

		if best < 0 || compareDisks(d, &disks[best]) > 0 {
			best = i
		}
	}
	return best, nil
}

// DifferingDisks returns pairs of disks whose checkpoints end at the same index and epoch but have
// different content. Each disk is paired with the first one at that index. One disk of each pair is
// wrong, but this does not show which.
func DifferingDisks(disks []Disk) (pairs [][2]int) {
	type checkpointPosition struct {
		epoch, index uint64
		recovery     string
	}

	first := map[checkpointPosition]int{}
	for i := range disks {
		d := &disks[i]
		if d.Error != "" || d.StateSum == 0 || d.Checkpoint == 0 {
			continue
		}

		position := checkpointPosition{d.Epoch, d.Checkpoint, d.Recovery}
		j, seen := first[position]
		switch {
		case !seen:
			first[position] = i
		case disks[j].StateSum != d.StateSum && disks[j].ClusterID == d.ClusterID:
			pairs = append(pairs, [2]int{j, i})
		}
	}
	return pairs
}

// checkpointSummer is a state machine that provides a checksum of its newest checkpoint.
type checkpointSummer interface {
	CheckpointSum() (index, sum uint64)
}

// Disks returns the state of the disks of this node and of all reachable nodes.
func (n *Node) Disks(ctx context.Context) []Disk {
	var out []Disk
	for _, s := range n.ClusterStatus(ctx) {
		d := Disk{ID: s.ID, Where: s.Address, Error: s.Error}
		if s.Reachable {
			st := s.Status
			d = Disk{
				ID:         s.ID,
				Where:      s.Address,
				Cluster:    st.Cluster,
				ClusterID:  st.ClusterID,
				Epoch:      st.Epoch,
				Recovery:   st.Recovery,
				LastTerm:   st.LastTerm,
				LastIndex:  st.LastIndex,
				Applied:    st.Applied,
				Checkpoint: min(st.Durable, st.Applied),
				StateSum:   st.StateSum,
				Voter:      st.Voter,
				Leader:     st.Leader,
				Voters:     countVoters(n.addresses.servers()),

				IsIncomplete: st.IsCatchingUp,
			}
		}
		out = append(out, d)
	}
	return out
}

// InspectDisk reads the data directory of a stopped node without changing it.
func InspectDisk(dir string, checkpoint datadir.Checkpoint) (Disk, error) {
	d := Disk{
		Where:      dir,
		Checkpoint: checkpoint.Applied,
		LastTerm:   checkpoint.Term,
		LastIndex:  checkpoint.Index,
		Applied:    max(raftlog.AppliedBefore(dir), checkpoint.Applied),
		StateSum:   checkpoint.Sum,
	}

	id, err := readIdentityOf(dir)
	if err != nil {
		return d, err
	}

	d.ID = id.ID
	d.Cluster = id.Name
	d.ClusterID = id.Cluster.String()
	d.Epoch = id.Epoch
	d.Recovery = id.RecoveryText()
	d.IsIncomplete = d.Applied < id.CatchUpTo

	switch lost, err := inspectLog(dir, id, checkpoint.Index); {
	case err != nil:
		return d, err
	case lost && checkpoint.Index == 0:
		return d, errors.New("it has neither a log nor a checkpoint")
	case lost:
		return d, setDiskVoters(&d, checkpoint.Configuration)
	}

	logs, err := raftlog.OpenReadOnly(id.LogDir(dir))
	if err != nil {
		return d, err
	}
	defer logs.Close()

	last, term, config, err := logEnd(logs, checkpoint)
	if err != nil {
		return d, err
	}

	d.LastIndex = last
	d.LastTerm = term
	return d, setDiskVoters(&d, config)
}

func setDiskVoters(d *Disk, encoded []byte) error {
	c, err := raftconfig.Decode(encoded)
	if err != nil {
		return err
	}
	d.Voters = countVoters(c.Servers)
	d.Voter = hasVoter(c.Servers, d.ID)
	return nil
}

func readIdentityOf(dir string) (id datadir.Identity, err error) {
	id, err = datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile))
	switch {
	case err != nil:
		return id, fmt.Errorf("%s is not the data directory of a node: %s: %w", dir, datadir.IdentityFile, err)
	case id.Removed:
		return id, fmt.Errorf("%w: the disk in %s", ErrRemoved, dir)
	}
	return id, nil
}

// inspectLog checks the log of a disk before bbolt opens it, because some damage makes bbolt panic.
// It reports whether the log is missing or was never written.
func inspectLog(dir string, id datadir.Identity, durable uint64) (lost bool, err error) {
	path := filepath.Join(id.LogDir(dir), raftlog.File)
	facts, err := raftlog.ReadFacts(id.LogDir(dir))
	isUnused := facts.ID != id.LogID && facts.Last == 0 && facts.Term == 0

	switch {
	case errors.Is(err, boltfile.ErrLocked):
		return false,
			fmt.Errorf("%s is in use; stop the node, or query it while it is running (-c and -n, or --socket, and no directory)", path)
	case err != nil:
		return false, fmt.Errorf("the log %s: %w; if you move it away, the disk still has its checkpoint", path, err)
	case !facts.There || isUnused:
		return true, nil
	case facts.ID != id.LogID:
		return false, fmt.Errorf("the log %s does not match %s of this disk; mount the right volume; "+
			"if you move the log away instead, the disk still has its checkpoint", path, datadir.IdentityFile)
	}

	if err := facts.Short(dir, durable); err != nil {
		return false, fmt.Errorf("the log %s: %w; if you move it away, the disk still has its checkpoint", path, err)
	}
	return false, nil
}

// logEnd returns the position of the last entry in the log or checkpoint, and the newest configuration of
// Raft, encoded. It fails if an entry after the checkpoint is missing or damaged.
func logEnd(logs raft.LogStore, checkpoint datadir.Checkpoint) (index, term uint64, config []byte, err error) {
	index = checkpoint.Index
	term = checkpoint.Term
	config = checkpoint.Configuration

	first, last, err := raftlog.Span(logs)
	if err != nil || last <= checkpoint.Index {
		return index, term, config, err
	}
	if first > checkpoint.Index+1 {
		return index, term, config, fmt.Errorf("%s; if you move the log away, the disk still has its checkpoint",
			datadir.MissingEntries(checkpoint.Index, first))
	}

	for i := checkpoint.Index + 1; i <= last; i++ {
		var e raft.Log
		if err := logs.GetLog(i, &e); err != nil {
			return index, term, config, fmt.Errorf("entry %d is missing in the log: %w", i, err)
		}
		if err := raftlog.VerifyEntry(&e); err != nil {
			return index, term, config, err
		}

		index = e.Index
		term = e.Term
		if e.Type == raft.LogConfiguration {
			config = e.Data
		}
	}
	return index, term, config, nil
}
