package zonecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/usertext"
)

func Template() *cli.Command {
	return command.Group("template", "manage templates for new zones",
		command.Client(command.Changes, "set", "create or replace a template for new zones", "NAME FILE [KEY=VALUE...]",
			command.Help("The format of FILE is that of a zone file without an SOA record; - is standard input. "+
				"Names without a trailing dot are relative to the new zone,\n"+
				"and {zone} is replaced by its name. Settings are those of `eider zone set`. Existing zones do not change.\n"+
				"The template * applies to primary zones that are created without a template. It has only an SOA record and notify=.",
				"eider template set web web.records dnssec=on",
				`printf '@ NS ns1.example.net.\n@ MX 10 mail.example.net.\n' | eider template set mail -`),
			option.RequestFlags(),
			parseTemplate, setTemplate),
		command.Client(command.Reads, "list", "list the templates, or show one", "[NAME]",
			command.Help("With NAME it prints the template in the format of `eider template set`.",
				"eider template list", "eider template list web"),
			option.ConnectionFlags(option.JSONFlag()),
			cmdline.OptionalArg("[NAME]"), listTemplates),
		command.Client(command.Changes, "remove", "remove a template", "NAME",
			command.Help("Zones created from the template do not change.", "eider template remove web"),
			option.RequestFlags(),
			cmdline.OneArg("NAME"), command.DeleteFrom(client.RouteRemoveTemplate)))
}

// formatSettings formats settings as KEY=VALUE arguments.
func formatSettings(settings map[string]string) string {
	var words []string
	for key, value := range settings {
		words = append(words, key+"="+value)
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// maxTemplateFile is the maximum size of a template file, in bytes.
const maxTemplateFile = 64 << 10

// readTemplate reads the records of a template and converts them to UTF-8.
func readTemplate(c *cli.Context) ([]byte, error) {
	name := "standard input"
	in := c.App.Reader
	if path := c.Args().Get(1); path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		name = path
		in = f
	}
	records, err := io.ReadAll(io.LimitReader(usertext.NewReader(in), maxTemplateFile+1))
	if len(records) > maxTemplateFile {
		return nil, fmt.Errorf("%s is too large for a template; load it with `eider zone load`", name)
	}
	if err == nil {
		err = usertext.CheckUTF8(records)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return records, nil
}

func listTemplates(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	list, err := client.RouteTemplates.Call(ctx, node, nil, client.NoBody{})
	if err != nil {
		return err
	}
	if name == "" {
		return output.Each(c, list, func(t *zoneconfig.Template) string { return t.Name + "\t" + formatSettings(t.Settings) })
	}
	t, err := zoneconfig.TemplateNamed(list, name)
	if err != nil {
		return err
	}
	return output.Each(c, []zoneconfig.Template{t}, func(t *zoneconfig.Template) string {
		return fmt.Sprintf("; settings: %s\n%s", formatSettings(t.Settings), strings.TrimRight(t.Records, "\n"))
	})
}

func parseTemplate(c *cli.Context) (t zoneconfig.Template, err error) {
	if err := cmdline.CheckArgs(c, 2, -1, "NAME FILE"); err != nil {
		return t, err
	}
	t = zoneconfig.Template{Name: c.Args().First(), Settings: map[string]string{}}
	for _, setting := range c.Args().Slice()[2:] {
		key, value, ok := strings.Cut(setting, "=")
		if !ok {
			return t, cmdline.Errorf(c, "invalid setting %q, expected KEY=VALUE; for example dnssec=on", setting)
		}
		t.Settings[key] = value
	}
	records, err := readTemplate(c)
	if err != nil {
		return t, err
	}
	t.Records = string(records)
	for _, w := range t.Warnings() {
		output.WarningPrinter(c)(w)
	}
	return t, nil
}

func setTemplate(ctx context.Context, c *cli.Context, node *client.Client, t zoneconfig.Template) error {
	_, err := client.RouteSetTemplate.Call(ctx, node, nil, t)
	return output.QuietOutcome(c, err)
}
