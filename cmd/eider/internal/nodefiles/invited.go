package nodefiles

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/installed"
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
func (s *Issuer) Remember(f *Files) error {
	isHost := s.mayPassKey || s.Config.NoBootstrap // it asks the cluster for the members
	if isHost || slices.Contains(s.Config.IDs(), f.Node.ID) {
		return nil
	}

	configFile, certFile, keyFile := invitedFiles(s.Config, f.Node.ID)
	for _, e := range []file{
		{keyFile, f.text(f.Node.KeyFile), privateMode},
		{certFile, f.text(f.Node.CertFile), publicMode},
		{configFile, f.ConfigText, publicMode}, // last, so that it exists only if the others do
	} {
		if SameFile(s.dir, installed.ConfigDir()) && !staysWithin(s.dir, e.path) { // the user of the service may have made a link
			return fmt.Errorf("%s is unreadable, or leads out of %s; move it away, and repeat the command", Resolve(s.dir, e.path), s.dir)
		}
		if err := e.write(s.dir); err != nil {
			return fmt.Errorf("keep the files of node %s for renewals: %w; make the directory writable", f.Node.ID, err)
		}
	}
	return nil
}

// Remembered returns a node as it was last invited, and reports whether Remember has kept it.
func (s *Issuer) Remembered(id string) (config.Node, bool) {
	configFile, _, _ := invitedFiles(s.Config, id)
	conf, err := config.Load(Resolve(s.dir, configFile))
	if err != nil {
		return config.Node{}, false
	}

	node, err := conf.Node(id)
	return node, err == nil
}

// withSharedKeys returns the remembered configuration of an invited node with the keys of the shared one,
// which may have changed since. Only the entry of the node and "join" stay.
func withSharedKeys(remembered *Files, sharedText []byte) (*Files, error) {
	wanted := config.HostFile{Base: sharedText, Cluster: remembered.Config.Cluster, Node: remembered.Node, Join: remembered.Config.Join}
	generated, err := Configured(wanted)
	if err != nil {
		return nil, err
	}
	if reflect.DeepEqual(generated.Node, remembered.Node) {
		return generated, nil
	}

	// The entry was edited, and has keys that a generated one lacks.
	var keys, own map[string]json.RawMessage
	ownText, err := json.Marshal(remembered.Config)
	if err := errors.Join(err, json.Unmarshal(ownText, &own), json.Unmarshal(generated.ConfigText, &keys)); err != nil {
		return nil, err
	}
	keys["nodes"] = own["nodes"]

	text, err := json.MarshalIndent(keys, "", "  ")
	if err != nil {
		return nil, err
	}
	return Parse(append(text, '\n'), config.FileName, remembered.Node.ID)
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

	f, err := withSharedKeys(remembered, text)
	if err != nil {
		return nil, err
	}
	if err := f.addFrom(f.Node.KeyFile, dir, Resolve(dir, keyFile)); err != nil {
		return nil, err
	}
	return f, f.addFrom(f.Node.CertFile, dir, Resolve(dir, certFile))
}
