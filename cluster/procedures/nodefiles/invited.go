package nodefiles

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
)

// invitedFiles returns the paths at which the directory of a shared configuration remembers an
// invited node. Package certcmd renews the certificates there.
func invitedFiles(shared *config.Config, id string) (configFile, certFile, keyFile string) {
	dir := filepath.Join(filepath.Dir(shared.CAFile), "invited")
	certFile, keyFile = config.NodeFiles(dir, id)
	return filepath.Join(dir, "node-"+id+".json"), certFile, keyFile
}

// Remember keeps the files of a node that the shared configuration lacks, so that renewals cover it.
// That configuration stays unchanged: it may be written by hand, and its nodes found the cluster.
func (iss *Issuer) Remember(f *Files) error {
	isHost := iss.mayPassKey || iss.Config.NoBootstrap // it asks the cluster for the members
	if isHost || slices.Contains(iss.Config.IDs(), f.Node.ID) {
		return nil
	}

	// Copies of the shared keys would outlast their removal from the shared configuration.
	wanted := f.hostFile(f.ConfigText)
	wanted.OnlyCommon = true
	own, err := Configured(wanted)
	if err != nil {
		return err
	}

	configFile, certFile, keyFile := invitedFiles(iss.Config, f.Node.ID)
	for _, e := range []file{
		{keyFile, f.text(f.Node.KeyFile), privateMode},
		{certFile, f.text(f.Node.CertFile), publicMode},
		{configFile, own.ConfigText, publicMode}, // last, so that it exists only if the others do
	} {
		if SameFile(iss.dir, installed.ConfigDir()) && !staysWithin(iss.dir, e.path) { // the user of the service may have made a link
			return fmt.Errorf("%s is unreadable, or leads out of %s; move it away, and repeat the command", Resolve(iss.dir, e.path),
				iss.dir)
		}
		if err := e.write(iss.dir); err != nil {
			return fmt.Errorf("keep the files of node %s for renewals: %w; make the directory writable", f.Node.ID, err)
		}
	}
	return nil
}

// Remembered returns a node as it was last invited, and reports whether Remember has kept it.
func (iss *Issuer) Remembered(id string) (config.Node, bool) {
	configFile, _, _ := invitedFiles(iss.Config, id)
	conf, err := config.Load(Resolve(iss.dir, configFile))
	if err != nil {
		return config.Node{}, false
	}

	node, err := conf.Node(id)
	return node, err == nil
}

// hostFile describes a configuration with the node of f, and the other keys of base.
func (f *Files) hostFile(base []byte) config.HostFile {
	return config.HostFile{Base: base, Cluster: f.Config.Cluster, Node: f.Node, Join: f.Config.Join}
}

// topLevelKeys returns the keys that the node of f gets from base.
func (f *Files) topLevelKeys(base []byte) (keys map[string]json.RawMessage, err error) {
	text, _, err := f.hostFile(base).Encode()
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &keys)
	return keys, err
}

// withSharedKeys returns the configuration of an invited node, which is remembered at path, with the keys
// of the shared one. These take precedence, since the remembered ones may be outdated copies.
func withSharedKeys(remembered *Files, path string, sharedText []byte) (*Files, error) {
	own, ownErr := remembered.topLevelKeys(remembered.ConfigText)
	keys, sharedErr := remembered.topLevelKeys(sharedText)
	if err := cmp.Or(ownErr, sharedErr); err != nil {
		return nil, err
	}

	var notices []string
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if keys[key] == nil {
			keys[key] = own[key]
			notices = append(notices, fmt.Sprintf("%q comes from %s, since the shared configuration lacks it", key, path))
		} else if !bytes.Equal(keys[key], own[key]) {
			notices = append(notices, fmt.Sprintf("%q of the shared configuration overrides that in %s", key, path))
		}
	}

	base := sharedText
	if notices != nil {
		base, _ = json.Marshal(keys) // the values are valid JSON
	}
	f, err := remembered.reconfigured(remembered.hostFile(base))
	if err != nil {
		return nil, err
	}

	f.Notices = notices
	return f, nil
}

// SetBackupDir sets the directory for backups in a configuration that lists only the node of f.
func (f *Files) SetBackupDir(dir string) error {
	wanted := f.hostFile(f.ConfigText)
	wanted.BackupDir = dir
	next, err := f.reconfigured(wanted)
	if err != nil {
		return err
	}

	f.ConfigText = next.ConfigText
	f.Config = next.Config
	return nil
}

// reconfigured is Configured, but keeps all keys in the entry of the node of f.
func (f *Files) reconfigured(wanted config.HostFile) (*Files, error) {
	generated, err := Configured(wanted)
	if err != nil {
		return nil, err
	}
	if reflect.DeepEqual(generated.Node, f.Node) {
		return generated, nil
	}

	// The entry was edited, and has keys that a generated one lacks.
	var keys, own map[string]json.RawMessage
	ownText, err := json.Marshal(f.Config)
	if err := errors.Join(err, json.Unmarshal(ownText, &own), json.Unmarshal(generated.ConfigText, &keys)); err != nil {
		return nil, err
	}
	keys["nodes"] = own["nodes"]

	text, err := json.MarshalIndent(keys, "", "  ")
	if err != nil {
		return nil, err
	}
	return Parse(append(text, '\n'), config.FileName, f.Node.ID)
}

// parseMember is Parse, but also finds the nodes that the directory of the configuration remembers.
func parseMember(text []byte, configPath, id string) (*Files, error) {
	shared, err := config.Parse(text, configPath)
	if err != nil {
		return nil, err
	}

	dir := filepath.Dir(configPath)
	configFile, certFile, keyFile := invitedFiles(shared, id)
	configFile = Resolve(dir, configFile)
	if slices.Contains(shared.IDs(), id) || !exists(configFile) {
		return Parse(text, configPath, id)
	}

	ownText, _, err := readConfigured(dir, configFile)
	if err != nil {
		return nil, err
	}
	remembered, err := Parse(ownText, configFile, id)
	if err != nil {
		return nil, err
	}

	f, err := withSharedKeys(remembered, configFile, text)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(shared.Nodes, func(n config.Node) bool { return n.HTTPLoc == f.Node.HTTPLoc }) {
		f.Notices = append(f.Notices, fmt.Sprintf("node %s has its own keys, such as http_loc %q, in %s", id, f.Node.HTTPLoc, configFile))
	}

	if err := f.addFrom(f.Node.KeyFile, dir, Resolve(dir, keyFile)); err != nil {
		return nil, err
	}
	return f, f.addFrom(f.Node.CertFile, dir, Resolve(dir, certFile))
}
