package node

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/nameserver/server"
)

// activeConfig is the configuration in use. It is immutable and replaced as a whole. It has two
// sources: the configuration file of this node, and the settings that the cluster stores.
type activeConfig struct {
	file   *config.Config         // the file at the start, with those later changes that a reload can apply (config.Reloaded)
	stored map[string]string      // the settings of `eider config set`, by key
	config *config.Config         // the combination of both, which the components use
	node   config.Node            // this node's entry in config
	report *config.SettingsReport // the settings that the file has, and the stored ones that this node ignores
}

// activeConfig returns the configuration in use.
func (n *Node) activeConfig() *activeConfig { return n.active.Load() }

var (
	errStarting = errors.New("this node is still starting; try again in a moment")
	errNoConfig = errors.New("this node was started without a configuration file; restart it with -c")
)

// reloader reads the configuration again, one reload at a time. Only its follower activates the result.
type reloader struct {
	settings     *Settings
	log          *slog.Logger
	raft         *deferredRaft
	certs        *certificateFiles
	audit        *audit.Log
	follower     *settingsFollower
	configWatch  *configWatch
	activeConfig func() *activeConfig

	reloading sync.Mutex // held during a reload
}

// Reload reloads the configuration and certificates, and reopens the audit log. If the
// configuration is invalid, nothing changes and Reload returns an error. If a certificate at an
// unchanged path cannot be read, the old one stays in use and the result has a warning.
func (n *Node) Reload() (done client.Reloaded, err error) { return n.reloader.reload() }

func (r *reloader) reload() (done client.Reloaded, err error) {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	defer r.configWatch.check()

	done = client.Reloaded{File: r.settings.File, Changed: []client.KeyChange{}, Waits: []client.KeyChange{}}
	if r.settings.Again == nil {
		done.Warnings = r.reloadFiles()
		return done, errNoConfig
	}

	next, needRestart, err := r.nextConfig()
	for _, d := range needRestart {
		done.Waits = append(done.Waits, client.KeyChange(d))
	}
	if err == nil {
		err = r.switchFiles(next)
	}

	// This follows the switch, since the files at the old paths may be gone. It also follows an
	// error, so that an invalid configuration does not prevent the rotation of the audit log.
	done.Warnings = r.reloadFiles()
	if err != nil {
		r.log.Error("failed to reload the configuration, the old one stays in use", slog.Any("err", err))
		return done, err
	}

	for _, d := range r.follower.useFile(next.file) {
		done.Changed = append(done.Changed, client.KeyChange(d))
	}
	r.log.Info("configuration reloaded",
		slog.Any("changed", differenceKeys(done.Changed)), slog.Any("at_next_start", differenceKeys(done.Waits)))
	return done, nil
}

// nextConfig reads the file. It returns the configuration to activate, and the changes in the file
// that only take effect after a restart.
func (r *reloader) nextConfig() (next *activeConfig, needRestart []config.Difference, err error) {
	if r.raft.get() == nil {
		return nil, nil, errStarting
	}

	file, err := r.configWatch.readConfigFile()
	if err != nil {
		return nil, nil, err
	}

	old := r.activeConfig()
	id := r.settings.Node.ID
	next = newActiveConfig(old.file.Reloaded(file, id), old.node, old.stored)
	return next, config.Differences(next.file, file, id), nil
}

// switchFiles switches to the files whose paths have changed: to all of them, or to none.
func (r *reloader) switchFiles(next *activeConfig) error {
	switches, err := r.openChangedFiles(next)
	if err != nil {
		return err
	}

	for _, activate := range switches {
		activate()
	}
	return nil
}

