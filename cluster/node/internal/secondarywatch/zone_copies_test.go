package secondarywatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestComparisonOfRecordsDecidesOnAUsedSerial(t *testing.T) {
	t.Parallel()
	const used, uncompared = record.ZoneUsedSerial, record.ZoneUncompared
	apex := record.MustName("z.test.")
	zoneText := func(serial uint32, text string) string {
		return fmt.Sprintf("$ORIGIN z.test.\n@ 60 SOA a. b. %d 2 3 4 5\n@ 60 NS a.\nwww 60 TXT %q\n", serial, text)
	}

	tests := []struct {
		rule           string
		setting        record.ZoneSetting
		value          uint32 // of the setting; 0: record.UncomparedConnection
		serial         uint32 // of the secondary, while the cluster has 10; 0: it is silent
		text           string // of its record, while the cluster has "ours"; empty: it refuses transfers
		wantUsed       uint32
		wantUncompared bool
	}{
		{rule: "equal records end the warning", setting: used, value: 10, serial: 10, text: "ours", wantUsed: 0, wantUncompared: false},
		{rule: "other records keep it", setting: used, value: 10, serial: 10, text: "theirs", wantUsed: 10, wantUncompared: false},
		{rule: "a refused transfer keeps it", setting: used, value: 10, serial: 10, wantUsed: 10, wantUncompared: false},
		{rule: "a silent secondary keeps it", setting: used, value: 10, serial: 0, wantUsed: 10, wantUncompared: false},
		{rule: "a later serial extends it", setting: used, value: 10, serial: 12, text: "ours", wantUsed: 12, wantUncompared: false},
		{
			rule:           "restored, with equal records",
			setting:        uncompared,
			value:          10,
			serial:         10,
			text:           "ours",
			wantUsed:       0,
			wantUncompared: false,
		},
		{
			rule:           "restored, with other records",
			setting:        uncompared,
			value:          10,
			serial:         10,
			text:           "theirs",
			wantUsed:       10,
			wantUncompared: false,
		},
		{rule: "restored, with a later serial", setting: uncompared, value: 10, serial: 12, wantUsed: 12, wantUncompared: false},
		{
			rule:           "restored, with an earlier serial",
			setting:        uncompared,
			value:          10,
			serial:         9,
			text:           "theirs",
			wantUsed:       0,
			wantUncompared: true,
		},
		{rule: "restored, with a refused transfer", setting: uncompared, value: 10, serial: 10, wantUsed: 0, wantUncompared: false},
		{
			rule:           "restored and changed since, with a refused transfer",
			setting:        uncompared,
			value:          8,
			serial:         10,
			wantUsed:       10,
			wantUncompared: false,
		},
		{rule: "restored, with a silent secondary", setting: uncompared, value: 10, serial: 0, wantUsed: 0, wantUncompared: true},
		{
			rule:           "connected, with equal records",
			setting:        uncompared,
			value:          0,
			serial:         10,
			text:           "ours",
			wantUsed:       0,
			wantUncompared: false,
		},
		{
			rule:           "connected, with other records",
			setting:        uncompared,
			value:          0,
			serial:         10,
			text:           "theirs",
			wantUsed:       10,
			wantUncompared: false,
		},
		{rule: "connected, with a refused transfer", setting: uncompared, value: 0, serial: 10, wantUsed: 0, wantUncompared: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestStore(t)
			s.LoadText(zoneText(10, "ours"))
			value := []byte(record.UncomparedConnection)
			if tt.value != 0 {
				value = record.EncodeUsedSerial(tt.value)
			}
			s.set(apex.String(), tt.setting, value)
			view := s.View()
			zone, _ := view.FindZone(apex)
			view.Close()

			other := storetest.New(t)
			other.LoadText(zoneText(tt.serial, tt.text))
			theirs := other.View()
			defer theirs.Close()

			queries := 0
			c := ZoneComparer{
				Targets: func(store.Reader, record.Zone) []notify.Target { return nil }, // that of the catalog remains
				Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
					return s.Apply(changes...), nil
				},
			}

			c.View = s.View
			c.Query = func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus {
				queries++
				if tt.serial == 0 {
					return notify.SecondaryStatus{Cause: notify.CauseNoResponse.String()}
				}
				return notify.SecondaryStatus{Serial: &tt.serial}
			}

			c.Transfer = func(context.Context, record.Name, notify.Target) (iter.Seq[record.RRset], error) {
				if tt.text == "" {
					return nil, errors.New("refused")
				}
				copied, _ := theirs.FindZone(apex)
				return theirs.RRsets(copied.ID, apex), nil
			}

			waited := map[record.Name]*attempt{apex: {firstSeen: time.Now().Add(-connectionWait)}}
			c.compareDue(t.Context(), []record.Zone{zone, zone}, waited) // a zone with both settings is listed twice

			view = s.View()
			defer view.Close()
			gotUsed, _ := record.UsedSerial(view.ZoneSetting(apex, used), 0)
			gotUncompared := view.ZoneSetting(apex, uncompared) != nil
			assert.Equal(t, tt.wantUsed, gotUsed)
			assert.Equal(t, tt.wantUncompared, gotUncompared)
			assert.Equal(t, 1, queries)
		})
	}
}

