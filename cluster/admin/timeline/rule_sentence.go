package timeline

import (
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func ruleSentence(c change) string {
	switch was, is := decode[access.Rule](c); {
	case was.Allow != 0 && is.Allow != 0:
		return fmt.Sprintf("changed access rule %s, which now allows %s to %s", c.Name, ruleClient(&is), rulePermissions(&is))
	case is.Allow != 0:
		return fmt.Sprintf("allowed %s to %s", ruleClient(&is), rulePermissions(&is))
	case was.Allow != 0 && c.stored.After == "":
		return fmt.Sprintf("removed the permission of %s to %s", ruleClient(&was), rulePermissions(&was))
	}
	return ""
}

func joinAs[T any](items []T, format func(T) string) string {
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = format(item)
	}
	return joinWords(words)
}

func ruleClient(r *access.Rule) string {
	who := "any client"
	switch {
	case r.User != "":
		who = r.User
	case r.Group != "":
		who = "the group " + r.Group
	case r.Key != "":
		who = "the key " + r.Key.WithoutDot()
	case r.Token == access.AnyToken:
		who = "any token"
	case r.Token != "":
		who = "the token " + r.Token
	case r.Principal != "":
		who = "the principal " + string(r.Principal)
	case r.Realm != "":
		who = "any principal of " + r.Realm
	}
	if len(r.Prefixes) > 0 {
		who += " at " + joinAs(r.Prefixes, netip.Prefix.String)
	}
	if len(r.ExceptKeys) > 0 {
		who += " (except with the key " + joinAs(r.ExceptKeys, record.Name.WithoutDot) + ")"
	}
	return who
}

func rulePermissions(r *access.Rule) string {
	zones := "all zones"
	if r.Zone != access.EveryZone {
		zones = joinAs(r.Apexes(), record.Name.WithoutDot)
	}
	if r.Members {
		zones += " with all member zones"
	}

	var parts []string
	add := func(op access.Operation, text string) {
		if r.Allow&op != 0 {
			parts = append(parts, text)
		}
	}
	add(access.Update, "change "+ruleRecords(r, zones))
	add(access.Transfer, "transfer "+zones)
	add(access.Notify, "send NOTIFY for "+zones)
	add(access.Query, "query "+zones)

	text := joinWords(parts)
	if r.View != "" {
		text += " in the view " + r.View
	}
	if r.TLS {
		text += " over TLS"
	}
	if r.Own {
		text += " (own records only)"
	}
	if r.Narrow {
		text += " (reads no other names)"
	}
	return text
}

func ruleRecords(r *access.Rule, zones string) string {
	names := zones
	switch r.Match {
	case access.MatchExact:
		names = "the name " + r.Name.WithoutDot()
	case access.MatchSubtree:
		names = r.Name.WithoutDot() + " and the names below it"
	case access.MatchWildcard:
		names = "the names below " + r.Name.WithoutDot()
	case access.MatchLabel:
		names = "the names with the first label " + r.Name.WithoutDot() + " in " + zones
	case access.MatchSelf:
		names = "its own name in " + zones
	}
	if len(r.Types) > 0 {
		return joinAs(r.Types, zonefile.TypeString) + " records of " + names
	}
	return names
}
