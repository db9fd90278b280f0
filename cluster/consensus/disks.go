package consensus

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// Disk describes the cluster state in one data directory.
type Disk = clusterinfo.Disk

var errNoData = errors.New("it has no data")

// compareDisks compares two disks by their epoch and log. A log with a later last term contains
// everything that was committed in earlier terms, unless a disk was reverted, or its term is unknown.
// So a disk that has applied entries beyond the end of the other is more recent in any case.
func compareDisks(d, o *Disk) int {
	switch {
	case d.Epoch != o.Epoch:
		return cmp.Compare(d.Epoch, o.Epoch)
	case d.Applied > o.LastIndex, o.Applied > d.LastIndex:
		return cmp.Compare(d.Applied, o.Applied)
	}
	return cmp.Or(cmp.Compare(d.LastTerm, o.LastTerm), cmp.Compare(d.LastIndex, o.LastIndex))
}

// checkComparable returns an error if neither of two disks continues the history of the other.
func checkComparable(d, o *Disk) error {
	areFoundingsKnown := d.Founding != "" && o.Founding != ""
	switch {
	case d.Epoch == o.Epoch && d.Recovery != o.Recovery:
		return fmt.Errorf("%s and %s were recovered independently, both to epoch %d, and have different histories",
			d.Location, o.Location, d.Epoch)
	case areFoundingsKnown && d.Founding == o.Founding: // a node that has lost its identity has a provisional cluster ID
		return nil
	case d.ClusterID != o.ClusterID:
		return fmt.Errorf("%s belongs to cluster %.8s, and %s to cluster %.8s", d.Location, d.ClusterID, o.Location, o.ClusterID)
	case areFoundingsKnown:
		return fmt.Errorf("%s and %s belong to clusters that were created separately", d.Location, o.Location)
	}
	return nil
}

// foundingText returns Disk.Founding. After a recovery, the founding proves nothing: a node that has
// rejoined may still have the previous one.
func foundingText(founding datadir.Token, epoch uint64) string {
	if epoch > 0 || founding == (datadir.Token{}) {
		return ""
	}
	return founding.String()
}

// BestDisk returns the index of the disk with the most recent state, or -1 if none is usable. It
// returns an error if the disks cannot be compared.
func BestDisk(disks []Disk) (int, error) {
	best := -1
	for i := range disks {
		d := &disks[i]
		if d.Error != "" {
			continue
		}
		if best < 0 {
			best = i
			continue
		}
		if err := checkComparable(d, &disks[best]); err != nil {
			return -1, fmt.Errorf("%w; select one by naming only that one, "+
				"and move the other data directory away (keep its subdirectory backups)", err)
		}

		// Among equal disks, that of a voter is best: its node can be recovered without a restart.
		order := compareDisks(d, &disks[best])
		winsTie := d.Voter && !disks[best].Voter
		if order > 0 || (order == 0 && winsTie) {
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

// InspectDisk reads the data directory of a stopped node and its log in raftDir, without changing them.
func InspectDisk(dir, raftDir string, checkpoint datadir.Checkpoint) (Disk, error) {
	id, hasLog, err := datadir.InspectForRecovery(dir, raftDir, checkpoint)
	if err != nil {
		return Disk{ID: id.ID, Location: dir}, err
	}

	d := Disk{
		ID:         id.ID,
		Location:   dir,
		Cluster:    id.Name,
		ClusterID:  id.Cluster.String(),
		Founding:   foundingText(id.Founding, id.Epoch),
		Epoch:      id.Epoch,
		Recovery:   id.RecoveryText(),
		Checkpoint: checkpoint.Applied,
		LastTerm:   checkpoint.Term,
		LastIndex:  checkpoint.Index,
		Applied:    checkpoint.Applied,
		StateSum:   checkpoint.Sum,
		LacksLog:   !hasLog,

		IsIncomplete: checkpoint.Applied < id.CatchUpTo,
	}
	if !hasLog && checkpoint.Index == 0 {
		return d, errors.New("it has neither a log nor a checkpoint")
	}
	if !hasLog {
		return d, setDiskVoters(&d, checkpoint.Configuration)
	}

	logs, err := raftlog.OpenReadOnly(raftDir)
	if err != nil {
		return d, err
	}
	defer logs.Close()

	last, term, config, err := logEnd(logs, checkpoint)
	if err != nil {
		return d, err
	}
	if last == 0 {
		return d, errNoData
	}

	d.LastIndex = last
	d.LastTerm = term
	d.Applied = max(d.Applied, min(raftlog.AppliedBefore(dir), last))
	d.IsIncomplete = d.Applied < id.CatchUpTo
	return d, setDiskVoters(&d, config)
}

func setDiskVoters(d *Disk, encoded []byte) error {
	c, err := raftlog.Decode(encoded)
	if err != nil {
		return err
	}
	d.Voters = countVoters(c.Servers)
	d.Voter = hasVoter(c.Servers, d.ID)
	return nil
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
