package takeover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

// keytabTask is the import state of one keytab entry.
type keytabTask struct {
	client.KeytabEntry
	exists bool // the cluster has the principal and key version, possibly with other keys
}

// compareKeytab fills t.keytab with the keytab entries of the plan, and marks those that the cluster has.
func (t *Importer) compareKeytab(ctx context.Context) error {
	if t.Plan.Keytab == nil {
		return nil
	}

	existing, err := t.existingKeytabEntries(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the keytab entries: %w", err)
	}

	for _, entry := range t.Plan.Keytab.Entries {
		isSame := func(e client.KeytabEntry) bool { return e.Principal == entry.Principal && e.Version == entry.Version }
		t.keytab = append(t.keytab, keytabTask{entry, slices.ContainsFunc(existing, isSame)})
	}
	return nil
}

func (t *Importer) existingKeytabEntries(ctx context.Context) ([]client.KeytabEntry, error) {
	if t.Node == nil {
		return nil, nil
	}
	level, err := t.Node.FeatureLevel(ctx)
	if err != nil || level < record.KerberosLevel { // an older node lacks the route
		return nil, err
	}
	return t.Node.Keytabs(ctx)
}

func (t *Importer) countNewKeytabEntries() (n int) {
	for _, k := range t.keytab {
		if !k.exists {
			n++
		}
	}
	return n
}

func (t *Importer) showKeytab(w io.Writer) {
	var added, existing []string
	for _, k := range t.keytab {
		text := fmt.Sprintf("%s kvno %d", k.Principal, k.Version)
		if k.exists {
			existing = append(existing, text)
		} else {
			added = append(added, text+" "+strings.Join(k.Types, ", "))
		}
	}

	showList(w, "Keytab entries to add", added)
	showList(w, "Existing keytab entries (unchanged)", existing)
}

// addKeytab imports the keytab entries that the cluster lacks.
func (t *Importer) addKeytab(ctx context.Context) error {
	if t.countNewKeytabEntries() == 0 {
		return nil
	}

	file, err := t.marshalNewKeytabEntries()
	if err != nil {
		return fmt.Errorf("keytab: %w", err)
	}

	err = t.retry(ctx, func(ctx context.Context) error {
		imported, err := t.Node.ImportKeytab(ctx, file)
		t.result.Keytab = len(imported.Entries)
		return err
	})
	if err != nil {
		return fmt.Errorf("keytab: %w", err)
	}
	return nil
}

// marshalNewKeytabEntries returns a keytab file without the entries of other services, and without
// those that the cluster has, which an import would replace.
func (t *Importer) marshalNewKeytabEntries() ([]byte, error) {
	var all keytab.Keytab
	if all.Unmarshal(t.Plan.Keytab.File) != nil {
		return nil, errors.New("the file is damaged") // the error of Unmarshal contains the keys
	}

	selected := keytab.New()
	for _, e := range all.Entries {
		principal := strings.Join(e.Principal.Components, "/") + "@" + e.Principal.Realm
		if slices.ContainsFunc(t.keytab, func(k keytabTask) bool { return !k.exists && k.Principal == principal && k.Version == e.KVNO }) {
			selected.Entries = append(selected.Entries, e)
		}
	}
	return selected.Marshal()
}
