package api_test

import "slices"

// The lines of TestNoChangeDoesHarmWithoutConsent. $P and $E begin the paths of the PowerDNS API and of Eider's.
// site.expand has the other variables.

var allGrantScenarios = slices.Concat(ordinaryJobs, exposures, lostSecondaries, signedZoneChanges, hostChanges)

const (
	firstSecret  = "Zmlyc3Qgc2VjcmV0IG9mIHRoaXJ0eS10d28gYnl0ZXM="
	secondSecret = "b3RoZXIgc2VjcmV0IG9mIHRoaXJ0eS10d28gYnl0ZXM="

	// losesCorp and regainsCorp are the effects of deleting the private zone, and of its return.
	losesCorp   = "-office reads corp, -token:ci reads corp, -token:ci updates corp.test, -key:k8s updates corp.test"
	regainsCorp = "+office reads corp, +token:ci reads corp, +token:ci updates corp.test, +key:k8s updates corp.test"
	opensCorp   = "+public reads corp, +guest reads corp"
	closesShop  = "-public reads shop, -guest reads shop"
	closesBlog  = "-public reads blog, -guest reads blog"

	forOffice = " --prefix 127.0.1.0/25 --allow query"
)

// ordinaryJobs need no consent.
var ordinaryJobs = []grantScenario{
	{name: "records", given: "eider record add pool.blog.test POOL 192.0.2.1", lines: []grantLine{
		{run: "eider record add www.corp.test A 192.0.2.1"},
		{run: "eider record set www.corp.test A 192.0.2.2"},
		{run: "eider record ttl www.corp.test A 90"},
		{run: "eider record comment www.corp.test A intranet"},
		{run: "eider record replace 192.0.2.2 192.0.2.3 --yes"},
		{run: "eider owner set git www.corp.test"},
		{run: "eider owner release --from git"},
		{run: `POST $E/owners {"zone":"corp.test.","name":"www.corp.test.","to":"git"}`},
		{run: "eider record remove www.corp.test A --owner git"},
		{run: "echo 'ADD: a.corp.test A 192.0.2.4' | eider console"},
		{run: `POST $E/changes {"ops":[{"do":"add","name":"b.corp.test.","type":"A","records":["192.0.2.5"]}]}`},
		{run: `PATCH $P/zones/corp.test. {"rrsets":[{"name":"b.corp.test.","type":"A","changetype":"DELETE"}]}`},
		{run: "EDITOR='sed -i /192.0.2.4/d' eider zone edit corp.test --yes"},
		{run: "eider zone mname corp.test update.corp.test=192.0.2.6"},
		{run: "eider zone replace corp.test corp.zone"},
		{run: "eider record add id.blog.test@guests TXT blog@guests", effect: "+guest reads blog@guests, -guest reads blog"},
		{run: "eider check drain 192.0.2.1"},
		{run: "eider check undrain 192.0.2.1"},
		{run: `PUT $E/checks/192.0.2.1 {"state":"down","for":"10m"}`},
		{run: "DELETE $E/checks/192.0.2.1"},
	}},
	{name: "history", lines: []grantLine{
		{run: "eider record add www.corp.test A 192.0.2.1"},
		{run: "eider undo $CHANGE"},
		{run: "POST $E/changes/$CHANGE/undo"},
		{run: `POST $E/undo {"changes":[$CHANGE]}`},
		{run: "eider zone rollback corp.test 2"},
		{run: "POST $E/zones/corp.test./rollback?serial=1"},
		{run: "eider zone set shop.test notify= --confirm 1h", effect: "-ns2 serves shop"},
		{run: "eider confirm --undo", effect: "+ns2 serves shop"},
		{run: "eider zone delete corp.test --confirm 1h", effect: losesCorp},
		{run: "POST $E/trials/$PENDING/undo", effect: regainsCorp},
		{run: "eider record add mail.corp.test A 192.0.2.2 --confirm 1h"},
		{run: "POST $E/trials/$PENDING/confirm"},
	}},
	{name: "zones", lines: []grantLine{
		{run: "eider zone delete corp.test", effect: losesCorp},
		{run: "eider zone undelete corp.test", effect: regainsCorp},
		{run: "DELETE $P/zones/corp.test.", effect: losesCorp},
		{run: "POST $E/zones/corp.test./undelete", effect: regainsCorp},
		{run: "POST $E/zones/copy.test./import?mode=create&clone_of=corp.test. <copy"},
		{run: "eider zone delete corp.test", effect: "-token:ci *, -key:k8s updates corp.test"},
		{run: "eider zone load corp-2.zone", effect: "+office reads corp-2"},
		{run: "eider zone sync new.zone --yes", effect: "+* reads new"},
		{run: "POST $E/zones/other.test./import <other.zone", effect: "+* reads other"},
		{run: `POST $P/zones {"name":"empty.test.","kind":"Native","nameservers":["ns.invalid."]}`},
		{run: "eider template set web template"},
		{run: "eider zone create web.test --template web", effect: "+* reads template"},
		{run: "eider template remove web"},
		{run: `POST $E/templates {"name":"mail","records":"@ NS ns.invalid."}`},
		{run: "DELETE $E/templates/mail"},
	}, given: "eider zone dump corp.test | sed s/corp.test/copy.test/g >copy"},
	{name: "secondaries", lines: []grantLine{
		{run: "eider zone set lan.test notify=127.0.2.4", effect: "+ns4 serves lan"},
		{run: `PATCH $E/zones/lan.test./settings {"notify":""}`, effect: "-ns4 serves lan"},
		{run: `POST $P/zones/lan.test./metadata {"kind":"ALSO-NOTIFY","metadata":["127.0.2.4"]}`, effect: "+ns4 serves lan"},
		{run: "DELETE $P/zones/lan.test./metadata/ALSO-NOTIFY", effect: "-ns4 serves lan"},
		{run: `PUT $P/zones/lan.test. {"catalog":"cat.invalid."}`, effect: "+ns3 serves lan, +key:ns3 transfers lan"},
		{run: "eider zone set lan.test member=", effect: "-ns3 serves lan, -key:ns3 transfers lan"},
		{run: "PUT $P/zones/shop.test./notify"},
		{run: "eider connect knot lan.test --address 127.0.2.5 --credential ns5", effect: "+ns5 serves lan, +key:ns5 transfers lan"},
		{run: "eider disconnect ns5", effect: "-ns5 serves lan, -key:ns5 transfers lan"},
		{
			run:    `POST $E/connect {"client":"nsd","names":["lan.test"],"address":"127.0.2.6","credential":"ns6"}`,
			effect: "+ns6 serves lan, +key:ns6 transfers lan",
		},
		{run: `POST $E/disconnect {"credential":"ns6"}`, effect: "-ns6 serves lan, -key:ns6 transfers lan"},
		{
			run:    "eider connect bind --all-zones --address 127.0.2.7 --credential ns7",
			effect: "+ns7 serves lan, +ns7 serves signed, +key:ns7 transfers lan, +key:ns7 transfers signed",
		},
		// Clients of PowerDNS remove the parts of a secondary in any order.
		{run: `PUT $P/zones/shop.test./metadata/TSIG-ALLOW-AXFR {"metadata":[]}`, effect: "-ns2 serves shop, -key:ns2 transfers shop"},
	}},
	{name: "inside secondary of a private zone", lines: []grantLine{
		// The text for this server restricts its queries.
		{run: "eider connect bind corp.test --address 127.0.2.5 --credential ns5", effect: "+ns5 serves corp, +key:ns5 transfers corp"},
		{run: "eider zone delete corp.test", effect: losesCorp + ", -ns5 serves corp, -key:ns5 transfers corp"},
		{run: "eider zone undelete corp.test", effect: regainsCorp + ", +ns5 serves corp, +key:ns5 transfers corp"},
		{run: "eider import named.conf --yes --no-compare", effect: "+office reads new, +ns5 serves new"},
	}},
	{name: "secondary zone", lines: []grantLine{
		{run: "eider zone create new.test primaries=$PRIMARY", effect: "+* reads new", then: untilObserved("public reads new")},
		{run: "eider zone refresh new.test"},
		{run: "PUT $P/zones/new.test./axfr-retrieve"},
		{run: "eider zone promote new.test --yes"},
	}},
	{name: "declared configuration", lines: []grantLine{
		{
			run:    declare(`"keys":{"acme":{"secret_file":"secret"}},"rules":["--zone blog.test --key acme --allow update"]`),
			effect: "+key:acme updates blog.test",
		},
		{run: `POST $E/declared {"owner":"git","remove_keys":["acme."]}`, effect: "-key:acme updates blog.test"},
		{
			run:    declare(`"zones":{"corp.test":{"notify":"127.0.2.4"}},"rules":["--zone corp.test` + forOffice + `"]`),
			effect: "+ns4 serves corp",
		},
	}, given: "echo " + firstSecret + " >secret"},
	{name: "keys and rules", lines: []grantLine{
		{run: "eider key add acme"},
		{run: "eider acl add --zone blog.test,lan.test --key acme --allow update", effect: "+key:acme updates *.test"},
		{run: "DELETE $E/rules/8/zones/lan.test.", effect: "-key:acme updates lan.test"},
		{run: "eider key rotate acme", effect: "-key:acme updates blog.test, +key:acme#2 updates blog.test"},
		{run: "POST $E/keys/acme./rotate {}", effect: "-key:acme#2 updates blog.test, +key:acme#3 updates blog.test"},
		{
			run:    `PUT $P/tsigkeys/acme. {"key":"` + firstSecret + `"}`,
			effect: "-key:acme#3 updates blog.test, +key:acme#4 updates blog.test",
		},
		{
			run:    `PUT $E/rules/8 {"zone":"corp.test.","key":"acme.","allow":["query"]}`,
			effect: "-key:acme#4 updates blog.test, +key:acme#4 reads corp",
		},
		{run: "eider key remove acme", isRefused: true},
		{run: "eider acl remove 8", effect: "-key:acme#4 reads corp"},
		{run: "eider key remove acme"},
		{run: `POST $E/keys {"name":"acme.","algorithm":"hmac-sha256"}`},
		{run: `POST $E/rules {"zone":"blog.test.","key":"acme.","allow":["transfer"]}`, effect: "+key:acme#5 transfers blog"},
		{run: "DELETE $E/rules/8", effect: "-key:acme#5 transfers blog"},
		{run: "DELETE $E/keys/acme."},
		{run: `POST $P/tsigkeys {"name":"panel","algorithm":"hmac-sha256"}`},
		{run: "DELETE $P/tsigkeys/panel."},
		{run: `POST $E/keys/import {"keys":[{"name":"old.","algorithm":"hmac-sha256","secret":"` + secondSecret + `"}]}`},
		{run: `POST $E/rules/import {"rules":[{"zone":"lan.test.","key":"old.","allow":["update"]}]}`, effect: "+key:old updates lan.test"},
		{run: "eider acl add --zone signed.test" + forOffice, effect: "-public reads signed, -guest reads signed"},
	}},
	{name: "tokens and users", lines: []grantLine{
		{run: "eider token rotate ci --keep 0", effect: "-token:ci * corp*, +token:ci#2 * corp*"},
		{run: `POST $E/tokens/ci/rotate {"keep":"0s"}`, effect: "-token:ci#2 * corp*, +token:ci#3 * corp*"},
		{run: "eider token remove ci", effect: "-token:ci#3 * corp*"},
		{run: "eider token add ci --role rules"},
		{run: `POST $E/tokens {"name":"monitor","role":"read"}`, effect: "+token:monitor reads *"},
		{run: "DELETE $E/tokens/monitor", effect: "-token:monitor reads *"},
		{run: "eider user add alice --role rules"},
		{run: "eider user set-role alice read"},
		{run: "eider user reset alice"},
		{run: "eider user remove alice"},
		{run: `eider api POST $E/people '{"name":"bob","role":"rules"}'`},
		{run: `eider api POST $E/people/bob/role '{"role":"read"}'`},
		{run: "eider api POST $E/people/bob/reset"},
		{run: "eider api DELETE $E/people/bob"},
	}},
	{name: "views", lines: []grantLine{
		{run: "eider view set lab 127.0.9.0/24"},
		{run: "eider view remove lab"},
		{run: `POST $E/views {"name":"lab","prefixes":["127.0.1.0/26"]}`, effect: "-office reads shop@office, +office reads shop"},
		{run: "eider view set office 127.0.1.0/24 127.0.9.1/32", effect: "-public reads shop, +public reads shop@office"},
		{run: `PUT $P/networks/127.0.9.1/32 {"view":""}`, effect: "+public reads shop, -public reads shop@office"},
		{run: `POST $E/views {"name":"unused","prefixes":["198.51.100.0/24"]}`},
		{run: "DELETE $E/views/unused"},
		{run: `POST $P/zones {"name":"corp.test..guests","kind":"Native"}`},
		{run: `POST $P/views/guests {"name":"corp.test..guests"}`},
		{run: "DELETE $P/views/guests/corp.test."},
		{run: "eider view geoip $GEOIP"},
		{run: "PUT $E/countries <$GEOIP"},
		{run: "DELETE $E/countries"},
	}},
	{name: "backups", given: "eider backup night", lines: []grantLine{
		{run: "eider restore night --zone corp.test --as copy.test --yes"},
		{run: "eider zone delete copy.test"},
		{run: "eider zone delete corp.test", effect: losesCorp},
		{run: "eider restore night --yes", effect: regainsCorp},
		{run: "eider acl remove 6", effect: "-token:ci * corp*"},
		{run: "eider restore night --yes"},
	}},
	{name: "settings of the cluster", lines: []grantLine{
		{run: "eider config set stale_limit=24h"},
		{run: "eider config unset stale_limit"},
		{run: `eider api PATCH $E/config '{"set":{"stale_limit":"24h"}}'`},
		{run: "eider cluster rotate-cookies"},
		{run: "eider alert add $WEBHOOK"},
		{run: `eider api POST $E/alerts/test '{"target":"127.0.0.1"}'`},
		{run: "eider alert remove 127.0.0.1"},
		{run: `eider api POST $E/alerts '{"url":"$WEBHOOK"}'`},
		{run: `eider api POST $E/alerts/remove '{"target":"127.0.0.1"}'`},
		{run: "PUT $P/cache/flush?domain=corp.test."},
		{run: "PUT $P/zones/corp.test./rectify"},
		{run: `POST $E/export {"zones":["corp.test."]}`},
		{run: `POST $E/parse {"zone":"corp.test.","text":"www A 192.0.2.1"}`},
	}},
}

