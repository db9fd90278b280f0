package completion

import (
	"testing"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

func TestCompletedSettingsAreValid(t *testing.T) {
	for key := range settingValues {
		for _, word := range settingWords(nil, key+"=") {
			if _, err := zoneconfig.ParseSettings(record.Root, []string{word}); err != nil {
				t.Errorf("the completion %s is not a valid setting: %v", word, err)
			}
		}
	}
}
