package api

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// disablingOps returns the ops of a step that disables or enables records, or removes disabled ones.
func (b *opBody) disablingOps(view operator.Reader) ([]record.Op, error) {
	op, err := b.target()
	if err != nil {
		return nil, err
	}
	if op.Data, err = parseRecords(op.Owner, op.Type, b.Records, b.Do == "enable"); err != nil {
		return nil, err
	}
	if len(op.Data) == 0 {
		return nil, endpoint.Invalidf("%s %s: %s requires records", b.Name, b.Type, b.Do)
	}
	stored := operator.ReadRRset(view, operator.ZoneOfRRset(view, op.Zone, op.Owner, op.Type), op.Owner, op.Type)
	for _, data := range op.Data {
		isServed, isDisabled := record.HasRData(op.Type, stored.Data, data), record.HasRData(op.Type, stored.Note.Disabled, data)
		text := fmt.Sprintf("%s %s %s", op.Owner, b.Type, zonefile.FormatRData(op.Type, data))
		switch {
		case b.Do == "remove-disabled" && isServed:
			return nil, endpoint.Invalidf("%s: the record is not disabled; use remove", text)
		case b.Do != "remove-disabled" && !isServed && !isDisabled:
			return nil, endpoint.Invalidf("%s: cannot %s a record that does not exist", text, b.Do)
		}
	}
	op.Kind, op.Flags = record.OpRemove, record.OpNoted
	op.TTL = stored.TTL
	if len(stored.Data) == 0 {
		op.TTL = stored.Note.TTL
	}
	switch b.Do {
	case "enable":
		op.Kind, op.Flags = record.OpAdd, record.OpNoted|record.OpKeepTTL
	case "disable":
		note, err := record.NoteOp(op.Zone, op.Owner, op.Type, op.TTL, nil, op.Data)
		return []record.Op{op, note}, err
	}
	return []record.Op{op}, nil
}

// permanent is the value of expires that ends the lease of a record without removing it.
const permanent = "never"

// leaseOps returns the ops that give the records of an op the lease of their step. The records keep
// their owners.
func (b *opBody) leaseOps(c *endpoint.Call, view operator.Reader, op *record.Op) (ops []record.Op, err error) {
	var end int64
	if b.Expires != permanent {
		lease, err := operator.ParseExpires(b.Expires)
		if err != nil {
			return nil, endpoint.Invalidf("%v, or %s", err, permanent)
		}
		end = c.AgreedTime().Add(lease).Unix() + 1
	}
	options, err := c.ChangeOptions()
	if err != nil {
		return nil, err
	}
	writer, err := c.Caller.ResolveOwner(options.Owner)
	if err != nil {
		return nil, endpoint.Invalidf("%v", err)
	}
	zone := operator.ZoneOfRRset(view, op.Zone, op.Owner, op.Type)
	switch {
	case !record.Claimable(op.Type, op.Owner.Equal(zone.Apex)):
		return nil, endpoint.Invalidf("%v", record.NewReason(record.ReasonLeaseType, op.Owner, op.Type))
	case endpoint.IsLimited(view, zone.Apex):
		return nil, endpoint.Invalidf("expires: %s is limited to its own records; use the parameter expires instead", c.Caller.Who)
	}
	claims := operator.ClaimsOf(view, zone.Apex, op.Owner, op.Type)
	for _, data := range op.Data {
		claim := claims.Of(op.Type, data)
		if !claim.Excludes(writer) {
			claim.Owner = writer
		}
		isShorter := end != 0 && end < claim.Expires
		claim.RData, claim.Expires = data, 0
		if isShorter { // record.SetClaim keeps a later end
			ops = append(ops, record.SetClaim(op.Zone, op.Owner, op.Type, claim))
		}
		claim.Expires = end
		ops = append(ops, record.SetClaim(op.Zone, op.Owner, op.Type, claim))
	}
	return ops, nil
}
