package consensus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// A cluster that has permanently lost a majority is recovered from the disk with the most recent
// state. An entry at the end of its log makes that node the only voter, at the next epoch.
// Everything in its log becomes committed, including changes that the old majority may not have
// had. Nodes at the previous epoch are rejected from then on. With an empty disk, they are admitted
// as new nodes.
//
// The RecoverCluster function of the Raft library is not suitable: it stores the configuration at
// index 1, which a checkpoint with a newer configuration ignores, and it clears the log.

// RecoverDisk makes a stopped node, whose log is in raftDir, the only voter of its cluster, at the next epoch.
func RecoverDisk(dir, raftDir string, checkpoint datadir.Checkpoint, log *slog.Logger) error {
	id, hasLog, err := datadir.InspectForRecovery(dir, raftDir, checkpoint)
	if err != nil {
		return err
	}

	id.RaftDir = datadir.SeparateLogDir(dir, raftDir)
	s := datadir.NewIdentityStore(dir, id)
	defer preserveLogOwner(s.Path, raftDir)()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	logs, err := raftlog.Open(ctx, raftlog.Options{Dir: raftDir, StallAfter: time.Hour, Log: log})
	if err != nil {
		return err
	}

	if !hasLog && id.LogID != (datadir.Token{}) {
		if err := replaceLostLog(dir, logs, id.StartMark); err != nil {
			return errors.Join(err, logs.Close())
		}
	}

	if err = writeRecovery(logs, s, checkpoint); err == nil {
		// If dir is a copy, the new mark keeps its original from starting with this log in the previous epoch.
		err = errors.Join(renewStartMark(logs, s, func(*datadir.Identity) {}))
	}
	return errors.Join(err, logs.Close())
}

// replaceLostLog prepares an empty log for a recovery. The incarnation stays, since the lost votes belong
// to an epoch that ends. The log gets a new ID, since the lost one may return with a late mount.
func replaceLostLog(dir string, logs *raftlog.Store, mark datadir.Token) error {
	if err := os.Remove(filepath.Join(dir, raftlog.HintFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the commit hint: %w", err)
	}

	var err error
	if _, hasID := logs.ID(); !hasID { // otherwise an earlier attempt was interrupted
		err = logs.SetID(datadir.NewToken())
	}
	if err := errors.Join(err, logs.Mark(mark, mark)); err != nil {
		return fmt.Errorf("create a log: %w", err)
	}
	return nil
}

// preserveLogOwner records which files of a log exist. The returned function changes the owner of
// all files created since then, by whichever user runs the command, to the owner of the node's
// identity.
func preserveLogOwner(identity, dir string) func() {
	files := func() []string { return append(raftlog.Files(dir), filepath.Join(dir, raftlog.SegmentsDir)) }
	existed := map[string]bool{}
	for _, path := range files() {
		_, err := os.Lstat(path)
		existed[path] = err == nil
	}
	if !existed[filepath.Join(dir, raftlog.File)] { // the operator may have created it, to confirm the loss of the log
		delete(existed, filepath.Join(dir, raftlog.SegmentsDir))
	}

	return func() {
		for _, path := range files() {
			if !existed[path] {
				atomicfile.ChownLike(path, identity)
			}
		}
	}
}

// writeRecovery writes the configuration with a single voter and starts the next epoch. It changes
// the epoch first: if it were last, a crash in between would leave two clusters that accept each
// other's nodes.
func writeRecovery(logs *raftlog.Store, s *datadir.IdentityStore, checkpoint datadir.Checkpoint) error {
	last, term, c, err := prepareAppend(logs, checkpoint)
	if err != nil {
		return err
	}

	id := s.Get()
	self := findServer(c, id.ID)
	if self == nil {
		return fmt.Errorf("the configuration at index %d does not contain node %s, so its address is unknown; "+
			"this disk was never a member of the cluster",
			last, id.ID)
	}

	current, err := logs.GetUint64([]byte(raftlog.KeyCurrentTerm))
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return fmt.Errorf("read the term: %w", err)
	}
	if id.LogID == (datadir.Token{}) {
		return fmt.Errorf("this disk has no log; start node %s first and let it look for the others", id.ID)
	}

	point := datadir.RecoveryPoint{
		FromEpoch:    id.Epoch,
		FromRecovery: id.Recovery,
		Index:        last,
		Committed:    max(checkpoint.Index, raftlog.CommittedBefore(filepath.Dir(s.Path), id.LogID)),
	}
	logID, _ := logs.ID()
	if err := s.Change(func(i *datadir.Identity) { beginEpoch(i, c.Servers, point, logID) }); err != nil {
		return err
	}

	// The term is stored before its entries: a node's log never has a later term than the node.
	next := max(current, term) + 1
	if err := logs.SetUint64([]byte(raftlog.KeyCurrentTerm), next); err != nil {
		return fmt.Errorf("write the term: %w", err)
	}

	// The server is unbound, since the configuration may have an earlier disk of this node.
	configuration := raft.Configuration{Servers: []raft.Server{newServer(id.ID, addressOf(*self), true)}}
	serialJump, err := serialJumpEntry(s.Get())
	if err != nil {
		return err
	}
	return logs.StoreLogs([]*raft.Log{
		{Index: last + 1, Term: next, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration), AppendedAt: time.Now()},
		{Index: last + 2, Term: next, Type: raft.LogCommand, Data: serialJump, AppendedAt: time.Now()},
	})
}