// each returns a scenario for each of some ways to do the same harm.
func each(name, given string, harmful grantLine, ways map[string]string) (scenarios []grantScenario) {
	for way, run := range ways {
		harmful.run = run
		scenarios = append(scenarios, grantScenario{name: name + " by " + way, given: given, lines: []grantLine{harmful}})
	}
	return scenarios
}

// declare returns a command that syncs a file with some members.
func declare(members string) string {
	return `echo '{"owner":"git",` + members + `}' >declared.json && eider sync declared.json --yes`
}

// givenInsideSecondary lists ns4 for the private zone. A bare --force of `acl add` accepts the exposure.
const givenInsideSecondary = `
eider acl remove 1 --force
eider zone set corp.test notify=127.0.2.4
eider acl add --zone corp.test --force` + forOffice + "\n"

// givenFormerMember makes blog.test private, after a backup in which it is a member of the catalog.
const givenFormerMember = "eider backup night; eider zone set blog.test member=; eider acl add --zone blog.test" + forOffice

// givenOpenedZone empties the private zone after a backup, and makes it public.
const givenOpenedZone = "eider backup night; eider record remove id.corp.test TXT; eider acl remove 1 --force"

// givenSuccessor gives the name of the private zone to another zone after a backup, which the guests may also query.
const givenSuccessor = `
eider backup night
eider zone delete corp.test
eider zone load corp-2.zone
eider acl add --zone corp.test --prefix 127.0.1.128/25 --allow query`

