package main

import "github.com/miekg/dns"

// task is a kind of work, and the way in which the operator of each server does it.
type task struct {
	name  string // tasks that build on each other have the same part before a slash
	title string
	data  *siteData
	ways  ways

	setUp   func(*site) error // runs before the first turn, if set
	prepare func(*site) error // runs before each turn, if set
	await   func(*site) error // waits for delayed work of the server, if set
	verify  verifier          // nil if only the exit status shows a failure
	isOnce  bool              // a round has one turn, since the work is slow or cannot be repeated
}

// ways has a command or an HTTP request by server; see site.run.
type ways map[string]string

const (
	knotc      = "knotc -s knot.sock -t 0 -b "
	rndc       = "rndc -c rndc.conf "
	nsdControl = "nsd-control -c nsd.conf "
	pdnsutil   = "pdnsutil --config-dir=. "

	powerDNSAPI = "/api/v1/servers/localhost"
	updateLines = " <<< server 127.0.0.1 $PORT; zone s0.test; update add $NEW.s0.test 60 A 192.0.2.77; send"
	patchRRset  = "PATCH " + powerDNSAPI + `/zones/s0.test. {"rrsets": [{"name": "$NEW.s0.test.", "type": "A", "ttl": 60, ` +
		`"changetype": "REPLACE", "records": [{"content": "192.0.2.77", "disabled": false}]}]}`
)

// sameFor returns the ways of Eider and of peers that have the same interface.
func sameFor(way string, peers ...string) ways {
	all := ways{"eider": way}
	for _, peer := range peers {
		all[peer] = way
	}
	return all
}

// reading returns the ways to print all records of a zone.
func reading(eider, zone string) ways {
	return ways{"eider": eider + " " + zone, "knot": knotc + "zone-read " + zone, "powerdns": pdnsutil + "list-zone " + zone}
}

// reloading returns the ways to serve the new content of the file of fileZone. NSD is missing, since
// it reloads in new processes, and the CPU time of the old ones is lost.
func reloading(eider string) ways {
	return ways{
		"eider": eider + " file.test=file.test.zone", "knot": knotc + "zone-reload file.test", "bind": rndc + "reload file.test",
		"powerdns": pdnsutil + "load-zone file.test file.test.zone",
	}
}

