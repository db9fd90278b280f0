package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
)

// defaultTokenLifetime is long enough for automation, and limits the risk of forgotten tokens.
const defaultTokenLifetime = "90d"

// tokenRequest describes a token to create; lifetime 0 means that it does not expire.
type tokenRequest struct {
	accounts.NewToken
	lifetime time.Duration
}

// parseNewToken returns the token that the command line describes.
func parseNewToken(c *cli.Context) (t tokenRequest, err error) {
	if err := checkArgs(c, 1, 1, "the NAME of a token"); err != nil {
		return t, err
	}
	t.Name = c.Args().First()
	if t.Role, err = tokens.ParseRole(c.String("role")); err != nil {
		return t, usageErrorf(c, "--role: %w", err)
	}
	if t.lifetime, err = parseLifetime(c.String("expires")); err != nil {
		return t, usageErrorf(c, "--expires: %w", err)
	}
	wait := c.String("wait")
	if wait != "" && wait != "all" {
		return t, usageErrorf(c, "--wait: invalid value %q; the only valid value is all", wait)
	}
	t.WaitAll = wait == "all"
	return t, nil
}

func createToken(ctx context.Context, c *cli.Context, node *client.Client, t tokenRequest) error {
	made, err := node.AddTokenWithOptions(ctx, t.NewToken, t.lifetime)
	if err != nil {
		return err
	}
	defer warnEarlierRules(ctx, c, node, made.Name, ruleToken)
	if c.Bool("json") {
		return writeJSON(c, made)
	}
	printLine(c, "%s", made.Token)
	until := "does not expire"
	if t.lifetime > 0 {
		until = "expires " + made.Expires.Format(time.RFC3339)
	}
	printNotice(c, "created token %s with role %s, %s; it is not shown again", made.Name, made.Role, until)
	return nil
}

func formatToken(t *tokens.Token) string {
	until := "never"
	if !t.Expires.IsZero() {
		until = t.Expires.Format(time.RFC3339)
	}
	if t.Expired(time.Now()) {
		until += " (expired)"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s", t.Name, t.Role, t.Made.Format(time.RFC3339), until)
}

// maxTokenLifetime rejects typing errors; tokens without expiration need an explicit "never".
const maxTokenLifetime = 100 * 365 * 24 * time.Hour

// parseLifetime parses a duration, possibly in days. It returns 0 for "never".
func parseLifetime(text string) (time.Duration, error) {
	if text == "never" {
		return 0, nil
	}
	var life time.Duration
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(days)
		if err != nil || n > int(maxTokenLifetime/(24*time.Hour)) {
			return 0, fmt.Errorf("invalid number of days %q; for example 90d", text)
		}
		life = time.Duration(n) * 24 * time.Hour
	} else {
		var err error
		if life, err = time.ParseDuration(text); err != nil {
			return 0, fmt.Errorf("invalid duration %q; for example 90d, 12h, or never", text)
		}
	}
	if life < time.Second || life > maxTokenLifetime {
		return 0, fmt.Errorf("%q is not between one second and 100 years; for example 90d, or never", text)
	}
	return life, nil
}
