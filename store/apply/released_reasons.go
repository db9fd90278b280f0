package apply

import (
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// releasedTexts are the messages of releases up to 0.3.0, whose nodes store them as replicated
// state. Below level 6, this release must produce the same bytes. NEVER CHANGE THEM.
var releasedTexts = [...]string{
	record.ReasonInternal:       "%s",
	record.ReasonOpWithoutOwner: "%v names no owner",
	record.ReasonUnknownOp:      "unknown %v",
	record.ReasonBadMarker:      "%v names the root, and a time if that is what it is about",
	record.ReasonNoZoneIDs:      "the cluster has used up all its zone ids",
	record.ReasonCatalogSigned:  "the cluster signs %[1]v, and no catalogs; `eider zone set %[1]v dnssec=off` ends that first",
	record.ReasonZoneIsProducer: "the zone %[1]v is a catalog of this cluster's; it ceases to be by eider zone set %[1]v catalog=",
	record.ReasonCatalogRole:    "%.20q is no role of a catalog; there are %s and %s",
	record.ReasonCatalogSecondary: "the zone %[1]v is secondary, so it lists what its primary says; " +
		"`eider zone set %[1]v primaries=` makes it a primary one",
	record.ReasonCatalogName:    "the name %v is too long for a catalog",
	record.ReasonCatalogMembers: "the catalog %v has members; take them out first: eider zone set MEMBER member=",
	record.ReasonCatalogInUse: "the zone %[1]v holds names below zones.%[1]v; " +
		"a catalog lists none but members of this cluster, so remove them first",
	record.ReasonCatalogRecords:  "%[1]v is a catalog, which lists its members by itself: eider zone set MEMBER member=%[1]v",
	record.ReasonCatalogOfItself: "%v cannot be a member of itself",
	record.ReasonNoCatalog:       "%[1]v is no catalog of this cluster's; `eider zone set %[1]v catalog=producer` makes it one",
	record.ReasonCatalogMove: "%v is moving from the catalog %v to %v; " +
		"try again after the secondaries have transferred both catalogs",
	record.ReasonNoZone:            "the cluster has no zone %[1]v; create it first: eider zone create %[1]v",
	record.ReasonNotInZone:         "%v is not inside the zone %v",
	record.ReasonNoZoneOf:          "no zone of the cluster holds %v; create its zone first: eider zone create %v",
	record.ReasonBadIndependentOps: "a change of so many ops that are each on their own, or with preconditions",
	record.ReasonNotIndependent:    "%v of %v stands in a change of its own",
	record.ReasonLastNS:            "%v would be left without a name server; add another NS before removing the last",
	record.ReasonGuardSize:         "the rules take %d octets, at most %d are kept",
	record.ReasonGuardName:         "the name of the rule %q is too long below %v",
	record.ReasonGuardUnmet:        "the rule %q cannot be kept: %v has no such record; add one first",
	record.ReasonGuardKeeps: "%v keeps the rule %q%s, and %v would have no such record left: " +
		"bring another in the same change. People may go over the rule with --force",
	record.ReasonGuardRemovals: "%[1]v keeps the rule %[2]q%[3]s, and %[4]d of its %[5]d RRsets would have gone within an hour. " +
		"`eider zone history %[1]v` shows who removes them; people may go over the rule with --force",
	record.ReasonGuardDelete: "%[1]v keeps the rules %[2]q%[3]s, so it is not deleted. " +
		"People may go over them: eider zone delete --force %[1]v",
	record.ReasonNotImport:   "%v of %v does not stand beside zones that are imported",
	record.ReasonZoneExisted: "the zone %v exists, or was there and was deleted",
	record.ReasonImportApex:  "the zone %v must have an SOA and an NS at its apex",
	record.ReasonImportName:  "a name in %v is longer than %d octets",
	record.ReasonImportOwner: "an RRset of %v has two owners",
	record.ReasonImportOrder: "the RRsets of %v are out of order",
	record.ReasonLocalType:   "%v is no type that other servers know",
	record.ReasonNeedsLevel:  "%v needs feature level %d",
	record.ReasonViewsUnsigned: "%[1]v is signed elsewhere, so other answers for some clients would have no signatures; " +
		"`eider dnssec enable %[1]v` has the cluster sign it",
	record.ReasonNoView:          "there is no view %[1]s; make it first: eider view set %[1]s PREFIX",
	record.ReasonViewCNAME:       "%v would have a CNAME in view %s and other records, and a CNAME must stand alone",
	record.ReasonViewAddresses:   "%v would have a POOL or an ALIAS in view %s and other addresses, and it makes all of them",
	record.ReasonNameViews:       "%v would have records for %d views, at most %d are allowed",
	record.ReasonViewSignature:   "the signatures of %v in a view do not say of which",
	record.ReasonOtherSignatures: "signatures of other types for %v %v",
	record.ReasonNoViewRRset:     "there is no %v %v in view %s to sign",
	record.ReasonLoadWithoutID:   "a load without an id",
	record.ReasonLoadOpen:        "the load %x is open already",
	record.ReasonNoLoad:          "the load %x is not open: it was never begun, or ended, or %d younger ones began",
	record.ReasonEmptyLoad:       "a load of %v brings %v without owner or data",
	record.ReasonLoadNotSigned:   "the cluster did not sign %v when this load began",
	record.ReasonCatalogLoad: "%[1]v is a catalog, which lists its members by itself; " +
		"take them out, then its role, before another content is loaded: eider zone set %[1]v catalog=",
	record.ReasonLoadCount:    "the load of %v has %d records, %d were sent",
	record.ReasonLoadUnsigned: "the cluster signs %v since this load began; load it again",
	record.ReasonLoadSigned:   "the cluster signs %v no more since this load began; load it again",
	record.ReasonLoadSOA:      "the zone %v must have one SOA at its apex, and there is none or more than one",
	record.ReasonLoadNS:       "the zone %v must have an NS at its apex",
	record.ReasonOtherLoad:    "%v is not the zone %v, which is loaded",
	record.ReasonGenerated: "the addresses of %[1]v are made from its %[2]v, so no others are set there. " +
		"Change that: eider record set %[1]v %[2]v %.100[3]s; or remove it first: eider record remove %[1]v %[2]v",
	record.ReasonGeneratedNS: "%v has a %v, and a name server needs addresses that stay; give it A and AAAA records",
	record.ReasonOneSource:   "%v would have %d %v records; it has one, which names all addresses",
	record.ReasonOtherSource: "%[1]v has a %[2]v; remove it first: eider record remove %[1]v %[2]v",
	record.ReasonSecondSource: "%[1]v has another %[2]v, and one is allowed; " +
		"put this in its place: eider record set %[1]v %[2]v %.100[3]s",
	record.ReasonBesideCNAME:     "%[1]v has a CNAME, which must stand alone; remove it first: eider record remove %[1]v CNAME",
	record.ReasonSourceDelegated: "%v is delegated to other servers, so %v cannot have a %v here",
	record.ReasonSourceOfNS:      "%v is a name server of %v, which needs addresses that stay; give it A and AAAA records",
	record.ReasonSourceUnsigned: "%[1]v is signed elsewhere, so no addresses are made here for a POOL or an ALIAS; " +
		"`eider dnssec enable %[1]v` has the cluster sign it",
	record.ReasonSourceAndCNAME:     "%v has a %v and a CNAME, which must stand alone",
	record.ReasonBadRemake:          "%v has a name and nothing else",
	record.ReasonBadAnnotation:      "%v has a type of data, comments and no flags",
	record.ReasonBadComments:        "comments of %v %v: %v",
	record.ReasonAnnotationSize:     "the comments and disabled records of %v %v would take %d octets, at most %d are kept",
	record.ReasonBadDisabled:        "%v %v: %v",
	record.ReasonNoSuchZone:         "the cluster has no zone %v",
	record.ReasonBadObserve:         "%v has a subject and two observations, and nothing else",
	record.ReasonBadObservation:     "what was observed of %s is none: %v",
	record.ReasonObservationChanged: "something else is known of %s by now",
	record.ReasonObservations:       "%d observations are kept already; use fewer checks, or the same for more names",
	record.ReasonAddWithoutData:     "ADD of %v %v without data",
	record.ReasonSecondRecord: "%[1]v would have %[2]d %[3]v records; " +
		"one is allowed, so remove or replace the one there: eider record set %[1]v %[3]v TARGET",
	record.ReasonSecondSOA:         "%v would have %d SOA records; a zone has one",
	record.ReasonNoSOA:             "%v has lost its SOA",
	record.ReasonRemoveWithoutData: "REMOVE of %v %v without data; remove the RRset instead",
	record.ReasonRemoveSOA:         "the SOA of %v cannot be removed; delete the zone, or add another SOA",
	record.ReasonPreWithoutOwner:   "a precondition names no owner",
	record.ReasonNoRRset:           "there is no %v %v",
	record.ReasonRRsetExists:       "there is a %v %v",
	record.ReasonOtherRData:        "%v %v holds other data",
	record.ReasonNoName:            "%v owns no data",
	record.ReasonNameExists:        "%v owns data",
	record.ReasonUnknownPre:        "unknown precondition %d",
	record.ReasonPreZoneExists:     "the zone %v exists",
	record.ReasonOtherSerial:       "the zone %v has serial %d, not %d",
	record.ReasonUndeleteNone:      "the zone %v is there, and no deleted one of that name is kept",
	record.ReasonUndeleteExists: "the zone %[1]v was made again since; " +
		"`eider zone diff %[1]v %[2]d` shows what is different, and `eider zone rollback %[1]v %[2]d` brings the deleted content back",
	record.ReasonNoDeleted: "no deleted zone %[1]v is kept; " +
		"`eider zone list --deleted` shows those that are, and `eider restore --zone %[1]v FILE` brings one back from a backup",
	record.ReasonNoDeletedSerial: "no zone %v that was deleted at serial %d is kept; `eider zone list --deleted` shows those that are",
	record.ReasonRollbackNoZone:  "the cluster has no zone %[1]v; `eider zone undelete %[1]v` brings a deleted one back",
	record.ReasonRollbackNew:     "the content of %v was made by this very change, so there is none to go back from",
	record.ReasonRollbackCatalog: "%v is a catalog, which lists its members by itself, so no other content takes its place",
	record.ReasonNoVersion:       "no content of %v that ended with serial %d is kept any more",
	record.ReasonSetRecords:      "%v %v would have %d records, at most %d are allowed",
	record.ReasonSetSize:         "%v %v would take %d octets, more than fit one DNS message",
	record.ReasonMetaType:        "%v is a meta-type and cannot be stored",
	record.ReasonSOAOwner:        "an SOA belongs at the apex %v, not at %v",
	record.ReasonDSAtApex:        "a DS at the apex %v belongs into the parent zone (RFC 4035 section 2.4)",
	record.ReasonApexCNAME: "%v is the apex of a zone, which has other data, and a CNAME must stand alone; " +
		"give it A and AAAA records",
	record.ReasonCNAMEBeside: "%[1]v has other data; " +
		"a CNAME must stand alone, so remove that first: eider record remove --name %[1]v",
	record.ReasonBelowNewDNAME: "there are names below %v, which a DNAME would hide",
	record.ReasonNSAndDNAME:    "%v cannot have both NS and DNAME below the apex",
	record.ReasonNameTypes:     "%v has %d types, at most %d are allowed",
	record.ReasonBelowDNAME:    "%v is below the DNAME at %v",
	record.ReasonSignedType:    "an RRSIG cannot cover %v",
	record.ReasonTTL:           "a TTL of %d seconds is over the limit of %d (RFC 2181 section 8)",
	record.ReasonSecondary: "%[1]v is a secondary zone, its content comes from its primaries; " +
		"`eider zone set %[1]v primaries=` makes it a primary one",
	record.ReasonNoSecondary:     "%v is not a secondary zone any more",
	record.ReasonTransferMissing: "what the primary of %v removes is not there",
	record.ReasonTransferSerial:  "the primary of %v brings serial %d, which is not after %d",
	record.ReasonSecondaryLocal: "the zone %[1]v has a POOL, an ALIAS or records of views, which no primary sends, " +
		"so the first transfer would drop them; remove them first, `eider zone dump %[1]v` shows them behind `;$`",
	record.ReasonBadSetting:         "%v belongs to no name, and has no TTL and no flags",
	record.ReasonSetCluster:         "the cluster a state belongs to cannot be set",
	record.ReasonSetUnconfirmed:     "which changes are on trial cannot be set",
	record.ReasonSettingChanged:     "setting %d has another value by now",
	record.ReasonBadZoneSetting:     "%v has a number, and no zone beside its owner, no TTL and no flags",
	record.ReasonSetAttributesID:    "which notes a zone has cannot be set",
	record.ReasonSetRemovals:        "what went of a zone lately cannot be set",
	record.ReasonSignerSetting:      "setting %d of a zone belongs to who signs it",
	record.ReasonSerialSize:         "a serial has 4 octets, not %d",
	record.ReasonZoneSettingChanged: "setting %d of the zone %v has another value by now",
	record.ReasonSignerOp:           "%v of %v %v by who signs the zone stands in no signing change",
	record.ReasonSignerType:         "the cluster signs %v and makes its %v records itself",
	record.ReasonClusterKey:         "this %v is of a key that the cluster signs %v with; `eider dnssec roll` replaces it",
	record.ReasonClusterKeys:        "%v has %v records of keys that the cluster signs it with; add and remove the others one by one",
	record.ReasonBadTouch:           "%v has an apex and nothing else",
	record.ReasonSignedViewNone: "%v is signed, so clients of view %s cannot be told that %v is not there; " +
		"give it a zone of its own, with `eider acl add --allow query`",
	record.ReasonSignedViewType: "%v is signed, so a name has the same types for all clients: " +
		"%v has %v in view %s, and would have none for everybody else",
	record.ReasonSignedViewAddress: "%v is signed, so a name has the same types for all clients: " +
		"the %v of %v in view %s would have no effect, since the name has no such address outside of views; add one first",
	record.ReasonSigningNoSerial:    "a signing change does not say for which serial",
	record.ReasonSigningNotMoved:    "no change of this entry moved %v",
	record.ReasonSigningOp:          "%v stands in a signing change",
	record.ReasonNotSigning:         "%v stands in no signing change",
	record.ReasonSignNoRRset:        "there is no %v %v to sign",
	record.ReasonSigningOtherZone:   "a signing change of another zone is about %v",
	record.ReasonUnconfirmedTime:    "a change is on trial for %v at the most",
	record.ReasonUnconfirmedNoZone:  "only a change of zones can be undone by itself",
	record.ReasonUnconfirmedSize:    "the change is about too many zones or settings to be undone by itself; make several of it",
	record.ReasonUnconfirmedLimit:   "%d changes are on trial already; `eider confirm` lists yours",
	record.ReasonUnconfirmedContent: "what %v had is too large to be kept, so this could not be undone",
	record.ReasonUnconfirmedSetting: "this change of %v cannot be undone by itself: %s",
	record.ReasonViewApexCNAME: "%v is the apex of a zone, which has other data in view %s, too, and a CNAME must stand alone; " +
		"give it an ALIAS",
	record.ReasonViewBelowNewDNAME: "there are names below %v in view %s, which a DNAME would hide",
	record.ReasonViewBelowDNAME:    "%v is below the DNAME at %v in view %s",
	record.ReasonZoneExists:        "the zone %v exists already",
	record.ReasonZoneApex:          "the zone %v needs an SOA and at least one NS",
	record.ReasonCatalogDelete: "the catalog %v has members, which its consumers would delete; " +
		"take them out first: eider zone set MEMBER member=",
	record.ReasonSettingValues:        "%d values for one setting",
	record.ReasonSettingSize:          "the value of a setting has %d octets; from 1 to %d are allowed",
	record.ReasonImportTTL:            "%v has a TTL over the limit",
	record.ReasonImportSOA:            "%v has an SOA too many",
	record.ReasonImportDS:             "%v has a DS at its apex",
	record.ReasonImportSetSize:        "%v has an RRset that is too large",
	record.ReasonImportTypes:          "%v has too many types at one name",
	record.ReasonImportCNAME:          "%v has a CNAME beside other data",
	record.ReasonImportSecond:         "%v has two records where one is allowed",
	record.ReasonImportNSDNAME:        "%v has NS and DNAME at one name",
	record.ReasonImportDNAME:          "%v has names below a DNAME",
	record.ReasonUnsigned:             "the zone could not be signed after this change, which is not done and may be repeated",
	record.ReasonUnsignedFor:          "the zone could not be signed after this change, which is not done and may be repeated: %v",
	record.ReasonUnconfirmedSigning:   "signing begins and ends in steps that resolvers have to see",
	record.ReasonUnconfirmedPrimaries: "its primaries bring another content",
	record.ReasonUnconfirmedCatalog:   "other servers follow a catalog at once",
	record.ReasonCutShort:             "bad encoding: cut short",
	record.ReasonTrailing:             "bad encoding: %d octets too many",
	record.ReasonCommentCount:         "bad encoding: more comments counted than there are octets",
	record.ReasonOpRecords:            "an op has %d records, at most %d are allowed",
	record.ReasonOpRData:              "bad rdata: %d octets, at most %d are allowed",
	record.ReasonObservationShort:     "bad encoding: an observation with too few octets",
	record.ReasonObservationState:     "bad encoding: an observation with an unknown state or author",
	record.ReasonObservationAddress:   "bad encoding: an observation with an address that is none",
	record.ReasonObservationOrder:     "bad encoding: an observation with addresses out of order, or too many",
	record.ReasonObservationEmpty:     "bad encoding: an observation with neither a state nor addresses, or with both",
	record.ReasonWarnOtherDS: "%[1]v has DS records for it that are not the cluster's: %[2]s; " +
		"with them resolvers refuse whatever answers for its names next: eider record remove %[3]v DS",
	record.ReasonWarnDS: "no DS of %[1]v leads to a key that it shows, " +
		"so resolvers that validate refuse the zone until one does: eider record remove %[1]v DS",
	record.ReasonWarnNotStored:     "the content that went is larger than all that is kept of such, so it cannot be brought back",
	record.ReasonWarnZoneExisted:   "the zone exists, or was there and was deleted",
	record.ReasonWarnDNSSECRecords: "records of DNSSEC in what was loaded were left out: the cluster signs the zone",
	record.ReasonWarnUnsigned: "%v is now unsigned: " +
		"the loaded signatures come from another signer and do not match addresses that a POOL, an ALIAS or a view changes here. " +
		"Before clients query the zone, remove its DS from the parent zone, or let the cluster sign it with the same keys",
	record.ReasonWarnPoolTTL: "clients keep the addresses of %v for %d seconds, also when they are down; " +
		"a TTL of 60 lets them go sooner",
	record.ReasonWarnSerial:       "the serial given is not after the zone's, which was counted up instead",
	record.ReasonWarnMember:       "it was a member of %v, which is no catalog of this cluster's any more",
	record.ReasonWarnUnconfirmed:  "it is undone at %s unless confirmed: eider confirm %s",
	record.ReasonWarnSignedDigest: "the zone is signed, so no ZONEMD was made; who signs it makes one",
	record.ReasonWarnOldDigest: "the ZONEMD the zone came with was for another serial, and went; " +
		"`eider zone set %v zonemd=sha384` has one made with each change",
	record.ReasonWarnLargeDigest: "the zone is too large for a ZONEMD with each change, so it has none",
	record.ReasonWarnExists:      "the zone exists",
	record.ReasonWarnDeleted:     "the zone was there and was deleted",
	record.ReasonNameEmpty:       "not a domain name: it is empty; the root is written \".\"",
	record.ReasonNameLabelEmpty:  "not a domain name: %q has an empty label",
	record.ReasonNameLabelLong:   "not a domain name: a label of %q has %d octets, at most %d are allowed",
	record.ReasonNameLong:        "not a domain name: %.40q... is longer than %d octets",
	record.ReasonNameEscape:      "not a domain name: %q has a bad escape; \\DDD takes three digits up to 255",
	record.ReasonWireLabel:       "not a domain name: label type %#02x in wire form",
	record.ReasonWireEnd:         "not a domain name: wire form has no end within %d octets",
	record.ReasonSetHeader:       "not an encoded RRset: %d octets",
	record.ReasonSetOwner:        "not an encoded RRset: owner cut short",
	record.ReasonSetOwnerName:    "not an encoded RRset: owner: not a domain name",
	record.ReasonSetRData:        "not an encoded RRset: rdata cut short",
	record.ReasonSetTrailing:     "not an encoded RRset: %d octets too many",
	record.ReasonRDataLong:       "bad rdata: %s of %d octets, at most %d are allowed",
	record.ReasonRDataSize:       "bad rdata: %s takes %d octets, not %d",
	record.ReasonRDataShort:      "bad rdata: %s takes at least %d octets, not %d",
	record.ReasonRDataName:       "bad rdata: %s: %v",
	record.ReasonRDataString:     "bad rdata: %s: a character-string is cut short",
	record.ReasonRDataCut:        "bad rdata: %s is cut short",
	record.ReasonRDataTrailing:   "bad rdata: %s has %d octets too many",
	record.ReasonViewRData:       "bad rdata: VIEW is no record of a view",
	record.ReasonViewTTL:         "bad rdata: a TTL of %d seconds is over the limit of %d",
	record.ReasonViewNothing:     "bad rdata: %s takes no data",
	record.ReasonBadRData:        "bad rdata: %v",
	record.ReasonViewSOA:         "a zone has one SOA, the same in all views",
	record.ReasonViewType:        "%s records are the same in all views",
	record.ReasonPoolOption:      "%.40q stands before a check; first comes check=, as in check=https:/health",
	record.ReasonPoolElseFirst: "no address stands before an else of a POOL; " +
		"for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	record.ReasonPoolTwice: "a POOL has the address %v twice",
	record.ReasonPoolEmpty: "a POOL without addresses; " +
		"for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	record.ReasonPoolElseLast:  "nothing stands behind the last else of a POOL; write an address there, or nothing",
	record.ReasonPoolAddresses: "a POOL has %d addresses, at most %d are allowed",
	record.ReasonPoolGroups:    "a POOL has %d groups of addresses, at most %d are allowed",
	record.ReasonPoolWeight: "%.20[1]q behind %[2]v* is no weight: a whole number from 0 to %[3]d; " +
		"with %[2]v*9 and another address*1 nine clients in ten get %[2]v",
	record.ReasonPoolAddress:   "%.80q is no address; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	record.ReasonPoolMapped:    "%s is an address of IPv4; write it as %v",
	record.ReasonPoolLinkLocal: "%s is an address of one link alone, and clients are elsewhere",
	record.ReasonPoolMulticast: "%s is no address of one server",
	record.ReasonAliasRData:    "bad rdata: ALIAS takes one name",
	record.ReasonPoolText:      "bad rdata: the POOL %.80q is kept as %.80q",
	record.ReasonCheckEmpty:    "check= says nothing; for example check=https:/health or check=tcp:443",
	record.ReasonCheckTwice:    "a check has %s= twice",
	record.ReasonCheckPath:     "a check of TCP has no path, and %.80q has; for example check=tcp:443",
	record.ReasonCheckServer: "%.80q names a server, and a check goes to the addresses of the POOL; " +
		"write check=%s:/health name=www.example.org",
	record.ReasonCheckKind: "%.40q is no check; there are tcp:PORT, http:/PATH and https:/PATH",
	record.ReasonCheckPathText: "the path of a check has up to %d printable characters without quotes, semicolons and backslashes; " +
		"write others as %%3B",
	record.ReasonCheckPort:       "%.40q has no port from 1 to 65535; for example check=tcp:443",
	record.ReasonCheckTCPOption:  "%.40q says nothing for a check of TCP, which only connects",
	record.ReasonCheckName:       "%.80q is no name to ask a server for; for example name=www.example.org",
	record.ReasonCheckStatus:     "%.40q is no status of HTTP; for example status=200 or status=200-399",
	record.ReasonCheckWord:       "the word of a check has from 1 to %d printable characters without quotes, semicolons and backslashes",
	record.ReasonCheckRedirects:  "redirects=%.40s is not a number from 0 to %d; for example redirects=3",
	record.ReasonCheckEvery:      "every=%.40s is no time from %v to %v in whole seconds; for example every=10s",
	record.ReasonCheckOption:     "%.40q is no part of a check; there are name=, status=, word=, redirects= and every=",
	record.ReasonGuardJSON:       "rules of a zone that cannot be read: %v",
	record.ReasonGuardEmpty:      "rules of a zone without any rule",
	record.ReasonGuardCount:      "a zone keeps at most %d rules",
	record.ReasonGuardPercent:    "removals are from 1 to 100 %%, not %d",
	record.ReasonGuardBy:         "rules of a zone by nobody who could set them",
	record.ReasonGuardText:       "the rule %.40q is not printable",
	record.ReasonGuardTypes:      "the rule %.40q names %d types; from 1 to %d are allowed",
	record.ReasonMemberJSON:      "a membership that cannot be read: %v",
	record.ReasonGroupLong:       "a group has at most %d octets",
	record.ReasonMemberLabel:     "a label has at most %d octets",
	record.ReasonOriginJSON:      "an origin that cannot be read: %v",
	record.ReasonOriginLabel:     "the label in a catalog has from 1 to %d octets",
	record.ReasonSerialPolicy:    "%.40q is no serial policy; there are %s, %s and %s",
	record.ReasonJournalCount:    "%d diffs, at most %d are kept of a zone",
	record.ReasonJournalAge:      "an age of %d seconds, at most %d are kept",
	record.ReasonJournalBytes:    "%d octets, at most %d are kept of a zone",
	record.ReasonJournalSize:     "bad encoding: bounds of a journal of %d octets",
	record.ReasonAnnotationLong:  "bad encoding: a note of %d octets, at most %d are allowed",
	record.ReasonCommentsLong:    "the comments take %d octets, at most %d are kept with an RRset",
	record.ReasonSubjectKind:     "%.80q is neither an address nor a name",
	record.ReasonSubjectText:     "%.80q is written as %.80q",
	record.ReasonImportCut:       "not an encoded RRset: cut short",
	record.ReasonImportLabel:     "not a domain name: the owner %x",
	record.ReasonImportCase:      "not a domain name: the owner %x is not in lower case",
	record.ReasonImportType:      "not an encoded RRset: %v",
	record.ReasonImportEmpty:     "not an encoded RRset: no records, or signatures",
	record.ReasonImportUnsorted:  "not an encoded RRset: %v out of order",
	record.ReasonDigestAlgorithm: "%.40q is no digest of zones; there are sha384 and sha512",
	record.ReasonInvalid:         "invalid value",
}

// textsBeforeKept are those of the first release, for feature levels below level 4.
var textsBeforeKept = map[record.ReasonNumber]string{
	record.ReasonApexCNAME:    "%v has other data; a CNAME must stand alone",
	record.ReasonCNAMEBeside:  "%v has other data; a CNAME must stand alone",
	record.ReasonBesideCNAME:  "%v has a CNAME, which must stand alone; remove it first",
	record.ReasonSecondRecord: "%[1]v would have %[2]d %[3]v records; one is allowed, so remove or replace the one there",
}

// releasedText returns a reason as these releases store it.
func releasedText(level uint16, cause error) string {
	var r *record.Reason
	if !errors.As(cause, &r) {
		return cause.Error()
	}
	text := releasedTexts[r.Number]
	if first, ok := textsBeforeKept[r.Number]; ok && level < revisedTextsLevel {
		text = first
	}
	args := slices.Clone(r.Args)
	for i, a := range args {
		if err, ok := a.(error); ok {
			args[i] = releasedText(level, err)
		}
	}
	return fmt.Sprintf(text, args...)
}

// guardAuthor is the author of a guard, which these releases append as a clause, if it is known.
type guardAuthor string

func (a guardAuthor) String() string {
	if a == "" {
		return ""
	}
	return ", set by " + string(a)
}
