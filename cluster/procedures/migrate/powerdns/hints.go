package powerdns

import (
	"context"
	"net/netip"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// autoHintRecord is an SVCB or HTTPS record with `ipv4hint=auto` or `ipv6hint=auto`, which PowerDNS
// replaces by the addresses of the target.
type autoHintRecord struct {
	row
	origin record.Name // origin of a relative target
}

func hasAutoHint(kind, content string) bool {
	isBinding := strings.EqualFold(kind, "HTTPS") || strings.EqualFold(kind, "SVCB")
	return isBinding && (strings.Contains(content, "ipv4hint=auto") || strings.Contains(content, "ipv6hint=auto"))
}

// addAutoHints writes the records with automatic hints of a zone whose other records are in the
// spool from offset start. The hints become the current addresses of the target; if `svc-autohints`
// is off, they are removed.
func (r *reader) addAutoHints(d *domain, start int64) {
	if len(d.autoHintRecords) == 0 {
		return
	}

	addresses := map[record.Name][]netip.Addr{}
	if r.isOn("svc-autohints") && r.spool.flush() == nil {
		text, _ := r.spool.from(start)(context.Background()) //nolint:errcheck // the import reads the same text and reports the error
		_, _ = zonefile.Read(strings.NewReader(string(text)), zonefile.Options{
			Form:   zonefile.RFC1035,
			Part:   true,
			Unread: func(zonefile.Unread) error { return nil },
		}, func(rr zonefile.RR) error {
			if a, ok := netip.AddrFromSlice(rr.Data); ok && rr.Type.IsGenerated() {
				addresses[rr.Name.Lower()] = append(addresses[rr.Name.Lower()], a)
			}
			return nil
		})
	}

	for _, h := range d.autoHintRecords {
		words := strings.Fields(h.content)
		target, err := zonefile.ParseName(h.name)
		if len(words) > 1 && words[1] != "." {
			if !strings.HasSuffix(words[1], ".") && h.origin != "" && h.origin != record.Root {
				words[1] += "." + h.origin.String()
			}
			target, err = zonefile.ParseName(words[1])
		}
		if err != nil {
			r.reportInvalid(d, h.name, err)
			continue
		}

		h.content = replaceAutoHints(words, addresses[target.Lower()])

		if r.isOn("svc-autohints") {
			r.plan.Difference(d.at, "`eider record set`, when the addresses change",
				"%s records with automatic hints: the hints become the current addresses and are not updated automatically", h.kind)
		} else {
			r.plan.Difference(d.at, "`eider record set`, to add hints",
				"%s records with automatic hints: the hints are removed, as `svc-autohints` is off", h.kind)
		}
		r.addRecord(d, h.row)
	}
	d.autoHintRecords = nil
}

// replaceAutoHints joins the words of a record, with the addresses of their family in place of
// "ipv4hint=auto" and "ipv6hint=auto". A hint without addresses is omitted.
func replaceAutoHints(words []string, addresses []netip.Addr) string {
	var params []string
	for _, w := range words {
		family, isAuto := strings.CutSuffix(w, "hint=auto")
		if !isAuto {
			params = append(params, w)
			continue
		}

		var list []string
		for _, a := range addresses {
			if a.Is4() == (family == "ipv4") {
				list = append(list, a.String())
			}
		}
		if len(list) > 0 {
			params = append(params, family+"hint="+strings.Join(list, ","))
		}
	}
	return strings.Join(params, " ")
}
