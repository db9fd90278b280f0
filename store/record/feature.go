package record

// features describes to users what each feature level enables. Every op, setting and behavior that
// users can request has an entry.
var features = []struct {
	level uint16
	name  string
}{
	{Level4, "DNSSEC signing (dnssec=)"},
	{Level4, "restoring deleted zones (zone undelete)"},
	{Level4, "comments and disabled records"},
	{Level4, "users, and tokens with access rules"},
	{Level5, "zone guards (guard=)"},
	{Level5, "changes that need confirmation (--confirm)"},
	{Level5, "generated addresses (POOL, ALIAS)"},
	{Level5, "client-specific responses (views)"},
	{Level5, "users with access rules, and second factors"},
	{Level5, "date serials that skip all of today's serials after cluster recover"},
	{Level6, "health checks that follow redirects (redirects=)"},
	{Level6, "ALIAS records that follow views and access rules"},
	{Level6, "names that exist while their POOL or ALIAS has no address"},
	{Level6, "failover in spite of guards"},
	{Level6, "zones that move between catalogs without interruption (member=)"},
	{Level6, "validation of zones that other servers sign (dnssec-validation=)"},
	{Level6, "owners and leases of records (--owner, --expires), and access rules for own records"},
	{Level6, "PTR records that follow addresses (reverse=auto)"},
	{Level7, "reasons of changes that are long or have letters outside ASCII"},
	{Level7, "access rules that share names or impose a lease (--shared, --expires)"},
	{Level7, "4,096 tokens, users, keys and access rules; rules for several zones, and for the name of a token (self)"},
	{Level7, "owners, leases, comments and disabled records in the history, and in undo and rollback"},
	{Level7, "revoking operator certificates (certificate revoke)"},
	{Level7, "loads that keep automatic PTR records and the DS records of child zones"},
	{Level7, "guards that count records replaced by leased ones as removed"},
	{Level7, "zones that automatic PTR records do not use (reverse=exclude)"},
	{Level7, "overriding only owners or only guards (force=owner, force=guard), and leases for single steps of a transaction"},
	{Level7, "updates with Kerberos (keytab import, --principal, --realm)"},
	{Level8, "details of undos that are filtered for each reader of the history"},
	{Level8, "the number for `eider undo` in the result of a change (change=)"},
	{Level8, "restores that keep the signatures of zones with POOL, ALIAS or views"},
	{Level8, "key rollovers that remember a step of the clocks across restarts"},
	{Level8, "the history of settings, access and members (changes --all)"},
	{Level8, "new secrets for tokens (token rotate)"},
	{Level9, "the list and the revocation of node certificates (certificate list, certificate revoke)"},
	{Level9, "settings for all nodes (config set)"},
	{Level9, "automatic HTTPS (https enable)"},
	{Level9, "reversing a replacement of a zone that exceeds its journal"},
	{Level9, "replacing the secret (key switch-secret), also a lost one (key adopt-secret)"},
	{Level10, "secondaries for all zones or a catalog (connect --all-zones, --catalog; feed=; acl add --members)"},
	{Level10, "guards that refuse child zones and delegations that hide their records"},
	{Level10, "access rules with --narrow, which `eider connect router` writes"},
	{Level10, "replacing the CA and the secret together (cluster rekey)"},
	{Level11, "votes that are bound to disks, so that a replaced host cannot help to elect a leader"},
	{Level11, "the daily verification of delegations, and that after dnssec ds-seen"},
	{Level11, "a mark on promoted zones that outlasts the history (zone promote)"},
	{Level11, "the list of connected secondaries, and catalogs that a restore holds back"},
	{Level11, "one undo for many changes of a zone (undo --since)"},
	{Level11, "alerts and heartbeats (alert add)"},
	{Level11, "warnings about stolen keys after a rekey (key list-stolen, key accept-stolen)"},
	{Level11, "a TTL of 20 seconds for the name of `eider https`"},
	{Level11, "a name that follows the working nodes (zone mname --follow-nodes)"},
	{Level11, "views that keep their signatures if one change restores and deletes their zone"},
	{Level12, "upgrades that do not wait for members that have never started"},
	{Level13, "the history of DS records (dnssec ds-seen), name servers that count as secondaries, and lasting holds of catalogs"},
	{Level14, "guards on removals that ignore the leases of a DHCP server"},
	{Level14, "access rules for addresses that do not apply to some keys (acl add --except-key)"},
	{Level14, "rules with --shared that let a writer repeat existing records, as domain controllers do"},
	{Level14, "DNS updates into a view (acl add --allow update --view)"},
	{Level14, "a longer history in busy zones, and changes by people that stay listed beyond it"},
	{Level14, "failed queries to a parent zone in dnssec status"},
	{Level15, "access rules that end with their zone"},
	{Level15, "loads that bring the owners of a dump in one change"},
	{Level15, "views that a TSIG key selects"},
	{Level15, "the refusal of changes that break the signatures of another server"},
}

// FeaturesUpTo returns the features that become available when the feature level rises from one
// level to another.
func FeaturesUpTo(from, to uint16) (names []string) {
	for _, f := range features {
		if from < f.level && f.level <= to {
			names = append(names, f.name)
		}
	}
	return names
}
