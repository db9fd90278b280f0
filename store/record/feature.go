package record

// features describes to users what each feature level enables. Every op, setting and behavior that
// users can request has an entry.
var features = []struct {
	level uint16
	name  string
}{
	{version4, "DNSSEC signing (dnssec=)"},
	{version4, "restoring deleted zones (zone undelete)"},
	{version4, "comments and disabled records"},
	{version4, "users, and tokens with access rules"},
	{version5, "zone guards (guard=)"},
	{version5, "changes that need confirmation (--confirm)"},
	{version5, "generated addresses (POOL, ALIAS)"},
	{version5, "client-specific responses (views)"},
	{version5, "users with access rules, and second factors"},
	{version5, "date serials that skip all of today's serials after cluster recover"},
	{version6, "health checks that follow redirects (redirects=)"},
	{version6, "ALIAS records that follow views and access rules"},
	{version6, "names that exist while their POOL or ALIAS has no address"},
	{version6, "failover in spite of guards"},
	{version6, "zones that move between catalogs without interruption (member=)"},
	{version6, "validation of zones that other servers sign (dnssec-validation=)"},
	{version6, "owners and leases of records (--owner, --expires), and access rules for own records"},
	{version6, "PTR records that follow addresses (reverse=auto)"},
	{version7, "reasons of changes that are long or have letters outside ASCII"},
	{version7, "access rules that share names or impose a lease (--shared, --expires)"},
	{version7, "4,096 tokens, users, keys and access rules; rules for several zones, and for the name of a token (self)"},
	{version7, "owners, leases, comments and disabled records in the history, and in undo and rollback"},
	{version7, "revoking operator certificates (certificate revoke)"},
	{version7, "loads that keep automatic PTR records and the DS records of child zones"},
	{version7, "guards that count records replaced by leased ones as removed"},
	{version7, "zones that automatic PTR records do not use (reverse=exclude)"},
	{version7, "overriding only owners or only guards (force=owner, force=guard), and leases for single steps of a transaction"},
	{version7, "updates with Kerberos (keytab import, --principal, --realm)"},
	{version8, "details of undos that are filtered for each reader of the history"},
	{version8, "the number for `eider undo` in the result of a change (change=)"},
	{version8, "restores that keep the signatures of zones with POOL, ALIAS or views"},
	{version8, "key rollovers that remember a step of the clocks across restarts"},
	{version8, "the history of settings, access and members (changes --all)"},
	{version8, "new secrets for tokens (token rotate)"},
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

// releases maps feature levels to their newest release. Update it with each release.
var releases = map[uint16]string{3: "28f9352", 4: "f154247", 5: "f4d0e8bb", 6: "ff0ed9c0", 7: "d73e73e3"}

// Release returns the newest release whose highest feature level is level, or "".
func Release(level uint16) string { return releases[level] }
