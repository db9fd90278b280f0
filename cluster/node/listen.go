package node

import (
	"bytes"
	"context"
	"net/netip"
	"runtime"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/cookiekeys"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/nameserver/update"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// storeFile is the name of the checkpoint in the data directory.
const storeFile = datadir.StoreFile

// listenInterfaces opens the sockets for operators, the HTTP API and the metrics.
func (n *Node) listenInterfaces(context.Context) error {
	own := &n.settings.Node
	if own.OperatorLoc != "" {
		if err := n.listenOperators(); err != nil {
			return err
		}
	}
	if err := n.listenDynDNS(n.api); err != nil {
		return err
	}
	if err := n.listenAdmin(); err != nil {
		return err
	}

	if own.HTTPLoc == "" {
		return nil
	}
	return n.http.bind(n.names, "http_loc", own.HTTPLoc, func(address string) (*metrics.Listener, error) {
		isReady := n.reporter.readinessForBalancers
		return metrics.ListenBeside(address, n.metrics, isReady, n.metricsSecurity(), n.httpHandlers(n.api, n.metrics))
	})
}

// newUpdateServer returns the server for DNS UPDATE.
func (n *Node) newUpdateServer() *update.Server {
	return update.New(update.Options{
		View: func() update.View { return n.store.View() }, Access: n.access, Propose: n.proposer.Propose, Log: n.log,
		CatchUp:    func(ctx context.Context) error { _, err := n.raft.ReadIndex(ctx); return err },
		WithClient: withClientAddress,
		Kerberos:   n.kerberos,
		NameView:   func() update.NameView { return n.store.View() },
		Now:        n.clock.Time,
		LeaseLimits: func() update.LeaseLimits {
			l := &n.activeConfig().config.Limits
			return update.LeaseLimits{Min: l.UpdateLeaseMin, Max: l.UpdateLeaseMax, MaxKey: l.UpdateKeyLeaseMax}
		},
	})
}

// newQueryServer returns the server that receives all DNS messages. Its sockets are not open yet.
func (n *Node) newQueryServer() (*server.Server, error) {
	s := n.settings
	reloadable := nameserverOptions(n.activeConfig())
	return server.New(server.Options{
		Addrs:             s.Node.QueryLoc,
		TLSAddrs:          s.Node.QueryTLSLoc,
		QUICAddrs:         s.Node.QueryQUICLoc,
		QUICReset:         n.quicResetKey(),
		HTTPSAddrs:        s.Node.QueryHTTPSLoc,
		BindName:          n.bindQueries,
		Certificate:       n.queryCertificate(),
		View:              func() server.View { return n.store.View() },
		ProbeName:         n.directory.ProbeName(),
		Identity:          s.Node.ID,
		Version:           n.settings.version(),
		MaxUDP:            s.Config.Limits.UDPSize,
		UDPWorkers:        s.Config.Limits.Workers,
		WorkerNice:        s.Config.Limits.WorkerNice,
		PlainThreads:      !s.Config.Limits.TuneThreads,
		XDP:               s.Node.QueryXDP,
		MaxTCP:            reloadable.MaxTCP,
		MaxTCPPerPrefix:   reloadable.MaxTCPPerPrefix,
		RateLimit:         reloadable.RateLimit,
		Allow:             reloadable.Allow,
		Deny:              reloadable.Deny,
		ProxyFrom:         reloadable.ProxyFrom,
		Stale:             reloadable.Stale,
		QueryRestrictions: queryRestrictions,
		ClientViews:       clientViews,
		Access:            n.currentAccess,
		CatchUp:           n.barrier.catchUpForQuery,
		Transfer:          n.transfers.Handle,
		Update:            n.updates.Handle,
		Negotiator:        n.kerberos,
		FindContext:       n.kerberos.QueryContext,
		Notify: func(packet []byte, from netip.AddrPort, t server.Transport) []byte {
			return n.transfersIn.Notify(packet, from, t)
		},
		SecondsUntilExpiry: n.remainingValidity,
		Now:                n.clock.Time,
		Log:                n.log,
	})
}

// newCatalogFollower returns the component that follows catalogs while this node is the leader.
func (n *Node) newCatalogFollower() *catalog.Follower {
	return catalog.New(catalog.Options{
		View:        func() catalog.View { return n.store.View() },
		Propose:     n.proposer.proposeForPrimary,
		Leading:     n.leadsOnline,
		Secondaries: n.moves.CountSecondaries,
		AgreedTime:  n.clock.Time,
		Log:         n.log,
		Jobs:        n.settings.Jobs,
	})
}

// newAdminServer returns the server behind the admin socket, operator_loc and standard input.
func (n *Node) newAdminServer() (*admin.Server, error) {
	s := n.settings
	return admin.New(admin.Options{
		Proposer:  n.proposer,
		Reader:    n.adminView,
		Wait:      n.raft.WaitApplied,
		ReadIndex: n.raft.ReadIndex,
		Local:     n.reporter.status,
		Leading:   n.raft.isLeader,
		Nodes:     n.reporter.nodes,

		ZonesWithProblem: n.reporter.zonesWithProblem,

		Queries:       func() uint64 { s := n.dns.Stats(); return s.Total() },
		Traffic:       n.reporter.queryStats,
		RotateCookies: n.secrets.Rotate,
		Members:       n.membership,
		Refresher:     n.transfersIn,
		Catalogs:      n.catalogs,
		Signer:        verifyingSigner{Signer: n.signer, log: n.log, raft: n.raft, store: n.store, resolvers: n.resolvers},
		Checks:        n.checks,
		Aliases:       n.aliases,
		Secondaries:   secondaryTracker{n.notifies, n.copies},
		Backup:        n.backups.writeBackup,
		BackupSent:    n.backups.recordRequestedBackup,
		Tokens: &tokens.Store{
			View: func() tokens.Reader { return n.store.View() }, Propose: n.proposer.Propose, CatchUp: n.barrier.catchUpForEdit,
			Secret: n.secret, Now: n.clock.Time, Confirm: n.updates.CatchUp,
		},
		Sessions:      tokens.NewSigner(n.secret.Derive),
		Keys:          n.certs.keys,
		WebURL:        n.certs.webURL(),
		HTTPSURL:      n.httpsWebURL,
		NeedsFactor:   n.requiresFactor,
		SSORole:       n.openIDRole,
		Cluster:       s.Config.Cluster,
		Tap:           n.recorders.tap(),
		Clock:         n.clock.Time,
		DryRun:        n.writes.dryRun,
		AutomaticPTRs: n.previewPTRs,
		Access: &access.Editor{
			Secret:  n.secret,
			View:    func() access.View { return n.store.View() },
			Propose: n.proposer.Propose,
			CatchUp: n.barrier.catchUpForEdit,
			Uses:    n.keyUses,

			OnWithdrawal: declared.WithdrawSecret,
		},
		Audit:         n.audit,
		Reload:        n.Reload,
		SandboxServer: n.newSandboxServer,
		Version:       n.settings.Version,
		WaitForData:   n.waitForData,
		AutoZone:      n.autoZone(n.activeConfig().config),
		Timeout:       s.Config.Timeouts.Propose,
		ScaleTimeout:  n.raft.ScaleTimeout,
		Log:           n.log,
	})
}

// metricsSources returns the functions that a scrape of the metrics calls.
func (n *Node) metricsSources() metrics.Sources {
	problems := &monitor.Sampler[[]monitor.Problem]{Compute: n.reporter.problems, MaxAge: problemsMaxAge, MaxWait: problemsMaxWait}
	return metrics.Sources{
		Queries:    n.dns.Stats,
		Transfers:  n.transfers.Stats,
		Updates:    n.updates.Stats,
		Kerberos:   n.kerberos.Stats,
		Notifies:   n.notifies.Stats,
		Behind:     n.notifies.Tally,
		Refreshes:  n.transfersIn.Stats,
		Catalogs:   n.catalogs.Stats,
		DNSSEC:     n.signer.Stats,
		Validation: n.validator.Stats,
		Checks:     n.checks.Stats,
		Leases:     n.expirer.Stats,
		Aliases:    n.aliases.Targets,
		Reverse:    n.reverse.Stats,
		Status:     n.admin.Status,
		Problems:   problems.Get,
		State:      n.reporter.checkpointStats,
		Port:       n.reporter.connectionStats,
		Writes:     n.reporter.writeLatencies,
		Backups:    n.backups.stats,
		Taps:       n.taps.stats,
		LogDropped: n.settings.DroppedLogLines,
		Version:    n.settings.Version,
		Commit:     n.settings.Commit,
		Go:         runtime.Version(),
		Log:        n.log,
	}
}

// newTransfersIn returns the component that transfers secondary zones while this node is the leader.
func (n *Node) newTransfersIn() *secondary.Refresher {
	return secondary.New(secondary.Options{
		View: func() secondary.View { return n.store.View() }, Access: n.access, Propose: n.proposer.proposeForPrimary,
		Leading: n.leadsOnline, ExpiredSet: n.dns.SetExpiredSet, Memory: n.activeConfig().config.Limits.RefreshMemory,
		Roots: secondary.RootsIn(n.settings.Config.PrimaryCAFile), Sources: n.settings.Node.SourceAddrs,
		SendToLeader: n.raft.sendToLeader, Validator: n.validator, AgreedTime: n.clock.Time, Log: n.log,
		Jobs: n.settings.Jobs, SkipsFirstSearch: true, // start runs it while the store is loaded
		HasSecondaries: hasSecondaries,
	})
}

// hasSecondaries reports whether a zone has NOTIFY targets, or is in a catalog of the cluster, whose
// secondaries also transfer it without a NOTIFY.
func hasSecondaries(view secondary.View, apex record.Name) bool {
	return len(notify.Configured(view, apex).Targets) > 0 || view.ZoneSetting(apex, record.ZoneMember) != nil
}

// adminView returns the view for the admin interface. It is nil until the node answers queries:
// before, it could return older data than before a crash.
func (n *Node) adminView() store.Reader {
	if n.answeringSince.Load() == nil {
		return nil
	}
	return n.store.View()
}

// newCookieKeeper returns the component that loads the DNS Cookie secrets from the store and
// rotates them.
func (n *Node) newCookieKeeper() *cookiekeys.Keeper {
	return cookiekeys.New(cookiekeys.Options{
		Proposer: n.proposer,
		Leading:  n.raft.isLeader,
		Now:      n.clock.Time,
		Setting: func() []byte {
			v := n.store.View()
			defer v.Close()
			return bytes.Clone(v.Setting(record.SettingCookies))
		},
		Publish: func(k cookiekeys.Keys) {
			n.dns.SetCookieSecrets(server.CookieSecrets{
				Previous: server.CookieSecret(k.Previous),
				Current:  server.CookieSecret(k.Current),
				Next:     server.CookieSecret(k.Next),
			})
		},
		Log:  n.log,
		Jobs: n.settings.Jobs,
	})
}

// checkpointStats returns the statistics of the state machine, or false if the node is still
// starting.
func (sr *statusReporter) checkpointStats() (checkpoint.Stats, bool) {
	fsm := sr.raft.fsm.Load()
	if fsm == nil {
		return checkpoint.Stats{}, false
	}
	return fsm.Stats(), true
}
