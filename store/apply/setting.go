package apply

import (
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/record"
)

// Settings are values that all nodes share and that belong to no zone. Each has a number and up to
// record.MaxSetting bytes. They are replicated state like all other data. The state machine stores
// them without checking their content, although it reads a few, such as views and access rules.

// settingOps applies the ops on the settings of the cluster and of zones.
type settingOps struct {
	*transaction
	ch       *changeState
	serials  *serialAssigner
	catalogs *catalogProducer
	guards   *guardRules
	grants   *grantKeeper
}

// bindCluster stores the cluster id of the first entry.
func (so *settingOps) bindCluster(cluster [16]byte) {
	if cluster == ([16]byte{}) {
		return
	}
	so.key = codec.AppendSettingKey(so.key[:0], record.SettingCluster)
	if _, bound := so.tree.Get(so.key); !bound {
		so.tree.Put(so.key, cluster[:])
	}
}

// setForCluster applies OpSetting.
func (so *settingOps) setForCluster(op *record.Op) error {
	namesRRset := op.Zone != "" || op.Name != ""
	if namesRRset || op.TTL != 0 || op.Flags != 0 {
		return refuse(record.ReasonBadSetting, op.Kind)
	}

	if op.Type == record.SettingCluster {
		return refuse(record.ReasonSetCluster)
	}

	limit := record.MaxSetting
	if so.level >= record.DormantGrantsLevel {
		limit = record.MaxSettingSize(op.Type)
	}
	value, err := settingValue(op.Data, limit)
	if err != nil {
		return err
	}
	if value != nil && so.level >= record.ConfirmLevel && record.IsUnconfirmedSetting(op.Type) {
		return refuse(record.ReasonSetUnconfirmed)
	}

	if op.Type == record.SettingLevel {
		so.grants.noteUpgrade(value)
	}

	so.key = codec.AppendSettingKey(so.key[:0], op.Type)
	if so.ch.setOrDelete(so.key, value) && value != nil && op.Type == record.SettingSerialJump {
		so.serials.jumpAll()
	}
	return nil
}
