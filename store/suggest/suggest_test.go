package suggest

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestEachValueIsOneArgument(t *testing.T) {
	for _, tt := range []struct {
		rule, template string
		args           []any
		want           string
	}{
		{"plain words stay plain", "eider zone diff %v %v", []any{"a.test.", 7}, "eider zone diff a.test. 7"},
		{"constant words are unchanged", "eider cluster files %v | tar -tf -", []any{"0"}, "eider cluster files 0 | tar -tf -"},
		{"shell syntax is quoted", "eider record show %v", []any{`x>y\032z`}, `eider record show 'x>y\032z'`},
		{"a word is quoted as a whole", "eider compare @%v", []any{"[::1]:53"}, "eider compare '@[::1]:53'"},
		{"a key is not quoted", "eider zone set a guard=%v", []any{"@ MX"}, "eider zone set a guard='@ MX'"},
		{"an empty value is a word", "eider key add %v", []any{""}, "eider key add ''"},
		{"a value is no template", "eider key add %v %v", []any{"%v", "b"}, "eider key add '%v' b"},
		{"indexes select values", "eider a %[2]v %[1]v %v", []any{1, 2}, "eider a 2 1 2"},
		{"a missing value is visible", "eider a %[2]v", []any{1}, "eider a ..."},
		{"a list is several words", "eider a %v %v", []any{[]string{"b c", "d"}, []string{}}, "eider a 'b c' d"},
		{"options are not quoted twice", "eider a %v %v", []any{Options("--b 'c  d'"), Options("")}, "eider a --b 'c  d'"},
		{"an option precedes its value", "eider restore --zone=%v FILE", []any{"a b"}, "eider restore --zone 'a b' FILE"},
		{"a value with a hyphen is attached", "eider restore --zone=%v FILE", []any{"--yes"}, "eider restore --zone=--yes FILE"},
		{"an argument is no option", "eider owner set --force %v A", []any{"--all"}, "eider owner set --force -- --all A"},
		{"an argument is no request for help", "eider user reset %v", []any{"help"}, "eider user reset -- help"},
		{"later options stay options", "eider a %v B -n=%v --role rules", []any{"-x", 0}, "eider a -n 0 --role rules -- -x B"},
		{"backquotes do not end the command", "eider a %v", []any{"b`c'"}, `eider a $'b\140c\047'`},
		{"control characters are spelled", "eider a %v", []any{"b\n\x1b"}, `eider a $'b\012\033'`},
	} {
		if got := Command(tt.template, tt.args...); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.rule, got, tt.want)
		}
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
		if strings.ContainsFunc(strings.TrimSuffix(word[strings.Index(word, "'")+1:], "'"), needsEscape) {
			t.Errorf("%q is quoted as %q, which is not safe in a message", text, word)
		}
		texts = append(texts, text)
		script = script + " " + word
	}
	shell := exec.Command(bash, "-c", script)
	shell.Dir = t.TempDir()
	out, err := shell.Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, texts) {
		t.Errorf("the shell read %q, want %q: %v", got, texts, err)
	}
	if files, _ := os.ReadDir(shell.Dir); len(files) > 0 {
		t.Errorf("the shell created %v", files)
	}
}
