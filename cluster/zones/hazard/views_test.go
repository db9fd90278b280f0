package hazard

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestClientMustNotFallIntoAnotherView(t *testing.T) {
	remove := func(c *cluster) { c.removeView("guests") }
	setTo := func(clients ...string) func(*cluster) {
		return func(c *cluster) { c.setView("guests", clients...) }
	}

	for _, tt := range []struct {
		rule           string
		office, guests []string
		isEmpty        bool // the view office has no records
		change         func(*cluster)
		isHarm         bool
	}{
		{rule: "an inner view goes", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"}, change: remove, isHarm: true},
		{rule: "the same for IPv6", office: []string{"fd00::/16"}, guests: []string{"fd00:9::/32"}, change: remove, isHarm: true},
		{rule: "a separate view goes", office: []string{"10.0.0.0/8"}, guests: []string{"192.168.0.0/16"}, change: remove},
		{rule: "an outer view goes", office: []string{"10.9.0.0/16"}, guests: []string{"10.0.0.0/8"}, change: remove},
		{rule: "the view of a key goes", office: []string{"10.0.0.0/8"}, guests: []string{"key=k"}, change: remove, isHarm: true},
		{
			rule: "an inner view loses its upper half", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"},
			change: setTo("10.9.0.0/17"), isHarm: true,
		},
		{
			rule: "an inner view loses its lower half", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"},
			change: setTo("10.9.128.0/17"), isHarm: true,
		},
		{rule: "an inner view grows", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"}, change: setTo("10.8.0.0/15")},
		{
			rule: "an inner view is split", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"},
			change: setTo("10.9.0.0/17", "10.9.128.0/17"),
		},
		{
			rule: "the change adds the clients to the view", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"},
			change: func(c *cluster) {
				c.removeView("guests")
				c.setView("office", "10.0.0.0/8", "10.9.0.0/16")
			},
		},
		{
			rule: "the other view has no records", office: []string{"10.0.0.0/8"}, guests: []string{"10.9.0.0/16"}, isEmpty: true,
			change: remove,
		},
		{rule: "the other view is for everybody", office: []string{"0.0.0.0/0"}, guests: []string{"10.9.0.0/16"}, change: remove},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t)
			c.setView("office", tt.office...)
			c.setView("guests", tt.guests...)
			if !tt.isEmpty {
				address := record.InView{View: "office", Type: record.TypeA, TTL: 60, RData: []byte{10, 0, 0, 5}}
				c.store.Must(record.AddOp(shop, shop.Below("nas"), record.TypeView, 60, address.RDataOf()))
			}

			harms := c.harmsOf(func() { tt.change(c) })

			assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
			for _, harm := range harms {
				assert.Contains(t, harm.Remedy, "first remove these clients from the view office")
			}
		})
	}
}