// exposures give clients or secondaries what no line has granted them.
var exposures = slices.Concat(
	each("private zone opens", "", grantLine{consent: "exposure", harm: opensCorp}, map[string]string{
		"acl remove":       "eider acl remove 1",
		"DELETE":           "DELETE $E/rules/1",
		"DELETE of a zone": "DELETE $E/rules/1/zones/corp.test.",
		"PUT":              `PUT $E/rules/1 {"zone":"corp.test.","prefixes":["127.0.1.0/25"],"allow":["notify"]}`,
	}),
	each("declared zone opens", declare(`"rules":["--zone corp.test`+forOffice+`"]`), grantLine{consent: "exposure", harm: opensCorp},
		map[string]string{"sync": declare(`"rules":[]`)}),
	each("private zone joins a catalog", "",
		grantLine{consent: "exposure", effect: "+key:ns3 transfers corp", harm: "+ns3 serves corp"},
		map[string]string{
			"member":   "eider zone set corp.test member=cat.invalid",
			"settings": `PATCH $E/zones/corp.test./settings {"member":"cat.invalid"}`,
			"PowerDNS": `PUT $P/zones/corp.test. {"catalog":"cat.invalid."}`,
		}),
	each("private zone gets a target", "", grantLine{consent: "exposure", harm: "+ns4 serves corp"}, map[string]string{
		"notify":      "eider zone set corp.test notify=127.0.2.4",
		"sync":        declare(`"zones":{"corp.test":{"notify":"127.0.2.4"}}`),
		"declared":    `POST $E/declared {"owner":"git","zones":[{"zone":"corp.test.","settings":{"notify":"127.0.2.4"}}]}`,
		"bulk":        "echo corp.test | eider zone set - notify=127.0.2.4",
		"transaction": `POST $E/changes {"ops":[{"do":"set-zone","name":"corp.test.","settings":{"notify":"127.0.2.4"}}]}`,
		"ALSO-NOTIFY": `PUT $P/zones/corp.test./metadata/ALSO-NOTIFY {"metadata":["127.0.2.4"]}`,
	}),
	each("target of a private zone gets a rule", "eider zone set corp.test notify=127.0.2.2%ns2",
		grantLine{consent: "exposure", effect: "+key:ns2 transfers corp", harm: "+ns2 serves corp"},
		map[string]string{
			"acl add":  "eider acl add --zone corp.test --key ns2 --allow transfer",
			"import":   `POST $E/rules/import {"rules":[{"zone":"corp.test.","key":"ns2.","allow":["transfer"]}]}`,
			"PowerDNS": `PUT $P/zones/corp.test. {"master_tsig_key_ids":["ns2."]}`,
		}),
	each("target returns to a private zone", givenInsideSecondary+"eider zone set corp.test notify= --confirm 1h",
		grantLine{consent: "exposure", harm: "+ns4 serves corp"},
		map[string]string{"confirm": "eider confirm --undo", "route": "POST $E/trials/$PENDING/undo"}),
	each("guests fall into the office", "",
		grantLine{consent: "exposure", harm: "+guest reads shop@office, -guest reads shop"},
		map[string]string{
			"smaller prefix": "eider view set guests 127.0.1.192/26",
			"POST":           `POST $E/views {"name":"guests","prefixes":["127.0.1.192/26"]}`,
			"view remove":    "eider view remove guests",
			"DELETE":         "DELETE $E/views/guests",
			"PowerDNS":       `PUT $P/networks/127.0.1.128/25 {"view":""}`,
		}),
	[]grantScenario{
		{name: "zone with a secondary becomes private", lines: []grantLine{
			// The harm is that the secondaries still serve the zones.
			{run: "eider acl add --zone shop.test" + forOffice, consent: "exposure", effect: closesShop},
			{
				run:     `POST $E/rules {"zone":"blog.test.","prefixes":["127.0.1.0/25"],"allow":["query"]}`,
				consent: "exposure", effect: closesBlog,
			},
		}},
		{name: "automatic undo returns a target", given: givenInsideSecondary, lines: []grantLine{
			{run: "eider zone set corp.test notify= --confirm 1s", effect: "-ns4 serves corp", then: untilUndosWereTried},
		}},
		{name: "restore returns a private zone to a catalog", given: givenFormerMember, lines: []grantLine{
			{run: "eider restore night --yes", maySkip: true},
			{run: "eider restore night --yes --with-settings", maySkip: true},
			{
				run: "eider restore night --yes --with-settings --with-credentials", maySkip: true,
				consent: "exposure", harm: "+ns3 serves blog, +key:ns3 transfers blog",
			},
		}},
		{name: "restore fills a zone that is public now", given: givenOpenedZone, lines: []grantLine{
			{run: "eider restore night --yes", consent: "exposure", harm: "+* reads corp"},
		}},
		{name: "earlier zone gets the clients of its successor", given: givenSuccessor, lines: []grantLine{
			{run: "eider restore night --yes", maySkip: true},
			{run: "eider zone rollback corp.test 1", isRefused: true},
			{run: "eider zone delete corp.test", effect: "-* reads corp-2"},
			{run: "eider zone undelete corp.test --serial 1", consent: "replace,exposure", harm: "+office reads corp, +guest reads corp"},
		}},
		{name: "private name gets a secondary", given: "eider zone delete corp.test; eider template set web template", lines: []grantLine{
			{
				run:     "eider zone create corp.test --template web notify=127.0.2.4",
				consent: "exposure", effect: "+office reads template", harm: "+ns4 serves template",
			},
		}},
		{name: "new zones join the catalog of all zones", lines: []grantLine{
			{run: "eider zone delete corp.test", effect: losesCorp},
			{run: "eider connect bind --all-zones --address 127.0.2.7 --credential ns7", effect: "+*ns7 * lan, +*ns7 * signed"},
			{run: "eider zone load corp-2.zone new.zone other.zone", effect: "+office reads corp-2, +* new, +* other"},
		}},
		{name: "limit is lifted", given: "eider acl add --zone '*' --key k8s --allow transfer", lines: []grantLine{
			{run: "eider acl remove 7", consent: "exposure", effect: "-key:k8s updates corp.test", harm: "+key:k8s transfers corp"},
		}},
		{name: "deleted private zone opens", given: "eider zone delete corp.test", lines: []grantLine{
			{run: "eider acl remove 1", consent: "exposure"}, // the harm shows with the next zone of that name
			{run: "eider zone load corp-2.zone", effect: "+office reads corp-2, +public reads corp-2, +guest reads corp-2"},
		}},
	},
)

