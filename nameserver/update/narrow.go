package update

import (
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

// DHCP servers remove whole names, and Kerberos clients also remove PTR RRsets before they add their
// records. Whether they may depends on the existing records. Such an op is replaced with narrower ones,
// so that it cannot affect records that were added after the check.

// NameView is a View that also lists the records of a name, and their owners.
type NameView interface {
	View
	Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool)
	ClaimsOf(apex, name record.Name, t record.Type) record.Claims
}

// findContext is a tsig.ContextFunc. It stores the context in a, or the reason for its absence.
func (a *request) findContext(name record.Name) tsig.Context {
	if a.server.options.Kerberos == nil {
		return nil
	}
	a.context, a.refusal = a.server.options.Kerberos.FindContext(name)
	if a.refusal != nil {
		return nil
	}
	return a.context
}

// narrowOps replaces the ops of the message with those that its rules allow, or returns the
// reason for a refusal.
func (a *request) narrowOps() error {
	view := a.server.options.NameView()
	defer view.Close()
	zone, _ := view.Zone(a.message.zone.Key()) // if it was just deleted, the state machine refuses the change
	requested := a.message.ops
	a.message.ops = nil
	for _, op := range requested {
		if err := a.addNarrowed(view, zone.ID, op); err != nil {
			return err
		}
	}
	return nil
}

func (a *request) addNarrowed(view NameView, zone uint32, op record.Op) error {
	if op.Kind == record.OpRemoveName && !a.allows(&op) {
		return a.addNameRemoval(view, zone, op)
	}

	isOwnPTR, mayReplace := a.snapshot.AllowsOwnPTR(a.client, a.message.zone, op.Owner)
	isOwnPTR = isOwnPTR && op.Type == record.TypePTR

	host := a.client.Principal.Host()
	isHost := func(target []byte) bool { return record.Name(target).Equal(host) }
	namesHost := len(op.Data) > 0 && isHost(op.Data[0])
	address, _ := op.Owner.ReverseAddress()
	isFromAddress := a.transport != access.UDP && address == a.client.From.WithZone("")

	// A replacement adds a record for this host, or removes others.
	mayReplaceOthers := isOwnPTR && mayReplace && isFromAddress
	isReplacement := namesHost == (op.Kind == record.OpAdd)

	switch {
	case mayReplaceOthers && isReplacement:
		if !a.message.replacesPTR {
			removal := record.RemoveRRsetOp(op.Zone, op.Owner, op.Type).WithFlags(record.OpUpdate)
			a.message.ops = slices.Insert(a.message.ops, 0, removal)
			a.message.replacesPTR = true
		}
	case a.allows(&op), isOwnPTR && namesHost && op.Kind == record.OpRemove:
	case !isOwnPTR:
		return a.notAllowed(&op)
	case len(op.Data) > 0 && !namesHost:
		return fmt.Errorf("a PTR record of this machine must point to %v", host)
	default:
		if set := view.Get(zone, op.Owner.Key(), op.Type); set != nil {
			for it := set.Data(); it.Next(); {
				if !isHost(it.RData()) {
					return fmt.Errorf("%v points to %v; replacing it needs a rule with --replace-ptr, and TCP from that address",
						op.Owner, record.Name(it.RData()))
				}
			}
		}
		if op.Kind == record.OpRemoveRRset {
			op.Kind = record.OpRemove
			op.Data = [][]byte{[]byte(host)}
		}
	}

	a.message.ops = append(a.message.ops, op)
	return nil
}

// addNameRemoval adds the removal of each type that the rules list, if the op would remove no others.
func (a *request) addNameRemoval(view NameView, zone uint32, op record.Op) error {
	types := slices.DeleteFunc(a.snapshot.ListedTypes(a.client, a.message.zone, op.Owner), record.Type.Local)
	if len(types) == 0 {
		return a.notAllowed(&op)
	}
	writer := a.snapshot.Writer(a.client, a.message.zone)

	var sets []record.TypeSet
	if a.client.View == "" {
		sets, _ = view.Node(zone, op.Owner.Key(), nil)
	} else {
		op.Flags |= record.OpWhole // the state machine refuses the deletion if a record remains
	}

	for _, set := range sets {
		isAffected := !writer.Limited || len(view.ClaimsOf(a.message.zone, op.Owner, set.Type).OwnedBy(writer.ID)) > 0
		if isAffected && !slices.Contains(types, set.Type) {
			return fmt.Errorf("the update removes all records of %v, and no access rule allows the type %v there", op.Owner, set.Type)
		}
	}
	op.Kind = record.OpRemoveRRset
	for _, op.Type = range types {
		if err := a.addNarrowed(view, zone, op); err != nil {
			return err
		}
	}
	return nil
}

// notAllowed returns the reason for the refusal of an op that no rule covers.
func (a *request) notAllowed(op *record.Op) error {
	text := "no access rule allows updates of " + op.Owner.String()
	if op.Type != 0 {
		text += " " + op.Type.String()
	}

	switch host := a.client.Principal.Host(); {
	case a.client.Principal == "":
	case host == "":
		text += "; rules with self do not apply, since the principal is not a machine"
	case !host.Equal(op.Owner):
		text += fmt.Sprintf("; the name of this machine is %v", host)
	}
	return errors.New(text)
}