// openChangedFiles opens files whose paths have changed, and returns functions that activate them.
// On an error nothing has changed.
func (r *reloader) openChangedFiles(next *activeConfig) (switches []func(), err error) {
	c := r.certs
	from := &r.activeConfig().node
	to := &next.node
	certificates := []struct {
		isInUse         bool
		configKey       string
		oldCert, oldKey string
		newCert, newKey string
		prepareSwitch   func(cert, key string) (func(), error)
	}{
		{c.keys != nil, "cert_file", from.CertFile, from.KeyFile, to.CertFile, to.KeyFile, c.keys.PrepareSwitch},
		{c.queryCert != nil, "query_cert_file", from.QueryCert, from.QueryKey, to.QueryCert, to.QueryKey, c.queryCert.PrepareSwitch},
		{c.httpCert != nil, "http_cert_file", from.HTTPCert, from.HTTPKey, to.HTTPCert, to.HTTPKey, c.httpCert.PrepareSwitch},
	}

	for _, pair := range certificates {
		hasSamePaths := pair.oldCert == pair.newCert && pair.oldKey == pair.newKey
		if !pair.isInUse || hasSamePaths {
			continue
		}

		activate, err := pair.prepareSwitch(pair.newCert, pair.newKey)
		if err != nil {
			return nil, fmt.Errorf("nodes.%s.%s: %w", to.ID, pair.configKey, err)
		}
		switches = append(switches, activate)
	}

	// The audit file comes last, since a later error would leave it open.
	if from.AuditFile != to.AuditFile {
		activate, err := r.audit.PrepareSwitch(to.AuditFile)
		if err != nil {
			return nil, fmt.Errorf("nodes.%s.%w", to.ID, err)
		}
		switches = append(switches, activate)
	}
	return switches, nil
}

// reloadFiles reloads files whose content may have changed, or that were moved (log rotation).
// It logs each failure, and returns a warning for it.
func (r *reloader) reloadFiles() (warnings []string) {
	warn := func(key string, err error) {
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("cannot reload %s, so the previous one stays in use: %v", key, err))
		}
	}

	if r.certs.keys != nil {
		warn("cert_file", r.certs.keys.Reload())
	}
	if r.certs.httpCert != nil {
		warn("http_cert_file", r.certs.httpCert.Reload())
	}
	if r.certs.queryCert != nil {
		warn("query_cert_file", r.certs.queryCert.Reload())
	}

	if err := r.audit.Reopen(); err != nil {
		r.log.Error("failed to reopen the audit file, the old one stays in use", slog.Any("err", err))
		warn("audit_file", err)
	}
	return warnings
}

// applyConfig activates next in all components. Only the settingsFollower calls it.
func (n *Node) applyConfig(next *activeConfig) {
	old := n.active.Swap(next)
	limits := &next.config.Limits
	if err := n.dns.Reconfigure(nameserverOptions(next)); err != nil {
		// Cannot happen: the configuration was validated.
		n.log.Error("failed to apply the limits of the configuration", slog.Any("err", err))
	}

	n.stale.update()
	n.directory.Refresh()
	n.transfers.SetLimits(limits.Transfers, transferRate(limits))
	n.notifies.SetRate(limits.NotifyRate)
	n.transfersIn.SetMemory(limits.RefreshMemory)
	n.admin.SetAutoZone(n.autoZone(next.config))
	n.admin.SetWebURL(n.certs.webURL())
	n.https.Configure(next.stored)

	if !old.config.OpenID.Equal(&next.config.OpenID) {
		n.openID.Store(newOpenIDClient(&next.config.OpenID))
	}
	if c := n.raft.get(); c != nil {
		c.SetAutoJoin(next.config.AutoJoin)
	}

	if old.config.Backup != next.config.Backup {
		n.backups.configure(next.config.Backup)
	}
	n.taps.configure(next.node.Dnstap)
	n.recorders.setTopQueries(next.config.TopQueries)
}

// nameserverOptions returns the options of the query server that can change at run time.
func nameserverOptions(c *activeConfig) server.Options {
	limits := &c.config.Limits
	acl := &c.config.QueryACL
	if c.node.Witness {
		limits = &config.Limits{TCPConnections: 1, TCPPerClient: 1} // saves the table of the rate limiter
	}

	return server.Options{
		MaxTCP: limits.TCPConnections, MaxTCPPerPrefix: limits.TCPPerClient,
		RateLimit: server.RateLimit{Rate: limits.RRL, Slip: limits.RRLSlip, Exempt: limits.RRLExempt},
		Allow:     acl.Allow, Deny: acl.Deny, ProxyFrom: c.node.ProxyFrom, Stale: staleOptions(c.node.Stale),
	}
}

func differenceKeys[T client.KeyChange | config.Difference](list []T) []string {
	out := make([]string, len(list))
	for i := range list {
		out[i] = config.Difference(list[i]).Key
	}
	return out
}