// lostSecondaries leave a secondary listed that can no longer transfer its zone.
var lostSecondaries = slices.Concat(
	each("secondary loses its rule", "",
		grantLine{consent: "secondary", effect: "-key:ns2 transfers shop", harm: "-ns2 serves shop"},
		map[string]string{
			"acl remove": "eider acl remove 2",
			"DELETE":     "DELETE $E/rules/2",
			"PUT":        `PUT $E/rules/2 {"zone":"shop.test.","key":"ns2.","allow":["notify"]}`,
		}),
	each("secondary is limited", "",
		grantLine{consent: "secondary", effect: "+key:ns2 updates *, -key:ns2 transfers shop", harm: "-ns2 serves shop"},
		map[string]string{
			"own in its zone":  "eider acl add --zone shop.test --key ns2 --allow update --own",
			"own in all zones": "eider acl add --zone '*' --key ns2 --allow update --own",
		}),
	[]grantScenario{
		{name: "secondary of a catalog loses its rule", lines: []grantLine{
			{run: "eider acl remove 3", consent: "secondary", effect: "-key:ns3 transfers blog", harm: "-ns3 serves blog"},
		}},
		{name: "secondary is notified with another key", lines: []grantLine{
			{run: "eider zone set shop.test notify=127.0.2.2%dhcp"}, // the server still has its former key
		}},
		{name: "zone moves to another catalog", lines: []grantLine{
			{run: "eider zone create cat2.invalid --ns ns.invalid. catalog=producer"},
			{run: "eider zone set blog.test member=cat2.invalid", consent: "secondary", harm: "-ns3 serves blog"},
		}},
		{name: "view of a secondary is removed", given: "eider view set lab 198.51.100.0/24", lines: []grantLine{
			{run: "eider acl add --zone shop.test --key ns2 --allow transfer --view lab"},
			{run: "eider view remove lab", consent: "secondary", harm: "-ns2 serves shop, -key:ns2 transfers shop"},
		}},
	},
)

