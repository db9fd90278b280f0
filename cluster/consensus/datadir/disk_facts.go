package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// diskFacts is everything that planStart knows about the files of a node.
type diskFacts struct {
	dir, raftDir string
	// hadLogHere means that raftDir is a separate directory, in which the identity has had its log.
	hadLogHere  bool
	readOnlyDir string // the result of ReadOnlyDir

	identity    Identity // also set if it is foreign
	identityErr error    // fs.ErrNotExist, ErrForeign or the damage

	log            raftlog.Facts
	logDamage      error
	logGap         error // why the log does not continue the checkpoint
	misplacedLog   error // the log is in the previous raft_dir
	isLogUnread    bool  // it is unchanged since a clean stop
	isLogFileEmpty bool
	hasSegments    bool
	isRaftDirBlank bool // it has no file of a node

	hintIndex  uint64
	hintLog    Token // zero: there is no valid hint
	hintDamage error

	storeDamage    error
	storeCluster   Token // zero: it is empty, damaged or unread
	mayLackChanges bool  // the checkpoint is not the last one of a clean stop

	// isOnlyNode means that no other node could replace the identity or the log.
	isOnlyNode bool
	// isAlone means that none could replace the store. Unlike isOnlyNode, it never depends on the store.
	isAlone bool
	// presumedCluster is the cluster of a node whose identity cannot be trusted; zero: unknown.
	presumedCluster Token
	mayJoinAny      bool // the configuration has "join", and thus names no cluster
}

// readFiles reads the identity, the commit hint and, unless it is unchanged since a clean stop, the log.
// checkOwner may be nil. An error means that the content of a file is unknown.
func (f *diskFacts) readFiles(isClean bool, checkOwner func(*Identity) error) error {
	f.identity, f.identityErr = ReadIdentity(filepath.Join(f.dir, IdentityFile))
	if err := ExplainReadError(f.identityErr); err != nil {
		return err
	}
	if f.identityErr == nil && checkOwner != nil {
		f.identityErr = checkOwner(&f.identity)
	}

	f.hadLogHere = f.identity.RaftDir != "" && f.identity.RaftDir == SeparateLogDir(f.dir, f.raftDir)
	f.isRaftDirBlank = !mayHaveNodeFiles(f.raftDir)
	f.hasSegments = exists(f.raftDir, raftlog.SegmentsDir)

	path := filepath.Join(f.raftDir, raftlog.File)
	info, err := os.Stat(path)
	f.isLogFileEmpty = err == nil && info.Size() == 0
	isLogUnchanged := isClean && err == nil && !f.isLogFileEmpty
	f.isLogUnread = f.identityErr == nil && (f.readOnlyDir != "" || isLogUnchanged)
	if !f.isLogUnread {
		f.log, f.logDamage = raftlog.ReadFacts(f.raftDir)
	}

	switch damage := f.logDamage; {
	case ExplainReadError(damage) != nil:
		return ExplainReadError(damage)
	case errors.Is(damage, boltfile.ErrLocked):
		return logInUseError(path)
	case damage != nil && !errors.Is(damage, boltfile.ErrDamaged):
		return fmt.Errorf("read the log %s: %w", path, damage)
	}

	return f.readHint()
}

// logInUseError is the path of a log that another process has opened.
type logInUseError string

func (e logInUseError) Error() string {
	return fmt.Sprintf("open the log %s: in use by another process; is this node already running?", string(e))
}

func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

func (f *diskFacts) readHint() error {
	b, err := os.ReadFile(filepath.Join(f.dir, raftlog.HintFile))
	index, log, isValid := raftlog.ParseHint(b)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(b) == 0:
	case err != nil:
		f.hintDamage = err
	case !isValid:
		f.hintDamage = errors.New("wrong checksum")
	default:
		f.hintIndex = index
		f.hintLog = log
	}
	return ExplainReadError(err)
}

// hasUsualFiles reports whether the identity and the log are intact and belong together, so that the plan
// does not depend on the members.
func (f *diskFacts) hasUsualFiles() bool {
	if f.identityErr != nil {
		return false
	}
	if f.isLogUnread {
		return true
	}

	isOwnLog := f.log.ID == f.identity.LogID && f.log.Follows(f.identity.StartMark)
	isIntactLog := f.log.Exists && f.logDamage == nil && !f.log.OneMeta
	return isOwnLog && isIntactLog
}

