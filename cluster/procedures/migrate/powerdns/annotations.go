package powerdns

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// rawAnnotations holds the comments and disabled records of an RRset, unparsed.
type rawAnnotations struct {
	name, kind string
	disabled   []string // in zone file format
	comments   []record.Comment
}

// annotationsFor returns the comments and disabled records of an RRset, and creates the entry if
// necessary.
func (d *domain) annotationsFor(name, kind string) *rawAnnotations {
	key := strings.ToLower(strings.TrimSuffix(name, ".")) + " " + kind
	if d.annotations == nil {
		d.annotations = map[string]*rawAnnotations{}
	}
	if d.annotations[key] == nil {
		d.annotations[key] = &rawAnnotations{name: name, kind: kind}
	}
	return d.annotations[key]
}

// setClientData keeps the kind, the account and the custom metadata of a zone, for clients of the PowerDNS API.
func (r *reader) setClientData(z *plan.Zone, d *domain) {
	data := struct {
		Kind     string   `json:"kind,omitempty"`
		Account  string   `json:"account,omitempty"`
		Metadata metadata `json:"metadata,omitempty"`
	}{Account: d.account, Metadata: metadata{}}

	if (d.kind == "MASTER" || d.kind == "PRIMARY") && !z.IsNative {
		data.Kind = "Master"
	}

	for kind, values := range d.meta {
		if strings.HasPrefix(kind, "X-") {
			data.Metadata[kind] = values
		}
	}

	value, _ := json.Marshal(data) // strings cannot fail
	if len(value) > record.MaxSetting {
		r.plan.NotImported(d.at, "", "custom metadata of zone %s: longer than %d bytes in total", d.name, record.MaxSetting)
		data.Metadata = nil
		value, _ = json.Marshal(data)
	}

	if string(value) != "{}" {
		z.ClientData = value
	}
}

// annotationOps returns the operations that store the comments and disabled records of a zone. It
// adds remarks about invalid ones.
func (r *reader) annotationOps(d *domain, apex record.Name) (ops []record.Op) {
	for _, set := range d.annotations {
		owner, err := record.ParseName(set.name)
		isValidName := err == nil && owner.In(apex)
		t, ok := zonefile.ParseType(set.kind)
		if !isValidName || !ok || t.Meta() {
			r.plan.NotImported(d.at, "", "comments and disabled records of %s %s: invalid name or type for this zone", set.name, set.kind)
			continue
		}

		annotation := record.Annotation{Comments: set.comments}
		for _, line := range set.disabled {
			_, err := zonefile.Read(strings.NewReader("$ORIGIN .\n"+line),
				zonefile.Options{Name: "record", Form: zonefile.RFC1035, Origin: record.Root, Part: true}, func(rr zonefile.RR) error {
					annotation.TTL = rr.TTL
					annotation.Disabled = append(annotation.Disabled, rr.Data)
					return nil
				})
			if err != nil {
				r.plan.NotImported(d.at, "", "a disabled record of %s %s: %v", set.name, set.kind, err)
			}
		}
		if annotation.Empty() {
			continue
		}

		if size, err := annotation.Append(nil); err != nil || len(size) > record.MaxAnnotation {
			r.plan.NotImported(d.at, "", "comments and disabled records of %s %s: longer than %d bytes in total",
				set.name, set.kind, record.MaxAnnotation)
			continue
		}
		op, err := record.AnnotateOp(apex, owner, t, annotation.TTL, annotation.Comments, annotation.Disabled)
		if err != nil {
			r.plan.NotImported(d.at, "", "comments of %s %s: %v", set.name, set.kind, err)
			continue
		}
		ops = append(ops, op)
	}

	slices.SortFunc(ops, func(a, b record.Op) int {
		return cmp.Or(bytes.Compare(a.Name.Key(), b.Name.Key()), cmp.Compare(a.Type, b.Type))
	})
	return ops
}
