package history

import (
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// AttributeLine is a state before or after a change that is not visible in its served records: a
// record with its attributes, or a comment of an RRset.
type AttributeLine struct {
	Sign     string         `json:"sign"` // "-" before, "+" after
	Name     string         `json:"owner"`
	TTL      *uint32        `json:"ttl,omitempty"` // of a disabled record, if it has changed
	Type     string         `json:"type"`
	RData    string         `json:"rdata,omitempty"`
	OwnerID  record.OwnerID `json:"owned_by,omitempty"`
	Expires  time.Time      `json:"expires,omitzero"`
	Disabled bool           `json:"disabled,omitempty"`
	Comment  string         `json:"comment,omitempty"`
}

func (r *Record) setOwnership(c record.Ownership) {
	r.OwnerID = c.Owner
	if c.Expires != 0 {
		r.Expires = time.Unix(c.Expires, 0).UTC()
	}
}

func ownershipKey(r Record) string { return strings.ToLower(r.Name) + " " + r.Type + " " + r.RData }

// signedAttributes returns the attributes before and after a change, each with its sign.
func signedAttributes(a *store.AttributeDiff) map[string]*record.Attributes {
	return map[string]*record.Attributes{"-": &a.Removed, "+": &a.Added}
}

// ownershipByRecord returns the owners and leases that a change removed and added, by sign and
// ownershipKey.
func ownershipByRecord(d *store.Diff) map[string]record.Ownership {
	ownerships := map[string]record.Ownership{}
	for i := range d.Attributes {
		a := &d.Attributes[i]
		for sign, side := range signedAttributes(a) {
			for _, c := range side.Ownerships {
				ownerships[sign+ownershipKey(recordOf(record.RRset{Name: a.Name, Type: a.Type}, c.RData))] = c
			}
		}
	}
	return ownerships
}

// attributeLines returns the changes of attributes that the lines of served records do not show.
func attributeLines(d *store.Diff) (lines []AttributeLine) {
	if len(d.Attributes) == 0 {
		return nil
	}
	served := map[string][][]byte{} // by sign and rrsetKey
	for sign, sets := range map[string][]record.RRset{"-": d.Removed, "+": d.Added} {
		for _, set := range sets {
			served[sign+rrsetKey(set.Name, set.Type)] = set.Data
		}
	}
	for i := range d.Attributes {
		a := &d.Attributes[i]
		key := rrsetKey(a.Name, a.Type)
		lines = appendAttributeLines(lines, "-", a, served["-"+key], served["+"+key])
		reversed := a.Reversed()
		lines = appendAttributeLines(lines, "+", &reversed, served["+"+key], served["-"+key])
	}
	return lines
}

// appendAttributeLines appends the lines for a.Removed. shown contains the served records that have
// a line with this sign, and opposite those with the other sign.
func appendAttributeLines(lines []AttributeLine, sign string, a *store.AttributeDiff, shown, opposite [][]byte) []AttributeLine {
	this := &a.Removed
	other := &a.Added

	disabledHere := record.WithoutRData(a.Type, this.Annotation.Disabled, other.Annotation.Disabled)
	changedTTL := this.Annotation.TTL != other.Annotation.TTL && len(other.Annotation.Disabled) > 0
	if changedTTL {
		disabledHere = this.Annotation.Disabled
	}

	data := slices.Clone(disabledHere)
	for _, c := range this.Ownerships {
		data = append(data, c.RData)
	}
	for _, c := range other.Ownerships { // a record that exists on both sides, here without owner or lease
		if !record.HasRData(a.Type, opposite, c.RData) && !record.HasRData(a.Type, other.Annotation.Disabled, c.RData) {
			data = append(data, c.RData)
		}
	}

	for _, rdata := range record.WithoutRDataFold(a.Type, record.SortRData(a.Type, data), shown) {
		r := recordOf(record.RRset{Name: a.Name, Type: a.Type}, rdata)
		r.setOwnership(this.Ownerships.Of(a.Type, rdata))

		line := AttributeLine{Sign: sign, Name: r.Name, Type: r.Type, RData: r.RData, OwnerID: r.OwnerID, Expires: r.Expires}
		line.Disabled = record.HasRData(a.Type, this.Annotation.Disabled, rdata)
		if line.Disabled && changedTTL {
			line.TTL = &this.Annotation.TTL
		}
		lines = append(lines, line)
	}

	for _, c := range this.Annotation.UserComments() {
		if !slices.Contains(other.Annotation.Comments, c) {
			lines = append(lines, AttributeLine{Sign: sign, Name: a.Name.String(), Type: zonefile.TypeString(a.Type), Comment: c.Text})
		}
	}
	return lines
}
