package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file translates the steps of a transaction (changes.go) that affect the [record.Annotation]
// of an RRset: its comments, and its *disabled* records, which are stored but not served.
//
//	disable          moves served records to the annotation
//	enable           moves them back
//	remove-disabled  deletes them from the annotation
//	comment          replaces the comments
//
// The state machine has no op that moves a record. For example, disabling www A 192.0.2.1 takes two
// ops: one removes the record from the RRset, and one adds it to the annotation. These ops depend
// on the stored RRset, so the change requires it to be unchanged ([opBody.expectUnchanged]).

// disablingOps returns the ops of a step that disables or enables records, or removes disabled ones.
// The records keep their owners and leases.
func (b *opBody) disablingOps(c *endpoint.Call, view store.Reader) ([]record.Op, error) {
	op, err := b.target()
	if err != nil {
		return nil, err
	}
	if op.Data, err = parseRecords(op.Name, op.Type, b.Records, b.Do == "enable"); err != nil {
		return nil, err
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return nil, err
	}

	zone := operator.ZoneOfRRset(view, op.Zone, op.Name, op.Type)
	stored := operator.ReadRRset(view, zone, op.Name, op.Type)
	useStoredForms(&op, &stored)
	if err := b.checkDisabling(&op, &stored, options); err != nil {
		return nil, err
	}

	op.Kind = record.OpRemove
	op.Flags = record.OpAnnotated
	op.TTL = stored.TTL
	if len(stored.Data) == 0 {
		op.TTL = stored.Annotation.TTL
	}

	var ops []record.Op
	switch b.Do {
	case "remove-disabled":
		return []record.Op{op}, nil
	case "enable":
		op.Kind = record.OpAdd
		op.Flags = record.OpAnnotated | record.OpKeepTTL
		op.Data = record.WithoutRDataFold(op.Type, record.SortRData(op.Type, op.Data), stored.Data)
		if len(op.Data) > 0 {
			ops = append(ops, op)
		}
	default: // disable: remove the served records, and store them as disabled
		commentOp, err := record.AnnotateOp(op.Zone, op.Name, op.Type, op.TTL, nil, op.Data)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op, commentOp)
	}

	adopts := options.Owner != "" && !endpoint.IsLimited(view, zone.Apex)
	if !adopts || !record.IsOwnable(op.Type, op.Name.Equal(zone.Apex)) {
		return ops, nil
	}

	// The ops above would give records without an owner to the owner of the request. Restore their state.
	for _, data := range op.Data {
		if ownership := stored.Ownerships.Of(op.Type, data); ownership.Owner == "" {
			ownership.RData = data
			ops = append(ops, record.SetOwnership(op.Zone, op.Name, op.Type, ownership))
		}
	}
	return ops, nil
}

// useStoredForms replaces each record of op by the form in which it is stored, served or disabled.
// The two can differ for a POOL record ([record.StoredForms]).
func useStoredForms(op *record.Op, stored *operator.StoredRRset) {
	isStored := func(data []byte) bool {
		return record.HasRData(op.Type, stored.Data, data) || record.HasRData(op.Type, stored.Annotation.Disabled, data)
	}
	for i, data := range op.Data {
		forms := record.StoredForms(op.Name, op.Type, data)
		if at := slices.IndexFunc(forms, isStored); at >= 0 && !isStored(data) {
			op.Data[i] = forms[at]
		}
	}
}

// checkDisabling returns an error unless the records of op are in the state that the step requires.
func (b *opBody) checkDisabling(op *record.Op, stored *operator.StoredRRset, options operator.ChangeOptions) error {
	switch {
	case len(op.Data) == 0:
		return endpoint.Invalidf("%s %s: %s requires records", b.Name, b.Type, b.Do)
	case b.Do == "disable" && op.Type == record.TypeView:
		return endpoint.Invalidf("%s: records of views cannot be disabled; remove the record, and undo that to get it back", b.Name)
	case options.Expires != 0 && b.Do != "remove-disabled":
		return endpoint.Invalidf(`%s %s: %s sets no lease; use "expires" in the steps that add records instead of the parameter`,
			b.Name, b.Type, b.Do)
	}

	for _, data := range op.Data {
		isServed := record.HasRData(op.Type, stored.Data, data)
		isDisabled := record.HasRData(op.Type, stored.Annotation.Disabled, data)
		text := fmt.Sprintf("%s %s %s", op.Name, b.Type, zonefile.FormatRData(op.Type, data))

		switch {
		case b.Do == "remove-disabled" && isServed:
			return endpoint.Invalidf("%s: the record is not disabled; use remove", text)
		case b.Do != "remove-disabled" && !isServed && !isDisabled:
			return endpoint.Invalidf("%s: cannot %s a record that does not exist", text, b.Do)
		}
	}
	return nil
}

// expectUnchanged returns the preconditions that the RRset of a step is still in the state from which
// its ops were built.
func (b *opBody) expectUnchanged(c *endpoint.Call, view store.Reader) []record.Precondition {
	op, _ := b.target() // stepOps has reported the error
	stored := operator.ReadRRset(view, operator.ZoneOfRRset(view, op.Zone, op.Name, op.Type), op.Name, op.Type)
	return c.ExpectVersion(view, op.Zone, op.Name, op.Type, stored.Version())
}

// commentOp returns the op of a comment step. Comments that exist already keep their time and
// author. It also keeps the hidden comments in which the PowerDNS API stores the original texts of
// records. isCreated is true if another step adds records to the RRset.
func commentOp(c *endpoint.Call, view store.Reader, b *opBody, isCreated bool) (op record.Op, err error) {
	if op, err = b.target(); err != nil {
		return op, err
	}

	owner := op.Name
	t := op.Type
	z := operator.ZoneOfRRset(view, op.Zone, owner, t) // the state machine refuses a missing zone, unless another step creates it
	set := operator.ReadRRset(endpoint.WithWriters(view), z, owner, t)
	comments := set.Annotation
	visible, originals := powerdns.SplitComments(comments.Comments)

	isGenerated := t.Address() && operator.HasAddressSource(view, z, owner)
	exists := isGenerated || len(set.Data) > 0 || len(comments.Disabled) > 0
	if !exists && !isCreated && len(b.Comments) > 0 {
		inViews := ""
		if set, _, _ := operator.LookupRRset(view, owner, record.TypeView); len(set.Data) > 0 {
			inViews = fmt.Sprintf("; records of a view have the type VIEW, and the name %s@VIEW in commands",
				strings.TrimSuffix(owner.String(), "."))
		}
		return op, endpoint.Invalidf("%s %s: cannot comment on an RRset that does not exist%s", owner, b.Type, inViews)
	}

	updated := make([]record.Comment, 0, len(b.Comments)+len(originals))
	for _, text := range b.Comments {
		if i := slices.IndexFunc(visible, func(old record.Comment) bool { return old.Text == text }); i >= 0 {
			updated = append(updated, visible[i])
		} else if text != "" {
			updated = append(updated, record.Comment{Account: c.Caller.Who, Text: text})
		}
	}

	op, err = record.AnnotateOp(cmp.Or(op.Zone, z.Apex), owner, t, set.TTL, append(updated, originals...), nil)
	if err != nil {
		return op, endpoint.Invalidf("%s %s: %v", owner, b.Type, err)
	}
	return op, nil
}
