package operator

import (
	"errors"
	"testing"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

func TestNoTokenOrUserWritesSettingsOfTheCluster(t *testing.T) {
	const lastSlot = record.SettingConfig + record.MaxConfigEntries - 1
	for _, tt := range []struct {
		caller Caller
		want   error
	}{
		{Caller{Token: "ci"}, ErrOperatorRequired},
		{Caller{User: "alice"}, ErrOperatorRequired},
		{Caller{Certificate: &callers.Certificate{}}, nil},
		{Caller{Who: "user root"}, nil},
	} {
		tt.caller.Role = callers.Admin
		for _, id := range []record.Setting{record.SettingConfigs, record.SettingConfig, lastSlot} {
			changes := []record.Change{{}, {Ops: []record.Op{{Kind: record.OpAdd}, {Kind: record.OpSetting, Type: id}}}}
			if _, err := Authorize(WithCaller(t.Context(), tt.caller), changes); !errors.Is(err, tt.want) {
				t.Errorf("%+v writes %#x: %v", tt.caller, uint16(id), err)
			}
		}
	}
}
