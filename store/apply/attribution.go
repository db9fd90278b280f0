package apply

import (
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// attribution is what the history stores about the current change: fields, or one text for a change
// below level 7. The version of the change decides, since a node that lags may still propose a text.
type attribution struct {
	inFields bool
	fields   record.Attribution
	text     string
}

func attributionOf(c *record.Change) attribution {
	if c.Level >= record.AttributionLevel {
		return attribution{inFields: true, fields: c.Attribution()}
	}
	return attribution{text: c.By}
}

func (a *attribution) setOwner(id record.OwnerID) {
	if a.inFields {
		a.fields.Owner = id
	} else {
		a.text = record.OwnerBy(a.text, id)
	}
}

func (a *attribution) setUnconfirmed(id string) {
	if a.inFields {
		a.fields.Trial = id
	} else {
		a.text = record.TrialBy(a.text, id)
	}
}

// asciiText returns the attribution as a valid record.Guard.By.
func (a *attribution) asciiText() string {
	if a.inFields {
		return (&record.Change{By: a.fields.Author, Reason: a.fields.Reason}).ReleasedText()
	}
	return a.text
}

// completeImport sets the attribution of the diff of an OpZoneImport.
func (a *attribution) completeImport(d *journal.Writer, op *record.Op) {
	if a.inFields {
		d.Attribution = a.fields.OfImport(op)
	} else {
		d.By = op.ImportedBy(a.text)
	}
}
