package storetest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// Sign returns fake signing changes for an entry. Each RRset gets a hash of its data as its
// signature, and each name with data gets an NSEC record that points to itself.
func Sign(p *store.PreviewedEntry) (changes []record.Change) {
	for i := range p.Zones {
		z := &p.Zones[i]
		s := fakeSigner{z: z}
		if z.Whole || z.Setting == nil || z.Was == nil {
			s.signAll()
		} else {
			s.signTouched()
		}
		changes = append(changes, record.Change{
			By: record.SignedBy, Ops: s.ops,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial}},
		})
	}
	return changes
}

type fakeSigner struct {
	z   *store.PreviewedZone
	ops []record.Op
}

// signAll signs unsigned and modified RRsets; other signatures are still valid. If the zone was not
// signed before, it signs all RRsets.
func (s *fakeSigner) signAll() {
	known := s.z.Was != nil && s.z.Setting != nil
	touched := make(map[string]bool, len(s.z.Touched))
	for _, t := range s.z.Touched {
		touched[string(record.AppendTypeKey(bytes.Clone(t.Key), t.Type))] = true
	}
	for key := s.z.After(dnssec.OfNSEC, nil, nil); key != nil; key = s.z.After(dnssec.OfNSEC, key, nil) {
		s.updateNSEC(key)
	}
	for key := s.firstOwner(); key != nil; key = s.z.After(dnssec.OfData, key, nil) {
		s.updateNSEC(key)
		for _, set := range s.z.Node(key, nil) {
			if !known || set.Set.SigCount() == 0 || touched[string(record.AppendTypeKey(bytes.Clone(key), set.Type))] {
				s.sign(key, set.Type, set.Set)
			}
		}
	}
}

// firstOwner returns the key of the apex, which is empty for the root zone.
func (s *fakeSigner) firstOwner() []byte { return s.z.Apex.Key() }

func (s *fakeSigner) signTouched() {
	var last []byte
	for _, t := range s.z.Touched {
		if last == nil || !bytes.Equal(last, t.Key) {
			s.updateNSEC(t.Key)
		}
		last = t.Key
		if t.Type.Local() {
			continue
		}
		if set := s.z.Get(t.Key, t.Type); set != nil && t.Type != record.TypeNSEC {
			s.sign(t.Key, t.Type, set)
		}
	}
}

// updateNSEC adds or removes the NSEC record of a name, depending on whether it has data.
func (s *fakeSigner) updateNSEC(key []byte) {
	owner, _ := record.NameFromKey(key)
	has := s.z.Get(key, record.TypeNSEC) != nil
	want := len(s.z.Node(key, nil)) > 0 && s.z.Setting != nil

	op := record.ReplaceOp(s.z.Apex, owner, record.TypeNSEC, 60).WithFlags(record.OpSigner)
	switch {
	case want && !has:
		op.Data = [][]byte{append([]byte(owner), 0, 1, 0x40)}
		s.ops = append(s.ops, op)
		set := record.RRset{Type: op.Type, TTL: op.TTL, Data: op.Data}
		s.sign(key, op.Type, set.Append(nil))
	case has && !want:
		s.ops = append(s.ops, op)
	}
}

func (s *fakeSigner) sign(key []byte, t record.Type, set record.Set) {
	owner, _ := record.NameFromKey(key)
	op := record.SignOp(s.z.Apex, owner, t)
	if s.z.Setting != nil {
		op.Data = [][]byte{signature(t, set)}
	}
	s.ops = append(s.ops, op)
}

// SignLoad is like Sign, but returns the ops for an open load.
func SignLoad(v *store.View, open store.OpenLoad) []record.Op {
	s := fakeSigner{z: &store.PreviewedZone{Apex: open.Apex, Setting: []byte("on"), Content: v.Content(open.ID)}}
	s.signAll()
	for i := range s.ops {
		op := &s.ops[i]
		if op.Kind == record.OpSign {
			op.Type = record.TypeRRSIG
		}
		op.Kind = record.OpLoadAdd
		op.Flags = record.OpSigner
		op.Zone = ""
		op.Load = open.Load
	}
	return s.ops
}

// signature returns a fake RRSIG with only the covered type and a hash of the set.
func signature(t record.Type, set record.Set) []byte {
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint32(nil, set.TTL()))
	for it := set.Data(); it.Next(); {
		h.Write(it.RData())
	}
	return h.Sum(append(binary.BigEndian.AppendUint16(nil, uint16(t)), make([]byte, 17)...))
}

// CheckSigned returns an error unless a signed zone is signed as by Sign, or an unsigned zone has
// no signatures.
func CheckSigned(v *store.View, z record.Zone) error {
	signed := v.ZoneSetting(z.Apex, record.ZoneDNSSEC) != nil
	c := v.Content(z.ID)
	for set := range v.RRsets(z.ID, "") {
		key := set.Name.Key()
		if set.Type.Local() {
			if len(set.Sigs) > 0 {
				return fmt.Errorf("%v %v is signed, but is never served", set.Name, set.Type)
			}
			continue
		}
		data := set
		data.Sigs = nil
		encoded := data.Append(nil)
		switch {
		case !signed && (len(set.Sigs) > 0 || set.Type == record.TypeNSEC):
			return fmt.Errorf("%v %v is signed, but the zone is not", set.Name, set.Type)
		case !signed:
		case len(set.Sigs) != 1 || !bytes.Equal(set.Sigs[0], signature(set.Type, encoded)):
			return fmt.Errorf("%v %v has no valid signature at serial %d", set.Name, set.Type, z.Serial)
		case set.Type == record.TypeNSEC && len(c.Node(key, nil)) == 0:
			return fmt.Errorf("%v has an NSEC and no data at serial %d", set.Name, z.Serial)
		case c.Get(key, record.TypeNSEC) == nil:
			return fmt.Errorf("%v has no NSEC at serial %d", set.Name, z.Serial)
		}
	}
	return nil
}
