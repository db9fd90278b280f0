package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// CheckOnlyNode returns an error unless dir belongs to the stopped only voter of a cluster.
func CheckOnlyNode(dir string, checkpoint datadir.Checkpoint) error {
	disk, err := InspectDisk(dir, datadir.LogDir(dir), checkpoint)
	if err == nil && disk.Voters != 1 { // after an interrupted RenameDisk, the voter has another ID
		return fmt.Errorf("%s does not belong to a single node; add hosts to its cluster with `eider cluster invite`", dir)
	}
	return err
}

// RenameDisk gives the stopped only node of a cluster another cluster name, ID and address. After an
// interruption, it must be repeated before the node starts.
func RenameDisk(dir string, checkpoint datadir.Checkpoint, cluster, id, address string) error {
	identity, hasLog, err := datadir.InspectForRecovery(dir, datadir.LogDir(dir), checkpoint)
	if err != nil {
		return err
	}
	if err := CheckOnlyNode(dir, checkpoint); err != nil {
		return err
	}
	if !hasLog {
		return errors.New("the node has no log; start and stop it once")
	}

	store := datadir.NewIdentityStore(dir, identity)
	defer preserveLogOwner(store.Path, identity.LogDir(dir))()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	logs, err := raftlog.Open(ctx, raftlog.Options{Dir: identity.LogDir(dir), StallAfter: time.Hour, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}

	if err := errors.Join(replaceOnlyServer(logs, checkpoint, newServer(id, address, true)), logs.Close()); err != nil {
		return err
	}

	return store.Change(func(i *datadir.Identity) {
		if i.ID != id {
			i.FormerID = i.ID
		}
		i.Name = cluster
		i.ID = id
	})
}

// replaceOnlyServer appends a configuration in the term of the last entry. No other node has a log
// with which it could conflict.
func replaceOnlyServer(logs *raftlog.Store, checkpoint datadir.Checkpoint, server raft.Server) error {
	last, term, c, err := prepareAppend(logs, checkpoint)
	if err != nil {
		return err
	}
	if len(c.Servers) != 1 {
		return fmt.Errorf("its cluster has %d members; remove the others first", len(c.Servers))
	}

	c.Servers[0] = server
	return logs.StoreLog(&raft.Log{
		Index: last + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c), AppendedAt: time.Now(),
	})
}
