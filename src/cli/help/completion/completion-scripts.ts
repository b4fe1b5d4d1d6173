// This module holds the completion script for each shell. A script calls the internal command
// `tsctl completion offers SHELL`, with the line up to the cursor in the variable COMP_LINE. The
// line may contain a password, which an argument would show in the process list.
//
// The first line of the output has the words `files` if file names are valid too, and `nospace` if
// the argument may continue after a candidate. Each further line has one candidate, optionally
// followed by a tab and a description.
import type { ProgramName } from '../../command-line/arguments/program.js'

/** Returns the bash script. It also passes the text that bash will replace. */
export const bash = (name: ProgramName): string =>
  `# bash completion for ${name}: eval "$(${name} completion bash)"
_${name}() {
  local line=\${COMP_LINE:0:COMP_POINT} options word about
  COMPREPLY=()
  {
    read -r options
    while IFS=$'\\t' read -r word about; do COMPREPLY+=("$word"); done
  } < <(COMP_LINE="$line" ${name} completion offers bash -- "$2" 2>/dev/null)
  if [[ $options == *nospace* || \${COMPREPLY[0]} == */ ]]; then compopt -o nospace 2>/dev/null; fi
  if [[ $options == *files* ]]; then
    compopt -o filenames 2>/dev/null
    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$2")
  fi
}
complete -F _${name} ${name}
`

/**
 * Returns the zsh script. It can be sourced, or installed as `_tsctl` in a directory of $fpath,
 * where zsh runs it on first use.
 */
export const zsh = (name: ProgramName): string =>
  `#compdef ${name}
# zsh completion for ${name}, after compinit: source <(${name} completion zsh)
_${name}() {
  local line="\${words[1,CURRENT-1]} $QIPREFIX$PREFIX" kinds word about width=0
  local -a levels found abouts shown
  {
    read -r kinds
    while IFS=$'\\t' read -r word about; do
      if [[ $word == */ || $kinds == *nospace* || -n $QISUFFIX ]]; then levels+=("$word")
      else found+=("$word") abouts+=("$about"); (( $#word > width )) && width=$#word; fi
    done
  } < <(COMP_LINE=$line ${name} completion offers zsh 2>/dev/null)
  for word about in "\${(@)found:^abouts}"; do
    about="\${(r:width:)word}\${about:+  -- $about}"
    shown+=("\${about[1,COLUMNS-1]}")
  done
  if (( $#levels )); then compadd -S '' -- $levels; fi
  if [[ -n \${(j::)abouts} ]]; then compadd -l -d shown -- $found
  elif (( $#found )); then compadd -- $found; fi
  if [[ $kinds == *files* ]]; then compset -P 1 '--*='; _files; fi
  (( compstate[nmatches] ))
}
compdef _${name} ${name}
if [[ $funcstack[1] == _${name} ]]; then _${name} "$@"; fi
`

/** Returns the fish script. fish applies the later rule first, so the query precedes its use. */
export const fish = (name: ProgramName): string =>
  `# fish completion for ${name}: ${name} completion fish | source
function __${name}_query
  set -lx COMP_LINE (commandline -pc | string collect)
  set -g __${name}_offers (${name} completion offers fish 2>/dev/null)
  not string match -q -- '*files*' $__${name}_offers[1] ''
end
complete -c ${name} -e
complete -c ${name} -a '(string join \\n -- $__${name}_offers[2..])'
complete -c ${name} -f -n __${name}_query
`

/**
 * Returns the PowerShell script. Without candidates it returns the typed text, or PowerShell would
 * offer files. On Windows, the output of a program is read as UTF-8 only on request.
 */
export const powershell = (name: ProgramName): string =>
  `# PowerShell completion for ${name}:
# ${name} completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName ${name} -ScriptBlock {
  param($typed, $line, $cursor)
  $length = $cursor - $line.Extent.StartOffset
  $encoding = [Console]::OutputEncoding
  try {
    [Console]::OutputEncoding = [Text.UTF8Encoding]::new()
    $env:COMP_LINE = $line.Extent.Text.PadRight($length).Substring(0, $length)
    $options, $offers = @(${name} completion offers powershell 2>$null)
  } finally { [Console]::OutputEncoding = $encoding; $env:COMP_LINE = $null }
  if ($options -match 'files') {
    [System.Management.Automation.CompletionCompleters]::CompleteFilename($typed)
  } elseif (-not $offers) { return $(if ($typed) { $typed } else { ' ' }) }
  $offers | Where-Object { $_ } | ForEach-Object {
    $word, $about = $_ -split "\\t"
    [System.Management.Automation.CompletionResult]::new($word, $word, 'ParameterValue', "$_")
  }
}
`
