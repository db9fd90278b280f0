package monitor

import "maps"

// Severity is the urgency of a problem.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // responses or changes fail, or are about to
	Warning  Severity = "warning"  // needs an operator during working hours
	Notice   Severity = "notice"   // may be intended
)

// ExitStatus returns the exit status of a Nagios plugin for the severity.
func (s Severity) ExitStatus() int {
	switch s {
	case Critical:
		return 2
	case Warning:
		return 1
	}
	return 0
}

// code identifies a type of problem. Scripts and alert rules depend on its name, which never changes.
type code struct {
	name     string
	severity Severity
}

var severities = map[string]Severity{}

func declare(name string, severity Severity) code {
	severities[name] = severity
	return code{name, severity}
}

func codeNamed(name string) code { return code{name, severities[name]} }

// asWarning returns c for a case that does no harm yet.
func (c code) asWarning() code { return code{c.name, Warning} }

// Codes returns the code of every type of problem, with its highest severity.
func Codes() map[string]Severity { return maps.Clone(severities) }

// Each code has an entry in docs/problems.md.
var (
	codeNoConnection       = declare("no_connection", Critical)
	codeNoQuorum           = declare("no_quorum", Critical)
	codeNoLeader           = declare("no_leader", Critical)
	codeNodeUnreachable    = declare("node_unreachable", Critical)
	codeNodeJoining        = declare("node_joining", Warning)
	codeNodeSilent         = declare("node_silent", Critical)
	codeNodeStale          = declare("node_stale", Critical)
	codeNodeBehind         = declare("node_behind", Warning)
	codeNodeStuck          = declare("node_stuck", Critical)
	codeNodeCatchingUp     = declare("node_catching_up", Notice)
	codeLeaderStuck        = declare("leader_stuck", Critical)
	codeForwardingFailed   = declare("forwarding_failed", Critical)
	codeReplicationStopped = declare("replication_stopped", Critical)
	codeNodeDiverged       = declare("node_diverged", Critical)
	codeDataInDoubt        = declare("data_in_doubt", Critical)
	codeChangesLost        = declare("changes_lost", Critical)
	codeNodeLeftBehind     = declare("node_left_behind", Critical)
	codeDuplicateNode      = declare("duplicate_node", Critical)
	codeHostRefused        = declare("host_refused", Warning)
	codeListenerClosed     = declare("listener_unavailable", Warning)
	codeSecondCluster      = declare("second_cluster", Critical)
	codeJoinMissing        = declare("join_missing", Notice)
	codeJoinRequest        = declare("join_request", Warning)
	codeVotersDisconnected = declare("voters_disconnected", Warning)
	codeDNSPortUnreachable = declare("dns_port_unreachable", Warning)
	codeEvenVoters         = declare("even_voters", Notice)
	codeLevelMissing       = declare("level_missing", Critical)
	codeOlderRelease       = declare("older_release", Notice)
	codeUpgradeUnfinished  = declare("upgrade_unfinished", Notice)

	codeMemoryLow          = declare("memory_low", Warning)
	codeDiskFull           = declare("disk_full", Critical)
	codeDiskLow            = declare("disk_low", Warning)
	codeDiskError          = declare("disk_error", Critical)
	codeDiskSlow           = declare("disk_slow", Warning)
	codeFileQuarantined    = declare("file_quarantined", Notice)
	codeClockWrong         = declare("clock_wrong", Critical)
	codeClockOffset        = declare("clock_offset", Warning)
	codeConfigDiffers      = declare("config_differs", Warning)
	codeSettingsDiffer     = declare("settings_differ", Notice)
	codeBackupFailed       = declare("backup_failed", Warning)
	codeBackupKept         = declare("backup_kept", Notice)
	codeAlertFailed        = declare("alert_failed", Warning)
	codeAlertsPaused       = declare("alerts_paused", Warning)
	codeJobFailed          = declare("job_failed", Warning)
	codeNoDescriptors      = declare("descriptors_exhausted", Critical)
	codeQueriesDropped     = declare("queries_dropped", Warning)
	codeDnstapDisconnected = declare("dnstap_disconnected", Warning)
	codeChangePanicked     = declare("change_panicked", Critical)
	codeQueryPanicked      = declare("query_panicked", Warning)

	codeCertificateExpired   = declare("certificate_expired", Critical)
	codeCertificateExpiring  = declare("certificate_expiring", Warning)
	codeCertificateNotLoaded = declare("certificate_not_loaded", Warning)
	codeCANotRetired         = declare("ca_not_retired", Warning)
	codeRekeyUnfinished      = declare("rekey_unfinished", Warning)
	codeKeysStolen           = declare("keys_stolen", Warning)
	codeOperatorExpiring     = declare("operator_certificate_expiring", Warning)
	codeTokenExpiring        = declare("token_expiring", Warning)
	codeTokenExpired         = declare("token_expired", Warning)
	codeRuleUnmatchable      = declare("rule_unmatchable", Warning)
	codeRuleMatchesProxy     = declare("rule_matches_proxy", Warning)
	codeSecretMissing        = declare("secret_missing", Critical)
	codeSecretNotSwitched    = declare("secret_not_switched", Notice)
	codeSecretNotRetired     = declare("secret_not_retired", Notice)
	codeSecretWrong          = declare("secret_wrong", Critical)
	codeKerberosRefused      = declare("kerberos_refused", Notice)

	codeHTTPSOrderFailed  = declare("https_order_failed", Critical)
	codeHTTPSNameUnusable = declare("https_name_unusable", Warning)
	codeHTTPSNotListening = declare("https_not_listening", Warning)
	codeHTTPListenerFull  = declare("http_listener_full", Notice)

	codePoolDown          = declare("pool_down", Critical)
	codePoolLastGroup     = declare("pool_last_group", Warning)
	codePoolUnchecked     = declare("pool_unchecked", Warning)
	codeChecksDisagree    = declare("checks_disagree", Warning)
	codeChecksPaused      = declare("checks_paused", Critical)
	codeAddressesOutdated = declare("addresses_outdated", Critical)
	codeAliasUnresolved   = declare("alias_unresolved", Warning)

	codeSecondaryBehind     = declare("secondary_behind", Warning)
	codeSecondaryUnaudited  = declare("secondary_unaudited", Notice)
	codeSecondaryBroken     = declare("secondary_incomplete", Warning)
	codeCatalogHeld         = declare("catalog_held", Warning)
	codeSerialReused        = declare("serial_reused", Warning)
	codeClosedZonePublished = declare("closed_zone_published", Notice)
	codeZoneLeftOut         = declare("zone_left_out", Notice)
	codeZoneMoveWaiting     = declare("zone_move_waiting", Notice)
	codeZoneFollowsOwn      = declare("zone_follows_secondary", Notice)
	codeTransferFailed      = declare("transfer_failed", Warning)
	codePrimaryKeysDiffer   = declare("primary_keys_differ", Warning)
	codeZoneExpired         = declare("zone_expired", Critical)
	codeRestoreUnfinished   = declare("restore_unfinished", Warning)
	codeCatalogBlocked      = declare("catalog_blocked", Warning)
	codeZoneIncompatible    = declare("zone_incompatible", Warning)

	codeZoneIncomplete = declare("zone_incomplete", Notice)
	codeRecordsHidden  = declare("records_hidden", Notice)
	codeGuardHidden    = declare("guard_hidden", Notice)
	codeWeakAlgorithm  = declare("weak_algorithm", Notice)

	codeZonesNotExamined = declare("zones_not_examined", Notice)
	codeDelegationWrong  = declare("delegation_wrong", Warning)
	codeChildZoneBogus   = declare("child_zone_bogus", Warning)

	codeDNSSECInvalid      = declare("dnssec_invalid", Critical)
	codeDNSSECRefused      = declare("dnssec_version_refused", Warning)
	codeDNSSECUnverified   = declare("dnssec_unverified", Notice)
	codeSignaturesExpiring = declare("signatures_expiring", Critical)
	codeWrongDS            = declare("wrong_ds", Critical)
	codeDSSeenRevoked      = declare("ds_seen_revoked", Warning)
	codeRolloverWaiting    = declare("rollover_waiting", Warning)

	codeWriterConflict     = declare("writer_conflict", Warning)
	codeUpdatesRefused     = declare("updates_refused", Warning)
	codeLeasesOverdue      = declare("leases_overdue", Warning)
	codePTROutdated        = declare("ptr_outdated", Warning)
	codeChangeNotUndone    = declare("change_not_undone", Warning)
	codeChangePartlyUndone = declare("change_partly_undone", Warning)
	codeFormerNameServer   = declare("former_name_server", Warning)
	codeMovedNameServer    = declare("moved_name_server", Warning)
	codeMNAMEOutdated      = declare("mname_outdated", Notice)

	codePublicAddressMissing = declare("public_address_missing", Warning)
)
