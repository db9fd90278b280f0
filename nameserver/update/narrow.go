package update

import (
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

// DHCP servers remove whole names, and Kerberos clients also remove PTR RRsets before they add their
// records. Whether they may depends on the existing records. Such an op is replaced with narrower ones,
// so that it cannot affect records that were added after the check.

// NameView is a View that also lists the records of a name, and their owners.
type NameView interface {
	View
	Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool)
	OwnershipsOf(apex, name record.Name, t record.Type) record.Ownerships
}

// findContext is a tsig.ContextFunc. It stores the context in req, or the reason for its absence.
func (req *request) findContext(name record.Name) tsig.Context {
	if req.server.options.Kerberos == nil {
		return nil
	}
	req.context, req.refusal = req.server.options.Kerberos.FindContext(name)
	if req.refusal != nil {
		return nil
	}
	return req.context
}

// narrowOps replaces the ops of the message with those that its rules allow, or returns the
// reason for a refusal.
func (req *request) narrowOps() error {
	view := req.server.options.NameView()
	defer view.Close()
	zone, _ := view.Zone(req.message.zone.Key()) // if it was just deleted, the state machine refuses the change
	requested := req.message.ops
	req.message.ops = nil
	for _, op := range requested {
		if err := req.addNarrowed(view, zone.ID, op); err != nil {
			return err
		}
	}
	return nil
}

func (req *request) addNarrowed(view NameView, zone uint32, op record.Op) error {
	if op.Kind == record.OpRemoveName && !req.allows(&op) {
		return req.addNameRemoval(view, zone, op)
	}

	isOwnPTR, mayReplace := req.snapshot.AllowsOwnPTR(req.client, req.message.zone, op.Name)
	isOwnPTR = isOwnPTR && op.Type == record.TypePTR

	host := req.client.Principal.Host()
	isHost := func(target []byte) bool { return record.Name(target).Equal(host) }
	namesHost := len(op.Data) > 0 && isHost(op.Data[0])
	address, _ := op.Name.ReverseAddress()
	isFromAddress := req.transport != access.UDP && address == req.client.From.WithZone("")

	// A replacement adds a record for this host, or removes others.
	mayReplaceOthers := isOwnPTR && mayReplace && isFromAddress
	isReplacement := namesHost == (op.Kind == record.OpAdd)

	switch {
	case mayReplaceOthers && isReplacement:
		if !req.message.replacesPTR {
			removal := record.RemoveRRsetOp(op.Zone, op.Name, op.Type).WithFlags(record.OpUpdate)
			req.message.ops = slices.Insert(req.message.ops, 0, removal)
			req.message.replacesPTR = true
		}
	case req.allows(&op), isOwnPTR && namesHost && op.Kind == record.OpRemove:
	case !isOwnPTR:
		return req.notAllowed(&op)
	case len(op.Data) > 0 && !namesHost:
		return fmt.Errorf("a PTR record of this machine must point to %v", host)
	default:
		if set := view.Get(zone, op.Name.Key(), op.Type); set != nil {
			for it := set.Data(); it.Next(); {
				if !isHost(it.RData()) {
					return fmt.Errorf("%v points to %v; replacing it needs a rule with --replace-ptr, and TCP from that address",
						op.Name, record.Name(it.RData()))
				}
			}
		}
		if op.Kind == record.OpRemoveRRset {
			op.Kind = record.OpRemove
			op.Data = [][]byte{[]byte(host)}
		}
	}

	req.message.ops = append(req.message.ops, op)
	return nil
}

// addNameRemoval adds the removal of each type that the rules list, if the op would remove no others.
func (req *request) addNameRemoval(view NameView, zone uint32, op record.Op) error {
	types := slices.DeleteFunc(req.snapshot.ListedTypes(req.client, req.message.zone, op.Name), record.Type.Local)
	if len(types) == 0 {
		return req.notAllowed(&op)
	}
	writer := req.snapshot.Writer(req.client, req.message.zone)

	var sets []record.TypeSet
	if req.client.View == "" {
		sets, _ = view.Node(zone, op.Name.Key(), nil)
	} else {
		op.Flags |= record.OpWhole // the state machine refuses the deletion if a record remains
	}

	for _, set := range sets {
		isAffected := !writer.Limited || len(view.OwnershipsOf(req.message.zone, op.Name, set.Type).OwnedBy(writer.ID)) > 0
		if isAffected && !slices.Contains(types, set.Type) {
			return fmt.Errorf("the update removes all records of %v, and no access rule allows the type %v there", op.Name, set.Type)
		}
	}
	op.Kind = record.OpRemoveRRset
	for _, op.Type = range types {
		if err := req.addNarrowed(view, zone, op); err != nil {
			return err
		}
	}
	return nil
}

// notAllowed returns the reason for the refusal of an op that no rule covers.
func (req *request) notAllowed(op *record.Op) error {
	text := "no access rule allows updates of " + op.Name.String()
	if op.Type != 0 {
		text += " " + op.Type.String()
	}

	switch host := req.client.Principal.Host(); {
	case req.client.Principal == "":
	case host == "":
		text += "; rules with self do not apply, since the principal is not a machine"
	case !host.Equal(op.Name):
		text += fmt.Sprintf("; the name of this machine is %v", host)
	}
	return errors.New(text)
}
