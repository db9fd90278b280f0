package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// editText opens the text editor, and returns its text with other names. The names are pairs of an old and a new
// one; an empty new name deletes the line.
func (p *browserPage) editText(names ...string) string {
	p.Helper()
	p.click("Edit as text")
	p.waitForText("One record per line")

	var edited strings.Builder
	for line := range strings.Lines(eval[string](p, `document.querySelector('dialog textarea').value`)) {
		name, rest, _ := strings.Cut(line, " ")
		if name = strings.NewReplacer(names...).Replace(name); name != "" {
			edited.WriteString(name + " " + rest)
		}
	}
	return edited.String()
}

// An edited record keeps its own owner and lease, and a new record has none, whatever was in its place.
func TestLongTermsFollowRecords(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)

	const leased, appended = "--owner dhcp --expires 3h ", "z 5m A 192.0.2.7\n"
	closeForm := func(button string) {
		p.clickSelector(".fields button." + button)
		p.wait(`!document.querySelector('.fields')`)
	}
	remove := func(name string) {
		p.click("Edit " + name + " A")
		closeForm("danger")
	}
	editData := func(from, to string) {
		p.click("Edit a A " + from)
		p.typeInto("[name=data]", to)
		closeForm("primary")
	}

	for i, tt := range []struct {
		rule    string
		records []string // as "[options] name last-octet"
		edit    func()
		want    []string // as "name last-octet[ leased]"
	}{
		{
			rule:    "a chain of names next to a new line",
			records: []string{"a 1", leased + "b 2"},
			edit:    func() { p.replaceText(p.editText("b", "c", "a", "b") + appended) },
			want:    []string{"b 1", "c 2 leased", "z 7"},
		},
		{
			rule:    "a rename to the name of a deleted line",
			records: []string{"a 1", leased + "b 2"},
			edit:    func() { p.replaceText(p.editText("b", "", "a", "b")) },
			want:    []string{"b 1"},
		},
		{
			rule:    "lines with equal data are paired in their order",
			records: []string{leased + "a 1", "b 1"},
			edit:    func() { p.replaceText(p.editText("a", "x", "b", "y") + appended) },
			want:    []string{"x 1 leased", "y 1", "z 7"},
		},
		{
			rule:    "an unclear line has a warning",
			records: []string{leased + "a 1", "b 1"},
			edit: func() {
				text := p.editText("a", "x", "b", "")
				p.submitText(text)
				p.waitForText("may be any of several records")
				p.click("Stage changes")
				p.wait(noDialog)
			},
			want: []string{"x 1"},
		},
		{
			rule:    "a permanent record replaces a removed lease",
			records: []string{leased + "a 1", "b 1"},
			edit:    func() { remove("a"); p.stageRename("b", "a") },
			want:    []string{"a 1"},
		},
		{
			rule:    "a lease replaces a removed permanent record",
			records: []string{leased + "a 1", "b 1"},
			edit:    func() { remove("b"); p.stageRename("a", "b") },
			want:    []string{"b 1 leased"},
		},
		{
			rule:    "a new record replaces a renamed one",
			records: []string{leased + "a 1"},
			edit: func() {
				p.stageRename("a", "b")
				p.clickSelector("#add")
				p.typeInto("[name=name]", "a")
				p.typeInto("[name=data]", "192.0.2.1")
				closeForm("primary")
			},
			want: []string{"a 1", "b 1 leased"},
		},
		{
			rule:    "a chain of data in one RRset",
			records: []string{leased + "a 1", "a 2"},
			edit: func() {
				editData("192.0.2.2", "192.0.2.3")
				editData("192.0.2.1", "192.0.2.2")
				editData("192.0.2.3", "192.0.2.4")
			},
			want: []string{"a 2 leased", "a 4"},
		},
	} {
		round := editRound{browserPage: p, cluster: c, zone: fmt.Sprintf("terms%d.test", i)}
		round.command("zone create %s --ns ns1.zone.test notify=off", round.zone)
		for _, record := range tt.records {
			name, octet, _ := strings.CutLast(record, " ")
			round.command("record add %s.%s 5m A 192.0.2.%s", name, round.zone, octet)
		}

		p.step(tt.rule, "#/zones/"+round.zone+".", func() {
			p.waitForText("192.0.2.1")
			tt.edit()
			round.commitAsReviewed()

			var got []string
			for name, set := range round.stored() {
				for _, record := range set.Records {
					terms := fmt.Sprintf(" %s %d", record.Owner, record.Hours)
					terms = strings.NewReplacer(" dhcp 3", " leased", "  0", "").Replace(terms)
					got = append(got, name+" "+lastOctet(record.Address)+terms)
				}
			}
			assert.ElementsMatch(p, tt.want, got, tt.rule)
		})
	}
	p.wantNoErrors("409")
}
