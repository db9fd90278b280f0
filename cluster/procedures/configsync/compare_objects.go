package configsync

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// This file compares the keys, views and rules of a file with those of the cluster.

type objectID struct{ kind, name string }

// objectComparison fills a plan.
type objectComparison struct {
	*Plan
	objects    []client.DeclaredObject
	byID       map[objectID]*client.DeclaredObject
	isDeclared map[objectID]bool // by the file
}

func newObjectComparison(p *Plan, objects []client.DeclaredObject) *objectComparison {
	c := &objectComparison{
		Plan: p, objects: objects,
		byID: make(map[objectID]*client.DeclaredObject, len(objects)), isDeclared: make(map[objectID]bool, len(objects)),
	}
	for i, object := range objects {
		c.byID[objectID{object.Kind, object.Name}] = &objects[i]
	}

	for _, k := range p.file.keys {
		c.isDeclared[objectID{client.KindKey, k.name}] = true
	}
	for _, v := range p.file.views {
		c.isDeclared[objectID{client.KindView, v.Name}] = true
	}
	for _, r := range p.file.rules {
		c.isDeclared[objectID{client.KindRule, r.name}] = true
	}
	return c
}

// present returns an object of the cluster, which may be missing.
func (c *objectComparison) present(kind, name string) client.DeclaredObject {
	if object := c.byID[objectID{kind, name}]; object != nil {
		return *object
	}
	return client.DeclaredObject{Kind: kind, Name: name, Missing: true}
}

// leaves reports whether the owner has an object that the file lacks.
func (c *objectComparison) leaves(object *client.DeclaredObject) bool {
	return object.Owner == c.file.owner && !c.isDeclared[objectID{object.Kind, object.Name}]
}

// add adds a difference or a conflict, and reports whether the object needs a step.
func (c *objectComparison) add(d Difference, conflict error) bool {
	if conflict != nil {
		c.conflictf("%v", conflict)
		return false
	}
	if d.Action != "" {
		c.Differences = append(c.Differences, d)
	}
	return d.Action != ""
}

// findMissingReferences returns a problem for each use of a key or view that will not exist after the sync.
func (c *objectComparison) findMissingReferences() (problems []problem) {
	check := func(offset int, kind, name string) {
		object := c.present(kind, name)
		switch {
		case c.isDeclared[objectID{kind, name}]:
		case c.leaves(&object):
			problems = append(problems, problem{
				offset,
				fmt.Sprintf("the %s %s has left the file, but is still used here; remove this use, or declare it again", kind, name),
			})
		case object.Missing:
			problems = append(problems, problem{offset, fmt.Sprintf(`the %s %s does not exist; declare it in "%ss"`, kind, name, kind)})
		}
	}

	for _, r := range c.file.rules {
		if r.Key != "" {
			check(r.offset, client.KindKey, r.Key.String())
		}
		for _, name := range r.ExceptKeys {
			if key := c.present(client.KindKey, name.Lower().String()); c.leaves(&key) { // an exception may name a future key
				check(r.offset, client.KindKey, key.Name)
			}
		}
		if r.View != "" {
			check(r.offset, client.KindView, r.View)
		}
	}
	for _, v := range c.file.views {
		for _, k := range v.ViewKeys() {
			check(v.offset, client.KindKey, k.Name.String())
		}
	}
	for _, z := range c.file.zones {
		for _, name := range zoneconfig.ReferencedKeys(z.ops) {
			check(z.offset, client.KindKey, name.String())
		}
	}
	return problems
}

// addComparedKeys adds the keys that the node has found to differ. secrets has all keys of the file.
func (c *objectComparison) addComparedKeys(secrets []client.Key, compared []client.KeyComparison) {
	byName := map[string]client.KeyComparison{}
	for _, k := range compared {
		byName[k.Name] = k
	}

	for _, k := range secrets {
		switch result := byName[k.Name]; {
		case result.Conflict != "":
			c.conflictf("%s", result.Conflict)
		case c.add(c.keyDifference(k.Name, k.Algorithm, declared.Action(result.Action)), nil):
			c.keys = append(c.keys, k)
		}
	}
}

// compareKeysWithoutSecrets takes each existing key to have the secret of the file.
func (c *objectComparison) compareKeysWithoutSecrets() {
	for _, k := range c.file.keys {
		present := c.present(client.KindKey, k.name)
		action, conflict := declared.Decide(c.file.owner, present, present.Algorithm == k.algorithm)
		c.add(c.keyDifference(k.name, k.algorithm, action), conflict)
	}
}

