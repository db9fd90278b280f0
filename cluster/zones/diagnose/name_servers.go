package diagnose

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// NameServers returns a copy of the NS records at the apex of a zone. It has no data if the zone does
// not exist, or was never transferred.
func NameServers(view store.Reader, apex record.Name) record.RRset {
	out := record.RRset{Name: apex, Type: record.TypeNS}
	if zone, ok := record.ZoneAt(view, apex); ok {
		set := draft.RRsetIn(view, zone.ID, apex, record.TypeNS)
		out.TTL = set.TTL
		for _, data := range set.Data {
			if record.Name(data) != record.Root {
				out.Data = append(out.Data, bytes.Clone(data))
			}
		}
	}
	return out
}

// ReplacedNameServers returns a warning if new NS records keep none of a zone's name servers, or "".
func ReplacedNameServers(was record.RRset, next [][]byte) string {
	stays := func(data []byte) bool { return isNameServer(next, record.Name(data)) }
	if len(was.Data) == 0 || len(next) == 0 || slices.ContainsFunc(was.Data, stays) {
		return ""
	}
	return fmt.Sprintf("all name servers of %s (%s) are replaced by %s; if these belong to the previous provider, keep your own NS records",
		was.Name, serverNames(was.Data), serverNames(next))
}

func findReplacedServers(e *examination) {
	current := NameServers(e.view, e.zone.Apex)
	if text := ReplacedNameServers(earlier(e, current), current.Data); text != "" {
		e.report(e.zone.Apex, text, "")
	}
}

func serverNames(servers [][]byte) string {
	var names []string
	for _, data := range servers {
		names = append(names, strings.TrimSuffix(record.Name(data).Lower().String(), "."))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	list := itemList{names[:min(len(names), maxServersChecked)], len(names)}
	return list.join(", ")
}