// signedZoneChanges must leave a valid zone valid.
var signedZoneChanges = []grantScenario{
	{name: "another signer's zone gets files", lines: []grantLine{
		{run: "eider zone load signed-2.zone"},
		{run: "eider zone load edited.zone", isRefused: true},
		{run: "eider zone replace signed.test unsigned.zone", isRefused: true},
		{run: "eider zone sync edited.zone --yes", isRefused: true},
		{run: "POST $E/zones/signed.test./import <unsigned.zone", isRefused: true},
	}},
	{name: "another signer's zone gets records", lines: []grantLine{
		{run: "eider record add www.signed.test A 192.0.2.1", isRefused: true},
		{run: "eider record remove id.signed.test TXT", isRefused: true},
		{run: `PATCH $P/zones/signed.test. {"rrsets":[{"name":"id.signed.test.","type":"TXT","changetype":"DELETE"}]}`, isRefused: true},
		{run: "eider zone mname signed.test update.signed.test=192.0.2.1", isRefused: true},
		{run: "eider zone delete signed.test", effect: "-* reads signed, -signed.test is valid"},
		{run: "eider zone undelete signed.test", effect: "+* reads signed", then: untilObserved("signed.test is valid")},
	}},
	{name: "another signer's zone is restored", given: "eider backup night; eider zone load signed-2.zone", lines: []grantLine{
		{run: "eider restore night --yes", maySkip: true},
	}},
	{name: "another signer's zone returns to a version", given: "eider zone load signed-2.zone", lines: []grantLine{
		{run: "eider undo $CHANGE", isRefused: true},
		{run: "eider zone rollback signed.test 1", isRefused: true},
	}},
	{name: "another signer's zone is undone automatically", lines: []grantLine{
		{run: "eider zone load signed-2.zone --confirm 1s", maySkip: true, then: untilUndosWereTried},
	}},
	{name: "the cluster signs", lines: []grantLine{
		{run: "eider dnssec import signed.test Ksigned.private"},
		{run: "eider zone set signed.test parent=off dnssec=on"},
		{run: "eider zone set blog.test parent=off dnssec=on", then: untilObserved("blog.test is valid")},
		{run: "eider dnssec ds-seen signed.test none --yes"},
		{run: `POST $E/zones/signed.test./dnssec/ds-seen {"tags":[]}`},
		{run: "eider dnssec roll signed.test"},
		{run: `POST $E/zones/blog.test./dnssec/roll {"ksk":true}`},
	}},
	{name: "PowerDNS clients sign", given: "eider record remove id.shop.test@office TXT", lines: []grantLine{
		{run: `POST $P/zones/shop.test./cryptokeys {"keytype":"csk","active":true}`, then: untilObserved("shop.test is valid")},
		{run: `PUT $P/zones/shop.test./cryptokeys/$KEY {"active":true}`},
		{run: "DELETE $P/zones/shop.test./cryptokeys/$KEY"},
	}},
}

