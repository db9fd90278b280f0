package signer

import (
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
)

// DescribeState formats a value of record.ZoneSigning for the history: the keys in use, and the last
// observation of the parent zone.
func DescribeState(value []byte) string {
	st, err := decodeState(value)
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, k := range st.Roll.Keys {
		if k.Unused == 0 {
			parts = append(parts, st.describeKey(k))
		}
	}
	if st.Parent != nil {
		parts = append(parts, "parent zone seen "+time.Unix(st.Parent.At, 0).UTC().Format(time.RFC3339))
	}
	return strings.Join(parts, ", ")
}

func (s *State) describeKey(k rollover.Key) string {
	role, bit := "ZSK", rollover.Set(1)<<k.ID
	switch {
	case k.KSK && k.ZSK:
		role = "CSK"
	case k.KSK:
		role = "KSK"
	}
	text := fmt.Sprintf("%s %s", role, dnssec.AlgorithmName(k.Algorithm))
	switch {
	case s.Imported:
		text += " imported"
	case k.Other:
		text += " of another signer"
	case s.Roll.Want&bit == 0:
		text += " retiring"
	}
	if s.Parent != nil && s.Parent.Keys&bit != 0 {
		text += " with DS"
	}
	return text
}
