package apply_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	presignedApex = "signed.test."
	presignedKey  = "signed.test. 60 DNSKEY 257 3 15 AAAA"
	presignedNS   = "signed.test. 60 NS ns.example."
	presignedHost = "new.signed.test. 60 A 192.0.2.1"
)

func presignedSOA(serial int) string {
	return fmt.Sprintf("signed.test. 60 SOA ns. admin. %d 1 1 1 1", serial)
}

// soaSignature returns a signature that differs for each serial.
func soaSignature(serial int) string {
	return fmt.Sprintf("signed.test. 60 RRSIG SOA 15 2 60 20370101000000 20260101000000 1 signed.test. %04d", serial)
}

func loadPresigned(t *testing.T, s *storetest.Store) {
	t.Helper()
	s.Must(wholeLoad(t, record.LoadID{1}, presignedApex, presignedSOA(7), soaSignature(7), presignedNS, presignedKey)...)
}

func TestNewSerialOfPresignedZoneNeedsSignature(t *testing.T) {
	load := func(lines ...string) []record.Op {
		return wholeLoad(t, record.LoadID{2}, presignedApex, append(lines, presignedNS, presignedHost)...)
	}
	addHost := storetest.Add(t, presignedHost)
	restore := load(presignedSOA(5), soaSignature(5), presignedKey)
	restore[0] = restore[0].WithFlags(record.OpLenient)
	undo := append(slices.Clip(addHost), record.Restoring())

	tests := []struct {
		rule      string
		before    []record.Op
		pre       []record.Precondition
		ops       []record.Op
		isRefused bool
	}{
		{rule: "an edit", ops: addHost, isRefused: true},
		{rule: "a forced edit", ops: append(slices.Clip(addHost), record.OverrideAllOp()), isRefused: true},
		{rule: "a lenient edit", ops: []record.Op{addHost[0].WithFlags(record.OpLenient)}, isRefused: true},
		{rule: "an undo", ops: undo, isRefused: true},
		{rule: "only a new serial", ops: []record.Op{record.TouchOp(name(presignedApex))}, isRefused: true},
		{rule: "a digest", ops: []record.Op{zoneSet(presignedApex, record.ZoneZONEMD, "sha384")}, isRefused: true},
		{rule: "another key", ops: storetest.Add(t, "signed.test. 60 DNSKEY 256 3 15 BBBB"), isRefused: true},
		{rule: "a later serial without a signature", ops: storetest.Add(t, presignedSOA(8)), isRefused: true},
		{rule: "a file with the previous signature", ops: load(presignedSOA(8), soaSignature(7), presignedKey), isRefused: true},
		{rule: "a file with keys and no signature", ops: load(presignedSOA(8), presignedKey), isRefused: true},

		{rule: "a signed version", ops: storetest.Add(t, presignedHost, presignedSOA(8), soaSignature(8))},
		{rule: "a signed file", ops: load(presignedSOA(8), soaSignature(8), presignedKey)},
		{rule: "an unsigned file", ops: load(presignedSOA(8))},
		{rule: "a restore", ops: restore},
		{rule: "the automatic undo", pre: []record.Precondition{record.SettingIs(record.SettingUnconfirmed, nil)}, ops: undo},
		{rule: "a record that exists", ops: storetest.Add(t, presignedNS)},
		{rule: "a setting", ops: []record.Op{zoneSet(presignedApex, record.ZoneNotify, "off")}},
		{rule: "the removal of the keys", ops: storetest.Remove(t, presignedKey)},
		{rule: "an edit after the removal of the keys", before: storetest.Remove(t, presignedKey), ops: addHost},
		{rule: "the return of the keys", before: storetest.Remove(t, presignedKey), ops: storetest.Add(t, presignedKey)},
		{rule: "an edit that is only logged", before: []record.Op{zoneSet(presignedApex, record.ZoneValidation, "log")}, ops: addHost},
		{rule: "the deletion of the zone", ops: []record.Op{record.DeleteZoneOp(name(presignedApex))}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			loadPresigned(t, s)
			if tt.before != nil {
				s.Must(tt.before...)
			}

			res := s.Apply(record.Change{Pre: tt.pre, Ops: tt.ops})[0]

			require.Equal(t, tt.isRefused, res.Status == record.Refused, res.Reason)
			if tt.isRefused {
				assert.Contains(t, res.Reason, "Lost keys")
			}
		})
	}
}

func TestPresignedZoneRefusesOnlyItsOwnIndependentOps(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	loadPresigned(t, s)
	ops := storetest.Add(t, presignedHost, "new.example.org. 60 A 192.0.2.1")

	res := s.Apply(record.Change{Independent: true, Ops: ops})[0]

	require.Equal(t, record.OK, res.Status, res.Reason)
	assert.Equal(t, record.Refused, res.ForOp(0, &ops[0]).Status)
	assert.Equal(t, record.OK, res.ForOp(1, &ops[1]).Status)
}

func TestPresignedZoneAcceptsEditsBelowLevel15(t *testing.T) {
	s := storetest.NewAt(t, record.Level14)
	loadPresigned(t, s)

	res := s.Apply(record.Change{Ops: storetest.Add(t, presignedHost)})[0]

	assert.Equal(t, record.OK, res.Status, res.Reason)
}
