package zonesync

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

// planVersion is the version of the JSON format.
const planVersion = 1

// planJSON is the format of saved plans and of --json.
type planJSON struct {
	Version int            `json:"version"`
	Owner   record.OwnerID `json:"owner,omitempty"`
	Summary summaryJSON    `json:"summary"`
	Zones   []zoneJSON     `json:"zones"`
	Results []Result       `json:"results,omitempty"`
}

type summaryJSON struct {
	Counts
	InSync  int `json:"in_sync"`
	Skipped int `json:"skipped,omitempty"`
}

type zoneJSON struct {
	Zone      string       `json:"zone"`
	File      string       `json:"file"`
	Create    bool         `json:"create,omitempty"`
	Lenient   bool         `json:"lenient,omitempty"`
	Serial    uint32       `json:"file_serial"`
	Changes   []changeJSON `json:"changes,omitempty"`
	Conflicts []string     `json:"conflicts,omitempty"`
	Notes     []string     `json:"notes,omitempty"`
}

type changeJSON struct {
	Name   string      `json:"name"`
	Type   string      `json:"type"`
	OldTTL *uint32     `json:"old_ttl,omitempty"`
	TTL    uint32      `json:"ttl"`
	Remove []string    `json:"remove,omitempty"`
	Add    []string    `json:"add,omitempty"`
	Adopt  []string    `json:"adopt,omitempty"`
	Keep   []string    `json:"keep,omitempty"`
	Others []otherJSON `json:"others,omitempty"`
}

type otherJSON struct {
	Data    string         `json:"data"`
	Owner   record.OwnerID `json:"owner,omitempty"`
	Expires int64          `json:"expires,omitempty"`
}

