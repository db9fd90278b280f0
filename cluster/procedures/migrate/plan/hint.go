package plan

// Alternatives to options of other servers.
const (
	SetLimits   = "`eider config set limits.KEY=VALUE`, or `limits` in the configuration"
	SetProxy    = "`eider config set proxy_from=PREFIXES`"
	Order       = "records have a fixed order; a `POOL` with weights distributes clients among addresses"
	SourceAddrs = "`source_addrs` of each node in the configuration"
)

// Remarks about catalogs, each with its alternative. The argument is the name of the catalog.
const (
	MemberSettings        = "catalog %s: transfer ACLs and NOTIFY targets of its member zones"
	MemberSettingsInstead = "`eider acl add --zone MEMBER --prefix PREFIX --allow transfer` and `eider zone set MEMBER notify=ADDR`"

	LocalCatalog        = "the members of catalog %s: Eider follows only catalogs that it transfers from a primary"
	LocalCatalogInstead = "`eider zone create ZONE primaries=ADDR` for each member"
)
