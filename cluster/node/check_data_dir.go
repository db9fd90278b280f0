package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cluster/node/internal/https"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/phrase"
)

// CheckDataDir verifies all files in the data directory of a stopped node. For each it returns
// whether the file is usable and what the next start would do. raftDir is the directory of the log;
// if it is empty, the data directory determines it. Nothing is changed.
func CheckDataDir(dir, raftDir string) ([]datadir.Finding, error) {
	stored, storeFinding, err := checkStore(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}

	if raftDir == "" {
		raftDir = datadir.LogDir(dir)
	}
	if err := checkIsDataDir(dir, raftDir); err != nil {
		return nil, err
	}

	stored.MayLackChanges = !isFinalCheckpoint(dir)
	storeVerdict, otherFindings, err := datadir.CheckDisk(dir, raftDir, stored)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}

	// checkStore has seen only the store. The verdict also takes the other files into account.
	if !storeVerdict.OK {
		storeFinding = storeVerdict
	}
	storeFinding.NextStart = cmp.Or(storeFinding.NextStart, storeVerdict.NextStart)

	findings := append([]datadir.Finding{storeFinding}, otherFindings...)
	return append(findings, checkCleanStop(dir, raftDir)), nil
}

// neutralFiles may exist in a data directory before the first start of a node, or after all other
// files were lost.
var neutralFiles = []string{
	cleanFile, datadir.QuarantineDir, datadir.InvitedFile, config.AdminSocketName, statistics.FileName, https.StateFile,
	config.DefaultBackupDir, "lost+found",
}

// checkIsDataDir returns an error if a directory contains files, but none of a node. Otherwise all
// files of the node would be reported as missing but valid.
func checkIsDataDir(dir, raftDir string) error {
	if len(fileStates(dir, raftDir)) > 0 {
		return nil
	}

	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	isForeign := func(f fs.DirEntry) bool {
		return !slices.Contains(neutralFiles, f.Name()) && !access.IsSecretFile(config.SecretFileName, f.Name())
	}
	if !slices.ContainsFunc(files, isForeign) {
		return nil
	}

	below := os.DirFS(dir)
	for _, pattern := range []string{"*/" + storeFile, "*/*/" + storeFile} { // the default of data_dir is eider-data/ID
		if found, _ := fs.Glob(below, pattern); len(found) > 0 {
			return fmt.Errorf("%s is not a data directory; did you mean %s?", dir, filepath.Join(dir, filepath.Dir(found[0])))
		}
	}
	return fmt.Errorf("%s is not a data directory: it contains no files of a node; "+
		"name the data_dir of the configuration, or eider-data/ID in the working directory of the node",
		dir)
}

// checkStore verifies the checkpoint. It returns the facts for package datadir, and the finding for
// the operator. Damage is one of the facts, not an error.
func checkStore(dir string) (found datadir.StoreCheck, f datadir.Finding, err error) {
	f.File = storeFile
	facts, err := store.Inspect(filepath.Join(dir, storeFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		f.OK = true
		f.Text = "missing"
		f.NextStart = "the next start creates an empty one and fills it from the log or other nodes; queries are refused until then"
	case errors.Is(err, store.ErrLocked):
		return found, f, datadir.ErrInUse
	case datadir.ExplainReadError(err) != nil:
		return found, f, datadir.ExplainReadError(err)
	case errors.Is(err, store.ErrFormat):
		f.Text = err.Error()
		f.NextStart = "the next start fails with this error; run a release that supports the format"
	case err != nil:
		found.Damage = err
	default:
		f.OK = true
		f.Text = fmt.Sprintf("checkpoint at index %d of term %d: %s, %s, sum %016x",
			facts.Index, facts.Term, phrase.Count(facts.Zones, "zone"), phrase.Count(facts.Entries, "entry"), facts.Sum)
		found.Cluster = facts.Cluster
		found.Checkpoint = datadir.Checkpoint{
			Index: facts.Index, Applied: facts.Applied(), Term: facts.Term, Configuration: facts.Config, Sum: facts.Sum,
		}
	}
	return found, f, nil
}

// checkCleanStop reports whether the node was stopped cleanly. If not, the files are not necessarily damaged.
func checkCleanStop(dir, raftDir string) datadir.Finding {
	f := datadir.Finding{File: cleanFile, OK: true}
	b, err := os.ReadFile(filepath.Join(dir, cleanFile))
	var atStop map[string]fileState
	switch {
	case err != nil:
		f.Text = "missing: the node was killed, or never ran here"
		f.NextStart = "the next start verifies all files first"
	case json.Unmarshal(b, &atStop) != nil || !maps.EqualFunc(atStop, fileStates(dir, raftDir), fileState.matches):
		f.Text = "the files have changed since the node stopped"
		f.NextStart = "the next start verifies all files first"
	default:
		f.Text = "the node was stopped cleanly and its files are unchanged"
		f.NextStart = "the next start loads the store without a separate verification"
	}
	return f
}

// CheckpointIn verifies and describes the checkpoint in a data directory. Without a checkpoint it
// returns the zero value.
func CheckpointIn(dir string) (datadir.Checkpoint, error) {
	m, err := store.Verify(filepath.Join(dir, storeFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return datadir.Checkpoint{}, nil
	case err != nil:
		return datadir.Checkpoint{}, err
	}
	return datadir.Checkpoint{
		Index: m.Index, Applied: m.Applied(), Term: m.Term, Configuration: m.Config, Sum: m.Sum, MayLackChanges: !isFinalCheckpoint(dir),
	}, nil
}

// openCheckpoint opens the store of a stopped node for reading.
func openCheckpoint(dir string) (*store.Store, error) {
	path := filepath.Join(dir, storeFile)
	if _, err := store.Verify(path); err != nil { // Open may exit on a damaged file
		return nil, err
	}
	return store.Open(path, store.Options{ReadOnly: true})
}

// LastUserChangeIn returns the log index of the last change of a user in the checkpoint of a stopped
// node, or 0 if its history has none.
func LastUserChangeIn(dir string) (index uint64, err error) {
	st, err := openCheckpoint(dir)
	if err != nil {
		return 0, err
	}
	defer st.Close()

	view := st.View()
	defer view.Close()
	for entry := range view.Recent("") {
		if !history.IsAutomaticAuthor(entry.Attribution.Author) {
			index = entry.Index
			break
		}
	}
	for event := range view.Events() {
		if !history.IsAutomaticAuthor(event.Attribution.Author) {
			return max(index, event.Index), nil
		}
	}
	return index, nil
}
