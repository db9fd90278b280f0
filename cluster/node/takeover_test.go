package node

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOnlyATakeoverMakesTheSerialJump(t *testing.T) {
	const (
		zone   = "$ORIGIN corp.test.\n@ 60 SOA ns h 7 3600 900 604800 60\n@ 60 NS ns.example.\n"
		key    = "@ 60 DNSKEY 257 3 13 AAAA\n"
		signed = key + "@ 60 RRSIG SOA 13 2 60 20370101000000 20270101000000 1 corp.test. AAAA\n"
		digest = "@ 60 ZONEMD 7 1 240 000000000000000000000000\n"
	)
	policy := func(text string) record.Op {
		p, err := signer.ParsePolicy(text)
		require.NoError(t, err)
		value, err := p.Encode()
		require.NoError(t, err)
		return record.SetZoneSettingOp(corp, record.ZoneDNSSEC, value)
	}
	promote := record.DeleteZoneSettingOp(corp, record.ZoneSecondary)
	importKey := record.SetZoneSettingOp(corp, record.ZoneKey, []byte("key")).WithFlags(record.OpSigner)
	jump := record.SetZoneSettingOp(corp, record.ZoneSerialJump, []byte{1})
	marker := record.OverrideAllOp()
	ops := func(list ...record.Op) []record.Op { return list }

	tests := []struct {
		rule        string
		records     string
		isSecondary bool
		ops, want   []record.Op // want is nil if the ops stay as they are
	}{
		{rule: "a promotion", isSecondary: true, ops: ops(promote), want: ops(promote, jump, record.TouchOp(corp))},
		{rule: "markers stay last", isSecondary: true, ops: ops(promote, marker), want: ops(promote, jump, record.TouchOp(corp), marker)},
		{rule: "a repeated promotion", ops: ops(promote)},
		{rule: "signatures of another server stay valid", records: signed, isSecondary: true, ops: ops(promote)},
		{rule: "so does its digest", records: digest, isSecondary: true, ops: ops(promote)},
		{rule: "a load chooses its serial", isSecondary: true, ops: ops(record.CommitLoadOp(record.LoadID{1}, corp, 0), promote)},
		{rule: "signing after another signer", records: signed, ops: ops(policy("on")), want: ops(policy("on"), jump)},
		{rule: "signing beside another signer", records: key, ops: ops(policy("on")), want: ops(policy("on"), jump)},
		{rule: "signing with imported keys", ops: ops(importKey, policy("on")), want: ops(importKey, policy("on"), jump)},
		{rule: "signing for the first time", ops: ops(policy("on"))},
		{rule: "no signing", records: signed, ops: ops(policy("off"))},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(zone + tt.records)
			if tt.isSecondary {
				s.Must(record.SetZoneSettingOp(corp, record.ZoneSecondary, []byte("primaries")))
			}

			changes := []record.Change{{Ops: tt.ops}}
			got := withSerialJumps(s.View, changes)[0]
			assert.Equal(t, tt.ops, changes[0].Ops, "the change of the caller was modified")
			if tt.want == nil {
				assert.Equal(t, tt.ops, got.Ops)
				return
			}
			require.Equal(t, tt.want, got.Ops)

			if tt.isSecondary { // the others need a signer
				assert.EqualValues(t, 8+1<<16, s.Must(got.Ops...).Zones[0].Serial)
			}
		})
	}
}