func TestRestoredZoneIsComparedOnceWithEachSecondaryThatIsConnectedAgain(t *testing.T) {
	t.Parallel()
	s := newTestStore(t).create("z.test.")
	s.set("z.test.", record.ZoneUncompared, record.EncodeUsedSerial(1))
	view := s.View()
	defer view.Close()
	zone, _ := view.FindZone(record.MustName("z.test."))

	var connected, transferred []notify.Target
	c := ZoneComparer{
		Targets: func(store.Reader, record.Zone) []notify.Target { return connected },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			assert.Fail(t, "equal copies cause changes", changes)
			return nil, nil
		},
	}
	c.View = s.View
	c.Query = func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus {
		return notify.SecondaryStatus{Serial: &zone.Serial}
	}
	c.Transfer = func(_ context.Context, _ record.Name, from notify.Target) (iter.Seq[record.RRset], error) {
		transferred = append(transferred, from)
		return view.RRsets(zone.ID, zone.Apex), nil
	}

	attempts := c.compareDue(t.Context(), []record.Zone{zone}, nil)
	later := notify.Target{Addr: netip.MustParseAddrPort("192.0.2.8:53")}
	connected = []notify.Target{later}
	c.compareDue(t.Context(), []record.Zone{zone}, attempts)

	assert.Equal(t, []notify.Target{target, later}, transferred)
}

func TestComparisonWaitsUntilAConnectedSecondaryHasItsKey(t *testing.T) {
	t.Parallel()
	s := newTestStore(t).create("z.test.")
	s.set("z.test.", record.ZoneUncompared, []byte(record.UncomparedConnection))
	view := s.View()
	defer view.Close()

	zone, _ := view.FindZone(record.MustName("z.test."))

	var c ZoneComparer
	c.Query = func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus {
		return notify.SecondaryStatus{Serial: &zone.Serial} // from an unsigned query
	}
	c.Transfer = func(context.Context, record.Name, notify.Target) (iter.Seq[record.RRset], error) {
		return nil, fmt.Errorf("AXFR: %w", &tsig.ReplyError{})
	}

	for waited, isAwaited := range map[time.Duration]bool{0: true, connectionWait: false} {
		a := &attempt{zone: zone, targets: []notify.Target{target}, firstSeen: time.Now().Add(-waited)}
		found := c.compareCopies(t.Context(), view, a, map[notify.Target]bool{})

		assert.Equal(t, isAwaited, found.isAwaited, "after %v", waited)
		assert.Equal(t, isAwaited, len(found.judged) == 0, "after %v", waited)
		assert.False(t, found.mayDiffer, "after %v", waited)
	}
}
