package declared

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Action is what a sync does to an object. It is empty if the object stays as it is.
type Action string

// The actions.
const (
	Add    Action = "add"
	Change Action = "change"
	Adopt  Action = "adopt" // the object stays as it is, and only its entry is written
	Remove Action = "remove"
)

// Decide returns what the sync of an owner does to an object that its file declares. present is the
// object in the cluster, and isSame reports whether it has the declared value. Decide returns an
// error if the object has another owner, or if it has no owner and differs from the file.
func Decide(owner record.OwnerID, present client.DeclaredObject, isSame bool) (Action, error) {
	switch {
	case present.Owner != "" && present.Owner != owner:
		return "", otherOwnerError(objectID{present.Kind, present.Name}, present.Owner)
	case present.Missing:
		return Add, nil
	case isSame && present.Owner == "":
		return Adopt, nil
	case isSame:
		return "", nil
	case present.Owner == owner:
		return Change, nil
	}

	show := suggest.Command("eider key export %v", present.Name)
	if present.Kind == client.KindView {
		show = suggest.Command("eider view list %v", present.Name)
	}
	return "", fmt.Errorf("the %s %s differs from the file, and has no owner; to adopt it, first declare it as `%s` shows it",
		present.Kind, present.Name, show)
}

func otherOwnerError(id objectID, holder record.OwnerID) error {
	return fmt.Errorf("the %v belongs to the owner %q; declare it in only one file", id, holder)
}

// present describes an object in the cluster, as the argument of [Decide].
func (l *List) present(id objectID, exists bool) client.DeclaredObject {
	return client.DeclaredObject{Kind: id.kind, Name: id.name, Owner: l.entries[id].Owner, Missing: !exists}
}

// owns reports whether an object belongs to owner. It returns an error if it has another owner.
func (l *List) owns(owner record.OwnerID, id objectID) (bool, error) {
	holder := l.entries[id].Owner
	if holder != "" && holder != owner {
		return false, otherOwnerError(id, holder)
	}
	return holder == owner, nil
}

// DeclareView records owner as the owner of the view wanted, which must be normalized. current has
// all views of the cluster. DeclareView reports whether the caller must store the view.
func (l *List) DeclareView(owner record.OwnerID, wanted *record.ClientView, current []record.ClientView) (bool, error) {
	id := objectID{client.KindView, wanted.Name}
	at := slices.IndexFunc(current, func(v record.ClientView) bool { return v.Name == wanted.Name })
	isSame := at >= 0 && HaveSameClients(wanted, &current[at])

	if _, err := Decide(owner, l.present(id, at >= 0), isSame); err != nil {
		return false, err
	}
	l.put(entry{Kind: id.kind, Name: id.name, Owner: owner, id: id})
	return !isSame, nil
}

// HaveSameClients reports whether two normalized views list the same clients.
func HaveSameClients(a, b *record.ClientView) bool { return slices.Equal(a.Clients(), b.Clients()) }

// ReleaseView drops the entry of a view that the file of owner no longer declares. It reports
// whether the view belonged to owner. The caller must then remove the view.
func (l *List) ReleaseView(owner record.OwnerID, name string) (bool, error) {
	id := objectID{client.KindView, name}
	isOwn, err := l.owns(owner, id)
	if isOwn {
		l.remove(id)
	}
	return isOwn, err
}

// ParseOwner parses the owner that a file states. It rejects [operator.OwnerSelf]: the file must
// have the same owner for all callers, also for one that may only plan a sync.
func ParseOwner(text string) (record.OwnerID, error) {
	owner, err := operator.ParseOwner(text)
	if owner == operator.OwnerSelf {
		return "", fmt.Errorf(`owner: %q is not possible in a file; choose a name, such as "git"`, text)
	}
	return owner, err
}