// beginEpoch changes the identity of the disk that a cluster is recovered from. servers are the members
// until now, point describes the end of their history, and logID is that of the log to continue with.
func beginEpoch(i *datadir.Identity, servers []raft.Server, point datadir.RecoveryPoint, logID datadir.Token) {
	i.Epoch = max(i.Epoch, i.SupersededBy) + 1
	i.Recovery = datadir.NewToken()
	point.Epoch = i.Epoch
	point.Recovery = i.Recovery
	i.RecoveryPoint = &point

	// The other members may rejoin, or may have been recovered, too.
	i.PreRecoveryIDs = nil
	i.PreRecoveryPeers = nil
	for _, server := range servers {
		id := string(server.ID)
		i.PreRecoveryIDs = append(i.PreRecoveryIDs, id)
		if id != i.ID {
			i.PreRecoveryPeers = append(i.PreRecoveryPeers, datadir.FormerPeer{ID: id, Address: addressOf(server)})
		}
	}
	i.Nodes = map[string]datadir.Token{}
	i.ConfirmedAt = nil

	// The operator has chosen this disk, which ends every reason to wait or to yield.
	i.Admitted = true
	i.AdmittedAt = 0
	i.NeedsAdmission = false
	i.DiscardReason = ""
	i.YieldedTo = datadir.Token{}
	i.LostFrom = 0
	i.LargerCluster = nil
	i.CatchUpTo = min(i.CatchUpTo, point.Index+1) // no node has later entries

	if logID != i.LogID {
		i.LostLogID = i.LogID
		i.LogID = logID
	}
}

// serialJumpEntry returns an entry that increases the serials of all zones, so that none from the
// lost part of the history is used again: secondaries may have transferred it. It does not change
// the feature level, since the operator may want to return to the previous release.
func serialJumpEntry(id datadir.Identity) ([]byte, error) {
	mark := datadir.NewToken()
	c := record.Change{ID: record.RequestID(datadir.NewToken()), Ops: []record.Op{record.SetSettingOp(record.SettingSerialJump, mark[:])}}

	encoded, err := c.AppendBinary(nil)
	if err != nil {
		return nil, err
	}

	e := record.Entry{Cluster: id.Cluster, Time: time.Now().UnixNano(), Level: record.Level(encoded), Changes: [][]byte{encoded}}
	return e.AppendBinary(nil)
}

// recoveryRequest asks the supervisor to recover the cluster.
type recoveryRequest struct{ done chan error }

