package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// The scripts never pass "--" to the program: it may be an earlier release, which would then run
// the command. They pass "-" for an incomplete flag, and the shell selects the matching ones.

const bashCompletion = `_eider_complete() {
  local word cur="${COMP_WORDS[COMP_CWORD]}"
  local words=("${COMP_WORDS[@]:0:COMP_CWORD}")
  COMPREPLY=()
  for word in "${words[@]}"; do
    [[ "$word" == -- ]] && return
  done
  [[ "$cur" == -* ]] && words+=(-)
  COMPREPLY=($(compgen -W "$(EIDER_WORD="$cur" "${words[@]}" --generate-bash-completion 2>/dev/null)" -- "$cur"))
}
complete -o bashdefault -o default -F _eider_complete eider
`

const zshCompletion = `#compdef eider
_eider_complete() {
  local -a opts before
  local cur="${words[CURRENT]}"
  before=("${words[@]:0:$((CURRENT-1))}")
  [[ "$cur" == -* ]] && before+=(-)
  if (( ! ${before[(Ie)--]} )); then
    opts=("${(@f)$(EIDER_WORD="$cur" "${before[@]}" --generate-bash-completion 2>/dev/null)}")
  fi
  if [[ -n "${opts[1]}" ]]; then
    _describe 'eider' opts
  else
    _files
  fi
}
compdef _eider_complete eider
`

// fishZoneCompletion completes zone names. It is appended to the script that cli generates for
// fish, which completes only commands and flags.
const fishZoneCompletion = `
function __eider_zones
  set -l words (commandline -opc)
  contains -- -- $words; and return
  set -lx EIDER_WORD (commandline -ct)
  command eider $words[2..-1] --generate-bash-completion 2>/dev/null
end
complete -c eider -n 'test (count (commandline -opc)) -ge 3' -a '(__eider_zones)'
`

// completionShells is the argument of the completion command.
const completionShells = "bash|zsh|fish"

func completionCommand() *cli.Command {
	return localCommand("completion", "print the completion script of a shell", completionShells,
		helpText("The script completes commands, flags, and the zone names of the node that the command would connect to.",
			`source <(eider completion bash)`, `eider completion fish > ~/.config/fish/completions/eider.fish`),
		nil,
		writeCompletion)
}

func writeCompletion(c *cli.Context) error {
	if err := checkArgs(c, 1, 1, "the shell (bash, zsh or fish)"); err != nil {
		return err
	}
	switch shell := c.Args().First(); shell {
	case "bash":
		fmt.Fprint(c.App.Writer, bashCompletion)
	case "zsh":
		fmt.Fprint(c.App.Writer, zshCompletion)
	case "fish":
		script, err := c.App.ToFishCompletion()
		if err != nil {
			return err
		}
		fmt.Fprint(c.App.Writer, strings.TrimSpace(script)+"\n"+fishZoneCompletion)
	default:
		return usageErrorf(c, "unsupported shell %q; supported are bash, zsh and fish", shell)
	}
	return nil
}
