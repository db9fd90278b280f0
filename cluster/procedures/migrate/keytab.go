package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/eider-dns/eider/cluster/client"
)

// keytabTask is the import state of one keytab entry.
type keytabTask struct {
	client.KeytabEntry
	exists bool // the cluster has the principal and key version, possibly with other keys
}

// compareKeytab fills im.keytab with the keytab entries of the plan, and marks those that the cluster has.
func (im *Importer) compareKeytab(ctx context.Context) error {
	if im.Plan.Keytab == nil {
		return nil
	}

	existing, err := im.existingKeytabEntries(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the keytab entries: %w", err)
	}

	for _, entry := range im.Plan.Keytab.Entries {
		isSame := func(e client.KeytabEntry) bool { return e.Principal == entry.Principal && e.Version == entry.Version }
		im.keytab = append(im.keytab, keytabTask{entry, slices.ContainsFunc(existing, isSame)})
	}
	return nil
}

func (im *Importer) existingKeytabEntries(ctx context.Context) ([]client.KeytabEntry, error) {
	if im.Node == nil {
		return nil, nil
	}
	return im.Node.Keytabs(ctx)
}

func (im *Importer) countNewKeytabEntries() (n int) {
	for _, k := range im.keytab {
		if !k.exists {
			n++
		}
	}
	return n
}

func (im *Importer) showKeytab(w io.Writer) {
	var added, existing []string
	for _, k := range im.keytab {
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
func (im *Importer) addKeytab(ctx context.Context) error {
	if im.countNewKeytabEntries() == 0 {
		return nil
	}

	file, err := im.marshalNewKeytabEntries()
	if err != nil {
		return fmt.Errorf("keytab: %w", err)
	}

	err = im.retry(ctx, func(ctx context.Context) error {
		imported, err := im.Node.ImportKeytab(ctx, file)
		im.result.Keytab = len(imported.Entries)
		return err
	})
	if err != nil {
		return fmt.Errorf("keytab: %w", err)
	}
	return nil
}

// marshalNewKeytabEntries returns a keytab file without the entries of other services, and without
// those that the cluster has, which an import would replace.
func (im *Importer) marshalNewKeytabEntries() ([]byte, error) {
	var all keytab.Keytab
	if all.Unmarshal(im.Plan.Keytab.File) != nil {
		return nil, errors.New("the file is damaged") // the error of Unmarshal contains the keys
	}

	selected := keytab.New()
	for _, e := range all.Entries {
		principal := strings.Join(e.Principal.Components, "/") + "@" + e.Principal.Realm
		if slices.ContainsFunc(im.keytab, func(k keytabTask) bool { return !k.exists && k.Principal == principal && k.Version == e.KVNO }) {
			selected.Entries = append(selected.Entries, e)
		}
	}
	return selected.Marshal()
}
