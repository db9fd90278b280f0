package replication

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// The Raft library counts a response by the ID of the server, but an ID can move to another disk. So each
// message goes to the disk in the address that Raft has given, and its response is dropped unless the
// node still counts that disk. The second check is necessary because the library keeps replicating to a
// removed server for a while, during which its ID can be added again and promoted.

var errOtherDisk = errors.New("another disk has the ID of this node now")

// withDisk returns the address of a server with its disk. If Raft's address names none, that is the disk
// which the node counts now. A later binding to that disk thus changes nothing for the Transport.
func (t *Transport) withDisk(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress {
	address, disk := raftlog.Split(target)
	if disk != "" || t.DiskOf == nil {
		return target
	}
	return raftlog.Bind(address, t.DiskOf(string(id)))
}

// recipient returns the arguments with which the embedded transport reaches only the disk in target.
// It passes the ID to peerconn.Port.Target.
func recipient(id raft.ServerID, target raft.ServerAddress) (raft.ServerID, raft.ServerAddress) {
	address, disk := raftlog.Split(target)
	if disk != "" {
		id += raft.ServerID("/" + disk)
	}
	return id, raft.ServerAddress(address)
}

// checkDisk returns an error if responses of the disk in target must not count.
func (t *Transport) checkDisk(id raft.ServerID, target raft.ServerAddress) error {
	if _, disk := raftlog.Split(target); t.CountsDisk != nil && !t.CountsDisk(id, disk) {
		return errOtherDisk
	}
	return nil
}

// sendToDisk sends a message with a method of the embedded transport. target is a result of withDisk.
func sendToDisk[Request, Response any](
	t *Transport, send func(raft.ServerID, raft.ServerAddress, Request, Response) error,
	id raft.ServerID, target raft.ServerAddress, request Request, response Response,
) error {
	to, address := recipient(id, target)
	err := send(to, address, request, response)

	// Even a failure says nothing about the disk that counts.
	if other := t.checkDisk(id, target); other != nil {
		return other
	}
	return err
}

// isReplicatingTo reports whether this leader still replicates to the disk in target.
func (t *Transport) isReplicatingTo(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	return t.IsReplicating != nil && t.IsReplicating(id, term) && t.checkDisk(id, target) == nil
}
