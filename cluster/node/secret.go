package node

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/cluster/node/internal/https"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/zoneindex"
)

// The *secret* of the cluster encrypts the keys in its store. Each node reads it from its
// secret_file, and reports its *fingerprint* to the others. A value that the secret encrypts is
// *sealed*. This file tells package access where the sealed values are and which secret the other
// members have, and creates the file for a new single node.

// secretSetup connects the cluster secret to the store and the members. prepare runs before this node
// proposes a change.
type secretSetup struct {
	settings *Settings
	log      *slog.Logger
	raft     *deferredRaft
	view     func() *store.View

	secret        *access.Secret
	unsettledKeys zoneindex.Index[record.Name] // the zones whose keys unsettledValues cannot skip
}

func newSecretSetup(s *Settings, log *slog.Logger, raft *deferredRaft, view func() *store.View) *secretSetup {
	ss := &secretSetup{settings: s, log: log, raft: raft, view: view}
	majority := secretMajority(ss.reportedSecrets, func() string { return ss.secret.Fingerprint() })
	ss.secret = access.NewClusterSecret(ss.settings.Config.SecretFile, access.SecretCluster{
		View: func() settinglist.View { return ss.view() }, Sealed: ss.sealedValues, Majority: majority,
	})
	ss.secret.SkipSettled(ss.unsettledValues)
	return ss
}

// clusterPortKeys implements [consensus.SecretKeys].
func (ss *secretSetup) clusterPortKeys() (keys [][]byte, hasSecret bool) {
	return ss.secret.DeriveAll("eider cluster port")
}

// sealedValues iterates over everything that the secret encrypts ("seals"), except for TSIG keys,
// which package access knows.
func (ss *secretSetup) sealedValues(yield func(settinglist.Sealed) bool) {
	view := ss.view()
	defer view.Close()
	eachSealed(view, func() bool { return signer.EachSealed(view, yield) }, yield)
}

// unsettledValues is like [secretSetup.sealedValues], but skips each zone for all of whose keys
// isSettled returns true. It examines such a zone again only when the zone or basis changes
// ([access.Secret.SkipSettled]).
func (ss *secretSetup) unsettledValues(basis string, isSettled func(settinglist.Sealed) bool) iter.Seq[settinglist.Sealed] {
	return func(yield func(settinglist.Sealed) bool) {
		view := ss.view()
		defer view.Close()

		examine := func(zone record.Zone) (record.Name, bool) {
			return zone.Apex, !signer.EachSealedOfZone(view, zone.Apex, isSettled)
		}
		eachSigningKey := func() bool {
			query := zoneindex.Query[record.Name]{Setting: record.ZoneSigning, Examine: examine, Basis: basis}
			for _, apex := range ss.unsettledKeys.Search(view, query) {
				if !signer.EachSealedOfZone(view, apex, yield) {
					return false
				}
			}
			return signer.EachSealedOfDeletedZones(view, yield)
		}
		eachSealed(view, eachSigningKey, yield)
	}
}

// eachSealed passes the encrypted values to yield, and leaves the keys of zones to eachSigningKey.
func eachSealed(view *store.View, eachSigningKey func() bool, yield func(settinglist.Sealed) bool) {
	if !gss.EachSealed(view, yield) || !eachSigningKey() {
		return
	}
	if !tokens.EachSealed(view, yield) || !https.EachSealed(view, yield) || !alerts.EachSealed(view, yield) {
		return
	}
	gss.EachSealedContext(view.SecurityContexts(), yield)
}

// reportedSecrets returns the fingerprint that each member reports, if there are several members.
func (ss *secretSetup) reportedSecrets(ctx context.Context) (ids []string) {
	c := ss.raft.get()
	if c == nil {
		return nil
	}

	if st := c.Status(); st.Voters+st.NonVoters <= 1 {
		return nil
	}

	nodes := monitor.NodesOf(c.ClusterStatus(ctx))
	for i := range nodes {
		ids = append(ids, nodes[i].SecretID)
	}
	return ids
}

// prepare creates the secret file of a single node in its data directory. It creates none
// for a member of a larger cluster or for existing keys, which need the original file.
func (ss *secretSetup) prepare(status consensus.Status, startedAlone bool) {
	s := ss.settings
	if ss.hasEncryptedKeys() {
		ss.warnAboutUnusedSecret()
		return
	}

	if !s.CreateSecret || !startedAlone || status.Voters+status.NonVoters > 1 {
		return
	}

	path := s.Config.SecretFile
	if _, err := os.Lstat(access.SecretFiles(path)[0]); !errors.Is(err, fs.ErrNotExist) {
		return
	}

	if err := access.Init(path); err != nil {
		ss.log.Warn("failed to create the secret file", slog.Any("err", err))
		return
	}
	ss.log.Info("secret file created; backups do not contain it, so keep a copy", slog.String("file", path))
}

// hasEncryptedKeys reports whether the store has anything that the secret encrypts.
func (ss *secretSetup) hasEncryptedKeys() bool {
	for s := range ss.sealedValues {
		if s.Context == "" { // security contexts of GSS-TSIG do not count; they expire within an hour
			return true
		}
	}

	view := ss.view()
	defer view.Close()
	return access.KeyCount(view) > 0
}

// warnAboutUnusedSecret logs a warning if the node once ran without a configuration, and the
// configuration that it has now names another secret.
func (ss *secretSetup) warnAboutUnusedSecret() {
	path := filepath.Join(ss.settings.Node.DataDir, config.SecretFileName)
	former := access.NewSecret(path).Fingerprint()
	if former != access.NoSecret && !slices.Contains(ss.secret.FileIDs(), former) && !ss.secret.Choice().HasReplaced(former) {
		ss.log.Warn("the data directory has another secret than secret_file", slog.String("file", path))
	}
}

const (
	// majorityWait limits the time for which the first key of a cluster waits for the other nodes.
	majorityWait = time.Second
	// memberWait is shorter, so that a silent member does not hide the reports of the others.
	memberWait = 800 * time.Millisecond
)

// secretMajority returns a function for access.SecretCluster.Majority. It reuses a recent result,
// unless that contradicts this node: the files may have been replaced since.
func secretMajority(reported func(context.Context) []string, own func() string) func() string {
	newSampler := func() *monitor.Sampler[string] {
		return &monitor.Sampler[string]{MaxAge: majorityWait, MaxWait: majorityWait, Compute: func() string {
			ctx, cancel := context.WithTimeout(context.Background(), memberWait)
			defer cancel()
			return commonSecret(reported(ctx))
		}}
	}

	recent := newSampler()
	return func() string {
		if id := recent.Get(); id == "" || id == own() {
			return id
		}
		return newSampler().Get()
	}
}

// commonSecret returns the fingerprint of more than half of the members that report a secret, or "".
func commonSecret(ids []string) string {
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == "" || id == access.NoSecret })
	counts := map[string]int{}
	for _, id := range ids {
		counts[id]++
		if counts[id] > len(ids)/2 {
			return id
		}
	}
	return ""
}