func (c *objectComparison) keyDifference(name, algorithm string, action declared.Action) Difference {
	d := Difference{Action: action, Kind: client.KindKey, Name: name, Value: algorithm}
	if was := c.present(client.KindKey, name).Algorithm; was != algorithm {
		d.Was = was
	}
	return d
}

func (c *objectComparison) compareViews() {
	for _, v := range c.file.views {
		present := c.present(client.KindView, v.Name)
		isSame := present.View != nil && declared.HaveSameClients(&v.ClientView, present.View)
		action, conflict := declared.Decide(c.file.owner, present, isSame)

		d := Difference{Action: action, Kind: client.KindView, Name: v.Name, Value: zoneconfig.FormatViewClients(&v.ClientView)}
		if action == declared.Change {
			d.Was = zoneconfig.FormatViewClients(present.View)
		}
		if c.add(d, conflict) {
			c.views = append(c.views, v.ClientView)
		}
	}

	// A client can be in only one view, so those that move must leave a view long before its removal.
	wanted := slices.Clone(c.views)
	for i, object := range c.objects {
		if object.View == nil || !c.leaves(&c.objects[i]) {
			continue
		}

		rest := *object.View
		for _, v := range wanted {
			rest = zoneconfig.WithoutClientsOf(rest, &v)
		}
		if !declared.HaveSameClients(&rest, object.View) {
			c.views = append(c.views, rest)
		}
	}
}

func (c *objectComparison) compareRules() {
	for _, r := range c.file.rules {
		action, conflict := declared.Decide(c.file.owner, c.present(client.KindRule, r.name), true)
		if c.add(Difference{Action: action, Kind: client.KindRule, Name: r.name}, conflict) {
			c.rules = append(c.rules, r)
		}
	}

	// Many rules need several changes, between which no client may have a rule without the one that limits it.
	slices.SortStableFunc(c.rules, func(a, b rule) int {
		return compareBools(declared.LimitsOtherRules(&b.Rule), declared.LimitsOtherRules(&a.Rule))
	})
}

// compareBools orders false before true.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// findRemovals adds the objects that have left the file, and the notes about other rules of the owner's keys.
func (c *objectComparison) findRemovals() {
	for i, object := range c.objects {
		key := c.present(client.KindKey, object.Key)
		losesKey := object.Key != "" && c.leaves(&key)

		switch {
		case c.leaves(&c.objects[i]):
			c.removals = append(c.removals, object)
			c.add(removalOf(&object), nil)
		case losesKey && object.Owner != "" && object.Owner != c.file.owner:
			c.conflictf("%v", declared.KeyInUseError(object.Key, object.Name, object.Owner))
		case losesKey:
			c.add(removalOf(&object), nil)
		case c.isOtherRuleOfDeclaredKey(&object):
			c.notef("the key %s also has a rule that the file lacks: %s", object.Key, object.Name)
		}
	}

	if slices.ContainsFunc(c.removals, func(object client.DeclaredObject) bool { return object.Kind == client.KindKey }) {
		c.notef("all zones also lose the NOTIFY targets that use a removed key")
	}

	slices.SortStableFunc(c.removals, func(a, b client.DeclaredObject) int { return cmp.Compare(c.removalRank(&a), c.removalRank(&b)) })
}

func (c *objectComparison) isOtherRuleOfDeclaredKey(object *client.DeclaredObject) bool {
	isOtherRule := object.Kind == client.KindRule && !object.Missing && !c.isDeclared[objectID{object.Kind, object.Name}]
	return isOtherRule && c.isDeclared[objectID{client.KindKey, object.Key}]
}

func removalOf(object *client.DeclaredObject) Difference {
	d := Difference{Action: declared.Remove, Kind: object.Kind, Name: object.Name, Value: object.Algorithm}
	if object.View != nil {
		d.Value = zoneconfig.FormatViewClients(object.View)
	}
	return d
}

// removalRank orders the removals. Keys go early, since the loss of one rule could widen their other ones.
// For the same reason, the rules that limit others go last.
func (c *objectComparison) removalRank(object *client.DeclaredObject) int {
	keyLeaves := func(k record.ViewKey) bool { return c.leaves(new(c.present(client.KindKey, k.Name.String()))) }
	switch {
	case object.View != nil && slices.ContainsFunc(object.View.ViewKeys(), keyLeaves): // it prevents the removal of the key
		return 0
	case object.Kind == client.KindKey:
		return 1
	case object.Kind == client.KindRule && !object.Limits:
		return 2
	case object.Kind == client.KindRule:
		return 3
	}
	return 4
}
