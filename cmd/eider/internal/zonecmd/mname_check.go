package zonecmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// rrsetReader returns the records of a name and type in one zone, which may not exist yet.
type rrsetReader func(record.Name, record.Type) (record.RRset, error)

// zoneReader returns the reader of an existing zone.
func zoneReader(ctx context.Context, node *client.Client, apex record.Name) rrsetReader {
	return func(name record.Name, t record.Type) (set record.RRset, err error) {
		if !name.In(apex) {
			return set, nil
		}
		_, err = node.Records(ctx, client.Filter{Zone: apex, Owner: name, Type: t}, func(r history.Record) error {
			data, err := zonefile.ParseRData(t, r.RData)
			set.TTL, set.Data = r.TTL, append(set.Data, data)
			return err
		})
		return set, err
	}
}

// newZoneReader returns the reader of the zone that ops create.
func newZoneReader(ops []record.Op) rrsetReader {
	return func(name record.Name, t record.Type) (set record.RRset, _ error) {
		if t == record.TypeNS && name.Equal(ops[0].Owner) {
			return record.RRset{Data: ops[0].Data[1:]}, nil
		}
		for _, op := range ops {
			if op.Kind == record.OpAdd && op.Type == t && op.Owner.Equal(name) {
				set.Data = append(set.Data, op.Data...)
			}
		}
		return set, nil
	}
}

func (read rrsetReader) addresses(name record.Name) (list []netip.Addr, _ error) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		set, err := read(name, t)
		if err != nil {
			return nil, err
		}
		for _, data := range set.Data {
			addr, _ := netip.AddrFromSlice(data)
			list = append(list, addr)
		}
	}
	return list, nil
}

// checkName returns an error if a name at or below the apex is a name server of the zone, or if the
// zone would not answer with its addresses.
func (p soaPrimary) checkName(ctx context.Context, node *client.Client, read rrsetReader) error {
	servers, err := read(p.apex, record.TypeNS)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(servers.Data, func(data []byte) bool { return p.name.Equal(record.Name(data)) }) {
		return fmt.Errorf("%s is a name server; choose an unused name", p.name)
	}
	for name := p.name; !name.Equal(p.apex); name = name.Parent() {
		_, err := node.Zone(ctx, name)
		var refused *client.RequestError
		switch {
		case err == nil:
			return fmt.Errorf("%s belongs to the child zone %s; choose an unused name in %s itself", p.name, name, p.apex)
		case !errors.As(err, &refused) || refused.Status != http.StatusNotFound:
			return err
		}
		for t, owner := range map[record.Type]record.Name{record.TypeNS: name, record.TypeDNAME: name.Parent()} {
			set, err := read(owner, t)
			if err != nil {
				return err
			}
			if len(set.Data) > 0 {
				return fmt.Errorf("the %s record of %s would hide the addresses of %s; choose another name",
					zonefile.TypeString(t), owner, p.name)
			}
		}
	}
	return nil
}

// noteWildcard prints a notice if the name has taken the place of the addresses of a wildcard. It
// ignores errors, since the change has succeeded.
func (p soaPrimary) noteWildcard(c *cli.Context, read rrsetReader) {
	for name := p.name; name.In(p.apex) && !name.Equal(p.apex); name = name.Parent() {
		wildcard := "\x01*" + name.Parent()
		if addresses, _ := read.addresses(wildcard); len(addresses) > 0 {
			output.Notice(c, "the addresses of %s do not apply to %s, since it gets its own", wildcard, p.name)
			return
		}
	}
}