// isAlone reports whether the identity shows no other member. The configuration only counts while
// the node belongs to no cluster, since members join and leave without a change to it.
func (i *Identity) isAlone(listsOneNode bool) bool {
	if len(i.Nodes) > 0 || i.NeedsAdmission || i.DiscardReason != "" {
		return false
	}
	return i.Admitted || listsOneNode
}

// addMembers adds what the checkpoint and the configuration show about the other nodes.
func (f *diskFacts) addMembers(id string, c *config.Config, stored membershipReader) {
	listsOneNode := len(c.Nodes) == 1 && len(c.Join) == 0
	hasMetPeers := f.identityErr == nil && len(f.identity.Nodes) > 0
	f.isAlone = f.identity.isAlone(listsOneNode)
	f.presumedCluster = ClusterToken(c)
	f.mayJoinAny = len(c.Join) > 0
	if f.hasUsualFiles() {
		f.isOnlyNode = f.isAlone
		return
	}

	var encoded []byte
	if stored != nil {
		f.storeCluster, encoded = stored()
	}
	members, _ := raftlog.Decode(encoded) // an invalid one lists no node
	self, _ := c.Node(id)                 // an unknown node matches no server
	at := slices.IndexFunc(members.Servers, func(s raft.Server) bool { return string(s.ID) == id })
	isListed := at >= 0 && f.storeCluster != (Token{})

	// A store that lists this node at another address may belong to another cluster with the same IDs.
	isOwnStore := false
	if isListed {
		address, _ := raftlog.Split(members.Servers[at].Address)
		isOwnStore = address == self.RaftLoc
	}

	agreesWithIdentity := isListed && f.identityErr == nil && f.storeCluster == f.identity.Cluster
	mayJoinStoredCluster := isListed && f.mayJoinAny
	ranHereBefore := agreesWithIdentity && f.hadLogHere
	if isOwnStore || mayJoinStoredCluster || ranHereBefore {
		f.presumedCluster = f.storeCluster
	}

	f.isOnlyNode = listsOneNode
	if isOwnStore || agreesWithIdentity {
		f.isOnlyNode = len(members.Servers) == 1
	}
	f.isOnlyNode = f.isOnlyNode && !hasMetPeers
}

// membershipReader returns the cluster and the encoded Raft configuration of the checkpoint, or zero
// values if it is unusable. It is only called if other files are missing or damaged.
type membershipReader func() (cluster Token, configuration []byte)

// findMisplacedLog returns an error if the log is still in the directory that was used before
// raft_dir was changed. If the operator moves it, the node need not rejoin.
func (f *diskFacts) findMisplacedLog() error {
	oldDir := f.identity.LogDir(f.dir)
	if f.identity.LogID == (Token{}) || SeparateLogDir(oldDir, f.raftDir) == "" {
		return nil
	}
	if exists(f.raftDir, raftlog.File) {
		lacksSegments := !f.hasSegments && f.log.InSegments && f.log.ID == f.identity.LogID
		if !lacksSegments || !exists(oldDir, raftlog.SegmentsDir) {
			return nil
		}
		return fmt.Errorf("the log of this node is in two directories: "+
			"%s is in %s as configured in raft_dir, and %s is still in %s; move it, too",
			raftlog.File, f.raftDir, raftlog.SegmentsDir, oldDir)
	}
	if old, err := raftlog.ReadFacts(oldDir); err != nil || old.ID != f.identity.LogID {
		return ExplainReadError(err)
	}
	return fmt.Errorf("the log of this node is in %s, but raft_dir is %s: move %s there, and %s if it exists, "+
		"or restore the previous raft_dir; to let the node rejoin with a new log instead, delete the old one",
		oldDir, f.raftDir, raftlog.File, raftlog.SegmentsDir)
}

// findLogGap reads all entries of an intact log, and returns an error unless they continue the checkpoint.
func (f *diskFacts) findLogGap(checkpoint Checkpoint, log *raftlog.ReadOnly) error {
	if f.log.First > checkpoint.Index+1 {
		return errors.New(MissingEntries(checkpoint.Index, f.log.First))
	}
	missing, err := log.Gap(checkpoint.Index, checkpoint.Term)
	if err == nil && missing != 0 {
		err = fmt.Errorf("entry %d is missing", missing)
	}
	return cmp.Or(err, f.log.Short(f.dir, checkpoint.Index))
}