// everydayTasks are the rows of the table. Of the tasks with the same data, those that change it come
// last, so that work which a server puts off does not count for a read.
var everydayTasks = []task{
	{
		name: "version", title: "`version`", data: fewZones, verify: prints(".", 1),
		ways: ways{"eider": "eider version", "knot": "knotc -V", "bind": "named -v", "nsd": "nsd -v", "powerdns": "pdnsutil --version"},
	},
	{
		name: "status", title: "`status`", data: fewZones, verify: prints("\n", 1),
		ways: ways{"eider": "eider status", "knot": knotc + "status", "bind": rndc + "status", "nsd": nsdControl + "status"},
	},
	{
		name: "query", title: "`query`", data: fewZones, verify: prints("192.0.2.1", 1),
		ways: ways{
			"eider": "eider query @127.0.0.1:$PORT ns1.s0.test A", "knot": "kdig @127.0.0.1 -p $PORT ns1.s0.test A",
			"bind": "dig @127.0.0.1 -p $PORT ns1.s0.test A",
		},
	},
	{
		name: "list-name", title: "`record list` of one name", data: fewZones, verify: prints("192.0.2.1", 1),
		ways: ways{"eider": "eider record list ns1.s0.test", "knot": knotc + "zone-read s0.test ns1"},
	},
	{
		name: "list-small", title: "`record list` of a small zone", data: fewZones, verify: prints(hostPrefix, smallZoneHosts),
		ways: reading("eider record list --zone", "s0.test"),
	},
	{
		name: "http-get-small", title: "PowerDNS API: get a small zone", data: fewZones, verify: prints(hostPrefix, smallZoneHosts),
		ways: sameFor("GET "+powerDNSAPI+"/zones/s0.test.", "powerdns"),
	},
	{
		name: "add", title: "`record add`", data: fewZones, verify: serves("$NEW.s0.test.", dns.TypeA),
		ways: ways{
			"eider": "eider record add $NEW.s0.test 60 A 192.0.2.77", "bind": "nsupdate" + updateLines,
			"knot":     knotc + "<<< zone-begin s0.test; zone-set s0.test $NEW 60 A 192.0.2.77; zone-commit s0.test",
			"powerdns": pdnsutil + "add-record s0.test $NEW A 60 192.0.2.77",
		},
	},
	{
		name: "update", title: "DNS UPDATE with `knsupdate`", data: fewZones, verify: serves("$NEW.s0.test.", dns.TypeA),
		ways: sameFor("knsupdate"+updateLines, "knot", "bind", "powerdns"),
	},
	{
		name: "http-patch", title: "PowerDNS API: set an RRset", data: fewZones, verify: serves("$NEW.s0.test.", dns.TypeA),
		ways: sameFor(patchRRset, "powerdns"),
	},
	{
		name: "http-change", title: "Eider's API: set an RRset", data: fewZones, verify: serves("$NEW.s0.test.", dns.TypeA),
		ways: ways{
			"eider": "POST /eider/v1/changes " +
				`{"ops": [{"do": "replace", "name": "$NEW.s0.test.", "type": "A", "records": ["192.0.2.77"]}]}`,
			"powerdns": patchRRset,
		},
	},
	{
		name: "create", title: "`zone create`", data: fewZones, verify: serves("$NEW.test.", dns.TypeSOA),
		ways: ways{
			"eider": "eider zone create $NEW.test", "powerdns": pdnsutil + "create-zone $NEW.test ns1.$NEW.test",
			"knot": knotc + "<<< conf-begin; conf-set zone[$NEW.test]; conf-set zone[$NEW.test].file $DATA/s0.test.zone; conf-commit",
			"bind": rndc + `addzone $NEW.test {type primary; file "$DATA/s0.test.zone";};`,
		},
	},
	{
		name: "http-create", title: "PowerDNS API: create a zone", data: fewZones, verify: serves("$NEW.test.", dns.TypeSOA),
		ways: sameFor("POST "+powerDNSAPI+`/zones {"name": "$NEW.test.", "kind": "Native", "nameservers": ["ns1.test."]}`, "powerdns"),
	},
	{
		name: "sign", title: "sign a small zone", data: fewZones, verify: serves("s$TURN.test.", dns.TypeDNSKEY),
		ways: ways{
			"eider": "eider zone set s$TURN.test dnssec=on", "powerdns": pdnsutil + "secure-zone s$TURN.test",
			"knot": knotc + "<<< conf-begin; conf-set zone[s$TURN.test].dnssec-signing on; conf-commit",
		},
	},
	{
		name: "load-small", title: "`zone load` of a small zone after 90,000 changes of records", data: fewZones,
		setUp: (*site).fillHistory, prepare: (*site).editFile, verify: serves("$NEW.file.test.", dns.TypeA),
		await: (*site).awaitCheckpoint, isOnce: true, ways: reloading("eider zone load"),
	},

	{
		name: "list-large", title: "`record list` of 50,000 records", data: largeZone, verify: printsEach(hostPrefix),
		ways: reading("eider record list --zone", fileZone),
	},
	{
		name: "dump", title: "`zone dump` of 50,000 records", data: largeZone, verify: printsEach(hostPrefix),
		ways: reading("eider zone dump", fileZone),
	},
	{
		name: "axfr", title: "AXFR of 50,000 records to `kdig`", data: largeZone, verify: transfersAll,
		ways: sameFor("kdig @127.0.0.1 -p $PORT +noall +stats file.test AXFR", "knot", "bind", "nsd", "powerdns"),
	},
	{
		name: "http-get-large", title: "PowerDNS API: get 50,000 records", data: largeZone, verify: printsEach(hostPrefix),
		ways: sameFor("GET "+powerDNSAPI+"/zones/file.test.", "powerdns"),
	},
	{
		name: "search-records", title: "PowerDNS API: search in 50,000 records", data: largeZone, verify: prints("ns1.file.test", 1),
		ways: sameFor("GET "+powerDNSAPI+"/search-data?q=*192.0.2.1*", "powerdns"),
	},
	{
		name: "check-large", title: "`zone check` of 50,000 records", data: largeZone,
		ways: ways{
			"eider": "eider zone check file.test.zone", "knot": "kzonecheck -o file.test file.test.zone",
			"bind": "named-checkzone -i local file.test file.test.zone", "nsd": "nsd-checkzone file.test file.test.zone",
		},
	},
	{
		name: "backup", title: "`backup` of 50,000 records", data: largeZone, verify: savesAll,
		ways: ways{"eider": "eider backup ./$NEW", "knot": knotc + "zone-backup +backupdir $NEW"},
	},
	{
		name: "replace", title: "`zone replace` of 50,000 records, of which one is new", data: largeZone,
		prepare: (*site).editFile, verify: serves("$NEW.file.test.", dns.TypeA), ways: reloading("eider zone replace"),
	},
	{
		name: "load-large", title: "`zone load` of 50,000 records", data: largeZone,
		prepare: (*site).editFile, verify: serves("$NEW.file.test.", dns.TypeA),
		await: (*site).awaitCheckpoint, isOnce: true, ways: reloading("eider zone load"),
	},

	{
		name: "zone-list", title: "`zone list` of 5,000 zones", data: hostedZones, verify: printsEach(".test"),
		ways: ways{
			"eider": "eider zone list", "knot": knotc + "zone-status +role +serial", "nsd": nsdControl + "zonestatus",
			"powerdns": pdnsutil + "list-all-zones",
		},
	},
	{
		name: "http-zones", title: "PowerDNS API: list 5,000 zones", data: hostedZones, verify: printsEach(`"kind"`),
		ways: sameFor("GET "+powerDNSAPI+"/zones", "powerdns"),
	},
	{
		name: "search-zones", title: "PowerDNS API: search in 5,000 zones", data: hostedZones, verify: prints("ns1.s0.test", 1),
		ways: sameFor("GET "+powerDNSAPI+"/search-data?q=*ns1.s0.test*", "powerdns"),
	},
	{
		name: "page-zones", title: "Eider's API: list 5,000 zones with their states", data: hostedZones, verify: printsEach(`"serial"`),
		ways: ways{"eider": "GET /eider/v1/zones?states=1&limit=10000", "powerdns": "GET " + powerDNSAPI + "/zones"},
	},
	{
		name: "page-search", title: "Eider's API: search in 5,000 zones", data: hostedZones, verify: prints("ns1.s0.test", 1),
		ways: ways{
			"eider":    "GET /eider/v1/rrsets?details=1&limit=2000&q=ns1.s0.test",
			"powerdns": "GET " + powerDNSAPI + "/search-data?q=*ns1.s0.test*",
		},
	},
	{
		name: "check-zones", title: "`zone check` of 5,000 files", data: hostedZones,
		ways: ways{"eider": "eider zone check $DATA", "knot": "knotc -c knot.conf zone-check", "bind": "named-checkconf -z named.conf"},
	},

	{
		name: "import", title: "`import` of 1,000 zones with a key each", data: importedZones, isOnce: true,
		setUp: (*site).writeNamedConf, verify: serves("i0.test.", dns.TypeSOA),
		ways: ways{"eider": "eider import --yes --no-compare named.conf"},
	},
}
