package migratecmd

import (
	"flag"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/migrate/promotion"
)

func TestUnverifiedPromotionIsCountedAndHasNextSteps(t *testing.T) {
	var out strings.Builder
	c := cli.NewContext(&cli.App{Writer: &out, ErrWriter: &out}, new(flag.FlagSet), nil)

	printPromotion(c, promotion.Result{Zones: promotion.Zones{{Name: "z.test.", Status: promotion.Unverified}}, Promoted: 1})

	assert.Contains(t, out.String(), "Promoted: 1;")
	assert.Contains(t, out.String(), "What remains")
	assert.NotContains(t, out.String(), "no later change")
}
