// Package completion implements `eider completion`, and completes command lines for its scripts.
package completion

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
)

// The scripts never pass "--" to the program: it may be an earlier release, which would then run
// the command. They pass "-" for an incomplete flag, and the current word in EIDER_WORD. If the
// program prints nothing, the shell completes files.

// Bash splits words at "=" and ":", as in host:8053, and replaces only the last part, which is $2.
const bashCompletion = `_eider_complete() {
  local line="${COMP_LINE:0:COMP_POINT}" words=() n=-1 word cur
  COMPREPLY=()
  for word in "${COMP_WORDS[@]:0:COMP_CWORD}"; do
    [[ $n -lt 0 || "$line" == [[:space:]]* ]] && n=$((n + 1))
    line="${line#*"$word"}"
    word="${word//[\'\"\\]/}"
    words[n]+="${word/#\~\//$HOME/}"
  done
  cur="${line##*[[:space:]]}"
  if [[ "$cur" == "$line" ]]; then
    cur="${words[n]}$cur"
    unset 'words[n]'
  fi
  for word in "${words[@]}"; do
    [[ "$word" == -- ]] && return
  done
  [[ "$cur" == -* ]] && words+=(-)
  while IFS= read -r word; do
    [[ "$word" == "$cur"* ]] && COMPREPLY+=("${word#"${cur%"$2"}"}")
  done < <(EIDER_WORD="$cur" "${words[@]}" --generate-bash-completion 2>/dev/null </dev/null)
  [[ "${COMPREPLY[*]}" == *= ]] && compopt -o nospace 2>/dev/null
  return 0
}
complete -o bashdefault -o default -F _eider_complete eider
`

// Zsh either sources the script, or runs it as the function _eider from its fpath.
const zshCompletion = `#compdef eider
_eider_complete() {
  local -a opts before
  local cur="${words[CURRENT]}"
  before=("${(@Q)words[1,CURRENT-1]}")
  before=("${(@)before/#\~\//$HOME/}")
  [[ "$cur" == -* ]] && before+=(-)
  if (( ! ${before[(Ie)--]} )); then
    opts=(${(f)"$(EIDER_WORD="$cur" "${before[@]}" --generate-bash-completion 2>/dev/null </dev/null)"})
  fi
  if (( $#opts )); then
    compadd -S '' -- ${(M)opts:#*=}
    compadd -- ${opts:#*=}
  else
    [[ "$cur" == *=* ]] && compset -P '*='
    _files
  fi
}
compdef _eider_complete eider
if [[ "${funcstack[1]}" == _eider ]]; then
  _eider_complete
fi
`

const fishCompletion = `function __eider_complete
  set -l words (commandline -opc | string replace -r '^~/' "$HOME/")
  set -lx EIDER_WORD (commandline -ct)
  set -l opts
  if not contains -- -- $words
    string match -q -- '-*' "$EIDER_WORD"; and set -a words -
    command -q $words[1]; or set words[1] eider
    set opts (command $words --generate-bash-completion 2>/dev/null </dev/null)
  end
  if set -q opts[1]
    printf '%s\n' $opts
  else
    set -l start (string match -r -- '^.*=' "$EIDER_WORD")
    printf '%s\n' "$start"(__fish_complete_path (string replace -r -- '^.*=' '' "$EIDER_WORD"))
  end
end
complete -c eider -f -a '(__eider_complete)'
`

// completionShells is the argument of the completion command.
const completionShells = "bash|zsh|fish"

func Command() *cli.Command {
	return command.Local(command.Reads, "completion", "print the completion script of a shell", completionShells,
		command.Help("The script completes commands, options, contexts and settings. From the node that the command would connect to,\n"+
			"it also completes the names of zones, nodes, keys, tokens, users, views and templates. "+
			"It waits at most one second for the node.",
			`source <(eider completion bash)`, `eider completion fish > ~/.config/fish/completions/eider.fish`),
		nil,
		writeCompletion)
}

func writeCompletion(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 1, 1, "the shell (bash, zsh or fish)"); err != nil {
		return err
	}
	switch shell := c.Args().First(); shell {
	case "bash":
		fmt.Fprint(c.App.Writer, bashCompletion)
	case "zsh":
		fmt.Fprint(c.App.Writer, zshCompletion)
	case "fish":
		fmt.Fprintf(c.App.Writer, "%s", fishCompletion)
	default:
		return cmdline.Errorf(c, "unsupported shell %q; supported are bash, zsh and fish", shell)
	}
	return nil
}