// WriteJSON writes the plan as one line of JSON, with the results of applying it, if any.
func (p *Plan) WriteJSON(w io.Writer, results []Result) error {
	summary := summaryJSON{p.Count(), p.InSync, p.skipped}
	out := planJSON{Version: planVersion, Owner: p.Owner, Summary: summary, Zones: []zoneJSON{}, Results: results}
	for _, z := range p.Zones {
		zone := zoneJSON{
			Zone:      z.Apex.String(),
			File:      z.File,
			Create:    z.Create,
			Lenient:   z.Lenient,
			Serial:    z.Serial,
			Conflicts: z.Conflicts,
			Notes:     z.Notes,
		}
		for i := range z.Changes {
			zone.Changes = append(zone.Changes, encodeChange(&z.Changes[i]))
		}
		out.Zones = append(out.Zones, zone)
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(out)
}

func encodeChange(c *RRsetChange) changeJSON {
	encode := func(list [][]byte) (texts []string) {
		for _, data := range list {
			texts = append(texts, encodeRData(c.Type, data))
		}
		return texts
	}
	out := changeJSON{
		Name:   c.Name.String(),
		Type:   zonefile.TypeString(c.Type),
		TTL:    c.TTL,
		Remove: encode(c.Remove),
		Add:    encode(c.Add),
		Adopt:  encode(c.Adopt),
		Keep:   encode(c.Keep),
	}
	if c.OldTTL != c.TTL {
		out.OldTTL = &c.OldTTL
	}
	for _, other := range c.Others {
		out.Others = append(out.Others, otherJSON{encodeRData(c.Type, other.RData), other.Owner, other.Expires})
	}
	return out
}

// encodeRData returns the text of rdata, or the format of RFC 3597 if the text would not yield the
// same bytes.
func encodeRData(t record.Type, data []byte) string {
	formatted := zonefile.FormatRData(t, data)
	if parsed, err := decodeRData(t, formatted); err == nil && bytes.Equal(parsed, data) {
		return formatted
	}
	return fmt.Sprintf(`\# %d %x`, len(data), data)
}

// decodeRData also accepts invalid data in the format of RFC 3597, which a lenient load may have
// stored.
func decodeRData(t record.Type, formatted string) ([]byte, error) {
	if fields := strings.Fields(formatted); len(fields) == 3 && fields[0] == `\#` {
		if data, err := hex.DecodeString(fields[2]); err == nil && fields[1] == fmt.Sprint(len(data)) {
			return data, record.CheckRData(t, data)
		}
	}
	return zonefile.ParseRData(t, formatted)
}

// ReadPlan is the inverse of Plan.WriteJSON. It accepts UTF-16 and byte order marks, which shells
// on Windows write.
func ReadPlan(r io.Reader) (*Plan, error) {
	var in planJSON
	dec := json.NewDecoder(usertext.NewReader(r))
	dec.DisallowUnknownFields()
	switch err := dec.Decode(&in); {
	case in.Version > planVersion:
		return nil, fmt.Errorf("unsupported version %d of the plan; apply it with the release that created it", in.Version)
	case err != nil:
		return nil, fmt.Errorf("invalid plan: %w; create one with --out", err)
	case in.Version != planVersion || dec.More():
		return nil, errors.New("invalid plan; create one with --out")
	}

	id, err := operator.ParseOwner(string(in.Owner))
	isValidOwner := err == nil && id == in.Owner && id != operator.OwnerSelf
	if in.Owner != "" && !isValidOwner {
		return nil, fmt.Errorf("invalid plan: invalid owner %.80q", in.Owner)
	}

	plan := &Plan{Owner: in.Owner, InSync: in.Summary.InSync, skipped: in.Summary.Skipped}
	seen := map[record.Name]bool{}
	for i := range in.Zones {
		z, err := decodeZone(&in.Zones[i])
		if err == nil && seen[z.Apex.Lower()] {
			err = errors.New("it is listed twice")
		}
		if err != nil {
			return nil, fmt.Errorf("invalid plan: zone %.80q: %w", in.Zones[i].Zone, err)
		}
		seen[z.Apex.Lower()] = true
		plan.Zones = append(plan.Zones, z)
	}
	return plan, nil
}

func decodeZone(in *zoneJSON) (z *ZonePlan, err error) {
	z = &ZonePlan{File: in.File, Create: in.Create, Lenient: in.Lenient, Serial: in.Serial, Conflicts: in.Conflicts, Notes: in.Notes}
	if z.Apex, err = record.ParseName(in.Zone); err != nil {
		return nil, err
	}

	for i := range in.Changes {
		c, err := decodeChange(z.Apex, &in.Changes[i])
		if err != nil {
			return nil, fmt.Errorf("%.80q %.20q: %w", in.Changes[i].Name, in.Changes[i].Type, err)
		}
		z.Changes = append(z.Changes, c)
	}

	sortChanges(z.Changes)
	for i := 1; i < len(z.Changes); i++ {
		previous := &z.Changes[i-1]
		if previous.Type == z.Changes[i].Type && previous.Name.Equal(z.Changes[i].Name) {
			return nil, fmt.Errorf("%s %s is listed twice", previous.Name, zonefile.TypeString(previous.Type))
		}
	}
	return z, nil
}

func decodeChange(apex record.Name, in *changeJSON) (c RRsetChange, err error) {
	c = RRsetChange{OldTTL: *cmp.Or(in.OldTTL, &in.TTL), TTL: in.TTL}
	if c.Name, err = record.ParseName(in.Name); err != nil {
		return c, err
	}
	var known bool
	c.Type, known = zonefile.ParseType(in.Type)
	if !known {
		return c, errors.New("unknown type")
	}

	// decode sets err if a record is invalid.
	decode := func(texts ...string) (list [][]byte) {
		for _, formatted := range texts {
			data, invalid := decodeRData(c.Type, formatted)
			if invalid == nil {
				invalid = draft.CheckRecord(apex, c.Name, c.Type, data)
			}
			if invalid != nil {
				err = invalid
				return nil
			}
			list = append(list, data)
		}
		return record.SortRData(c.Type, list)
	}

	c.Remove = decode(in.Remove...)
	c.Add = decode(in.Add...)
	c.Adopt = decode(in.Adopt...)
	c.Keep = decode(in.Keep...)
	for _, other := range in.Others {
		for _, data := range decode(other.Data) {
			c.Others = append(c.Others, record.Ownership{RData: data, Owner: other.Owner, Expires: other.Expires})
		}
	}
	return c, err
}
