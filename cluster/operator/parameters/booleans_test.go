package parameters

import (
	"net/url"
	"testing"
)

func TestDoubtfulValueIsHarmless(t *testing.T) {
	for _, tt := range []struct {
		values           []string
		isDryRun, forces bool
	}{
		{[]string{"1", "True", "yes", "ON"}, true, true},
		{[]string{"0", "False", "no", "OFF"}, false, false},
		{[]string{"", "None", "2", "fasle"}, true, false},
	} {
		for _, value := range tt.values {
			if IsSet(url.Values{DryRunName: {"0", value}}, DryRunName) != tt.isDryRun || IsTrue(value) != tt.forces {
				t.Errorf("%q: want a dry run: %t, force: %t", value, tt.isDryRun, tt.forces)
			}
		}
	}
}

func TestDryRunIsNeverIgnored(t *testing.T) {
	for _, tt := range []struct {
		query                  string
		isSupported, isRefused bool
	}{
		{"dry_run=1", true, false},
		{"dry_run=1", false, true},
		{"dry_run=False", false, false},
		{"dry-run=1", false, true},
		{"dry_run=1;x=1", true, true},
		{"dry_run[]=1", true, true},
		{"dryRun", true, true},
		{"dry-run=0", false, false},
	} {
		if err := CheckDryRun(tt.query, tt.isSupported); (err != nil) != tt.isRefused {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
