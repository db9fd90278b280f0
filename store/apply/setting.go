package apply

import (
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/record"
)

// Settings are values that all nodes share and that belong to no zone. Each has a number and up to
// record.MaxSetting bytes, which the state machine does not interpret. They are replicated state
// like all other data.

// setCluster stores the cluster id of the first entry.
func (b *batchState) setCluster(cluster [16]byte) {
	if cluster == ([16]byte{}) {
		return
	}
	b.key = codec.AppendSettingKey(b.key[:0], record.SettingCluster)
	if _, bound := b.tree.Get(b.key); !bound {
		b.tree.Put(b.key, cluster[:])
	}
}

// setting applies OpSetting.
func (b *batchState) setting(op *record.Op) error {
	if op.Zone != "" || op.Owner != "" || op.TTL != 0 || op.Flags != 0 {
		return refuse(record.ReasonBadSetting, op.Kind)
	}
	if op.Type == record.SettingCluster {
		return refuse(record.ReasonSetCluster)
	}
	value, err := settingValue(op.Data)
	if err != nil {
		return err
	}
	if value != nil && b.level >= record.Level5 && record.IsTrialSetting(op.Type) {
		return refuse(record.ReasonSetTrials)
	}
	b.key = codec.AppendSettingKey(b.key[:0], op.Type)
	if b.setOrDelete(b.key, value) && value != nil && op.Type == record.SettingLeap {
		b.jumpSerials()
	}
	return nil
}
