package suggest

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEachValueIsOneArgument(t *testing.T) {
	tests := []struct {
		rule, template string
		args           []any
		want           string
	}{
		{rule: "plain words stay plain", template: "eider zone diff %v %v", args: []any{"a.test.", 7}, want: "eider zone diff a.test. 7"},
		{
			rule:     "constant words are unchanged",
			template: "eider cluster files %v | tar -tf -",
			args:     []any{"0"},
			want:     "eider cluster files 0 | tar -tf -",
		},
		{rule: "shell syntax is quoted", template: "eider record show %v", args: []any{`x>y\032z`}, want: `eider record show 'x>y\032z'`},
		{rule: "a word is quoted as a whole", template: "eider compare @%v", args: []any{"[::1]:53"}, want: "eider compare '@[::1]:53'"},
		{rule: "a key is not quoted", template: "eider zone set a guard=%v", args: []any{"@ MX"}, want: "eider zone set a guard='@ MX'"},
		{rule: "an empty value is a word", template: "eider key add %v", args: []any{""}, want: "eider key add ''"},
		{rule: "a value is no template", template: "eider key add %v %v", args: []any{"%v", "b"}, want: "eider key add '%v' b"},
		{rule: "indexes select values", template: "eider a %[2]v %[1]v %v", args: []any{1, 2}, want: "eider a 2 1 2"},
		{rule: "a missing value is visible", template: "eider a %[2]v", args: []any{1}, want: "eider a ..."},
		{
			rule:     "a list is several words",
			template: "eider a %v %v",
			args:     []any{[]string{"b c", "d"}, []string{}},
			want:     "eider a 'b c' d",
		},
		{
			rule:     "options are not quoted twice",
			template: "eider a %v %v",
			args:     []any{Options("--b 'c  d'"), Options("")},
			want:     "eider a --b 'c  d'",
		},
		{
			rule:     "an option precedes its value",
			template: "eider restore --zone=%v FILE",
			args:     []any{"a b"},
			want:     "eider restore --zone 'a b' FILE",
		},
		{
			rule:     "a value with a hyphen is attached",
			template: "eider restore --zone=%v FILE",
			args:     []any{"--yes"},
			want:     "eider restore --zone=--yes FILE",
		},
		{
			rule:     "an argument is no option",
			template: "eider owner set --force %v A",
			args:     []any{"--all"},
			want:     "eider owner set --force -- --all A",
		},
		{
			rule:     "an argument is no request for help",
			template: "eider user reset %v",
			args:     []any{"help"},
			want:     "eider user reset -- help",
		},
		{
			rule:     "later options stay options",
			template: "eider a %v B -n=%v --role rules",
			args:     []any{"-x", 0},
			want:     "eider a -n 0 --role rules -- -x B",
		},
		{rule: "backquotes do not end the command", template: "eider a %v", args: []any{"b`c'"}, want: `eider a $'b\140c\047'`},
		{rule: "control characters are spelled", template: "eider a %v", args: []any{"b\n\x1b"}, want: `eider a $'b\012\033'`},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, Command(tt.template, tt.args...))
		})
	}
}

func TestShellReadsWordsUnchanged(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}

	parts := append(strings.Split(" \t\n\r\x1b\x7f'\"`\\$!#&*?;<>|(){}[]~=,%^-a07ü\u202e", ""), "\xff")
	random := rand.New(rand.NewPCG(1, 2))
	var texts []string
	script := `printf '%s\0'`
	for range 2000 {
		text := ""
		for range random.IntN(6) {
			text += parts[random.IntN(len(parts))]
		}

		word := Word(text)
		withinQuotes := strings.TrimSuffix(word[strings.Index(word, "'")+1:], "'")
		assert.False(t, strings.ContainsFunc(withinQuotes, needsEscape), "%q has an unescaped character", word)

		texts = append(texts, text)
		script += " " + word
	}

	shell := exec.Command(bash, "-c", script)
	shell.Dir = t.TempDir()
	out, err := shell.Output()
	require.NoError(t, err)

	got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
	assert.Equal(t, texts, got)

	files, _ := os.ReadDir(shell.Dir)
	assert.Empty(t, files, "the shell has followed a redirection")
}