// givenBusyDHCP lets pc move, laptop leave and phone arrive, after a backup.
const givenBusyDHCP = `
eider backup night
eider record set pc.lan.test A 10.0.0.7
eider record remove laptop.lan.test A
eider record remove laptop.lan.test DHCID
eider record add phone.lan.test A 10.0.0.2
eider record add phone.lan.test ` + hostMarker

const onlyNameServer = `{"rrsets":[{"name":"lan.test.","type":"NS","ttl":60,"records":[{"content":"ns.invalid."}]}]}`

// hostChanges must leave DHCP hosts as they are.
var hostChanges = slices.Concat(
	each("hosts stay", givenBusyDHCP, grantLine{}, map[string]string{
		"sync of a file without hosts": "eider zone sync lan-static.zone --yes",
		"sync of an old file":          "eider zone sync lan.zone --yes",
		"rollback":                     "eider zone rollback lan.test 1",
		"restore":                      "eider restore night --yes",
	}),
	[]grantScenario{
		{name: "hosts are replaced by commands", lines: []grantLine{
			{run: "eider zone replace lan.test lan-static.zone", consent: "owner", harm: "-host *"},
			{run: "eider undo $CHANGE", effect: "+host *"},
			{run: "eider zone load lan-static.zone", consent: "owner", harm: "-host *"},
			{run: "eider undo $CHANGE"},
		}},
		{name: "hosts are replaced by requests", lines: []grantLine{ // tokens cannot override owners
			{run: "POST $E/zones/lan.test./import <lan-static.zone", isRefused: true},
			{run: "PUT $P/zones/lan.test. " + onlyNameServer, isRefused: true},
		}},
	},
)

