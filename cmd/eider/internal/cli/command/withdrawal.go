package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// ConfirmWithdrawal asks the user if the effect of a dry run takes a zone out of its catalog, and the
// node has warned. Its warnings name the secondaries that delete the zone.
func ConfirmWithdrawal(ctx context.Context, c *cli.Context, effect *client.Effect, warnings []string) error {
	leavesCatalog := slices.ContainsFunc(effect.Settings, func(s client.SettingChange) bool { return s.Key == "member" && s.From != "" })
	if !leavesCatalog || len(warnings) == 0 {
		return nil
	}

	PrintBeforeQuestion(c, warnings)
	if output.PromptChoice(ctx, c, "Continue? [y]es or [n]o?", "yn") != 'y' {
		return errors.New("nothing was changed, since the change was not confirmed")
	}
	return nil
}

// PrintBeforeQuestion shows the warnings of a dry run to the user who is about to confirm it.
func PrintBeforeQuestion(c *cli.Context, warnings []string) {
	for _, text := range warnings {
		fmt.Fprintf(output.PromptWriter(c), "eider: %s\n", text)
	}
}
