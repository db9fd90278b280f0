package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestDefaultNotifyIsReportedForZonesWithSecondaries(t *testing.T) {
	transfers := []access.Rule{{Allow: access.Transfer}}
	tests := []struct {
		name    string
		zone    Zone
		remarks int
	}{
		{name: "no secondaries"},
		{name: "no targets", zone: Zone{Rules: transfers}, remarks: 1},
		{name: "targets", zone: Zone{Rules: transfers, Settings: []string{"notify=only:192.0.2.1"}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := New("NSD", Options{})

			p.ReportDefaultNotify(&tt.zone)

			assert.Len(t, p.Remarks, tt.remarks)
		})
	}
}