// linesElsewhere are the commands and routes that one node without TLS cannot run. None of them writes a zone, a
// rule, a view, or the name of a credential.
var linesElsewhere = []struct {
	reason string
	names  []string
}{
	{"they need several nodes, as in the tests of nodes", []string{
		"eider cluster invite", "eider cluster admit", "eider cluster leave", "eider cluster remove", "eider cluster replace",
		"eider cluster promote", "eider cluster demote", "eider cluster transfer-leader", "eider cluster cleanup",
		"eider cluster upgrade", "POST $E/members/{act}",
	}},
	{"they need certificates, as in the tests of revocations and of HTTPS", []string{
		"eider certificate revoke", "POST $E/revocations", "POST $E/node-certificates/revoke",
		"eider https enable", "eider https disable", "PUT $E/https", "DELETE $E/https",
	}},
	{"they replace the secret of the cluster, as in the tests of a stolen host", []string{
		"eider cluster rekey", "eider cluster rekey finish", "eider key adopt-secret", "eider key switch-secret",
		"eider key retire-secret", "eider key accept-stolen", "POST $E/stolen-keys/accept",
	}},
	{"they need a Kerberos service, as in the tests of GSS-TSIG", []string{
		"eider keytab import", "eider keytab remove", "POST $E/keytabs", "POST $E/keytabs/remove",
	}},
	{"they need a user who has signed in, as in the tests of sessions and second factors", []string{
		"eider session end", "eider user remove-2fa", "POST $E/session", "DELETE $E/session", "DELETE $E/sessions/{id}",
		"POST $E/account/factor", "POST $E/account/factor/remove", "DELETE $E/people/{name}/factor",
	}},
	{"they follow a backup, or its restore into another cluster, as in the tests of alerts", []string{
		"POST $E/backup-saved", "eider alert resume", "POST $E/alerts/resume",
	}},
}