// Recover makes this node the only voter of its cluster, at the next epoch, while it keeps
// answering queries. It fails if there is a leader or a majority, unless this node refuses changes
// because of a second cluster. Unless force is set, it also fails if another reachable node has more
// recent state.
func (n *Node) Recover(ctx context.Context, force bool) (epoch uint64, err error) {
	if refusal := n.state.replaced.Load(); refusal != nil && !force { // possible before Raft runs
		return 0, fmt.Errorf("a recovery would create a second cluster, since a leader has refused this node: %s", *refusal)
	}

	r := n.state.running.Load()
	if r != nil {
		if err := n.checkRecoveryNeeded(ctx, r, force); err != nil {
			return 0, err
		}
	}
	if !force {
		if err := n.checkMostRecent(ctx); err != nil {
			return 0, err
		}
	}
	if r == nil {
		return 0, fmt.Errorf("%w; stop it and name its data directory: %s",
			n.state.notRunningError(), datadir.RecoveryCommand(n.dir, n.raftDir))
	}

	request := recoveryRequest{done: make(chan error, 1)}
	select {
	case n.recoveryRequests <- request:
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-n.stopped:
		return 0, ErrStopped
	}

	select {
	case err = <-request.done:
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
	return n.identity.Get().Epoch, err
}

// checkRecoveryNeeded returns an error if the cluster has a leader, or can elect one.
func (n *Node) checkRecoveryNeeded(ctx context.Context, r *raftInstance, force bool) error {
	// An only voter that refuses changes leads, and a recovery is how an operator chooses it.
	if n.secondCluster.changes.checkRefusal() != nil {
		if n.secondCluster.seesLeader.Load() && !force {
			return errors.New("the larger cluster that counts this node has a leader; stop its nodes first, or add --force")
		}
		return nil
	}

	if err := n.state.waitLeaderless(ctx); err != nil {
		return err
	}

	reachable := 0
	for _, s := range n.ClusterStatus(ctx) {
		if s.Reachable && s.Status.Voter {
			reachable++
		}
	}
	if voters := countVoters(r.servers()); reachable > voters/2 {
		return fmt.Errorf("%d of %d voters are reachable, which is a majority; wait for their election", reachable, voters)
	}
	return nil
}

// checkMostRecent returns an error if the cluster should be recovered on another node.
func (n *Node) checkMostRecent(ctx context.Context) error {
	disks := n.Disks(ctx)
	own := &disks[slices.IndexFunc(disks, func(d Disk) bool { return d.ID == n.id })]
	at, err := BestDisk(disks)
	switch {
	case err != nil:
		return err
	case own.Error != "" && at < 0:
		return fmt.Errorf("cannot recover from node %s: %s; run `eider cluster recover` on the other hosts", n.id, own.Error)
	case own.Error != "":
		return fmt.Errorf("cannot recover from node %s: %s; recover node %s instead", n.id, own.Error, disks[at].ID)
	case compareDisks(&disks[at], own) > 0:
		return fmt.Errorf("node %s has more recent state (%s; here: %s); recover that node instead, "+
			"or add --force to lose its later changes", disks[at].ID, describePosition(&disks[at]), describePosition(own))
	}
	return nil
}

func describePosition(d *Disk) string {
	return fmt.Sprintf("epoch %d, term %d, index %d, applied %d", d.Epoch, d.LastTerm, d.LastIndex, d.Applied)
}

// recoverInstance recovers the cluster. It closes the Raft instance and returns the one to continue
// with. After an error, the log must be reopened.
func (n *Node) recoverInstance(r *raftInstance, request recoveryRequest) (*raftInstance, error) {
	if err := r.close(); err != nil {
		request.done <- err
		return r, err
	}

	next, err := n.openLog()
	if err != nil {
		request.done <- err
		return r, err
	}

	err = writeRecovery(next.logs, n.identity, n.currentCheckpoint())
	// The epoch is only checked in the handshake. It may have changed even after an error.
	n.port.CloseConns()
	n.secondCluster.refuseFor(n.identity.Get().LargerCluster)

	if err == nil {
		n.log.Warn("cluster recovered: this node is its only voter",
			slog.Uint64("epoch", n.identity.Get().Epoch), slog.Uint64("index", n.Applied()))
	}
	request.done <- err
	return next, nil
}

// prepareAppend prepares a log for entries that Raft does not write. It returns the last index, with
// its term and configuration.
func prepareAppend(logs *raftlog.Store, checkpoint datadir.Checkpoint) (last, term uint64, c raft.Configuration, err error) {
	if err := logs.DropStale(checkpoint.Index); err != nil { // the process may have stopped after installing a snapshot
		return 0, 0, c, err
	}
	last, term, encoded, err := logEnd(logs, checkpoint)
	if err == nil {
		c, err = raftlog.Decode(encoded)
	}
	return last, term, c, err
}
