// This module holds the completion script for each shell. A script passes the arguments typed so
// far to the internal command `tsctl completion offers`. It appends `*` to the last argument, the
// one being typed, because some shells would drop that argument if it were empty.
//
// The command prints one candidate per line, optionally followed by a tab and a description. An
// output line that contains only `*` makes the script complete file names as well.
import type { ProgramName } from '../process/program.js'

/**
 * Returns the bash script. bash splits arguments at `=` and `:` and completes only the last part.
 */
export const bash = (name: ProgramName): string =>
  `# bash completion for ${name}: source <(${name} completion bash)
_${name}() {
  local word about before=("\${COMP_WORDS[@]:1:COMP_CWORD-1}")
  if [[ \${COMP_WORDS[COMP_CWORD]} =~ ^[=:]+$ ]]; then before+=("\${COMP_WORDS[COMP_CWORD]}"); fi
  COMPREPLY=()
  while IFS=$'\\t' read -r word about; do
    if [[ $word == '*' ]]; then COMPREPLY+=($(compgen -f -- "$2"))
    else COMPREPLY+=("\${word##*=}"); fi
  done < <(${name} completion offers -- "\${before[@]}" "$2*" 2>/dev/null)
  if [[ \${COMPREPLY[0]} == */ ]]; then compopt -o nospace 2>/dev/null; fi
}
complete -o default -F _${name} ${name}
`

/**
 * Returns the zsh script. It can be sourced, or installed as `_tsctl` in a directory of $fpath,
 * where zsh runs it on first use.
 */
export const zsh = (name: ProgramName): string =>
  `#compdef ${name}
# zsh completion for ${name}: source <(${name} completion zsh)
_${name}() {
  local word about files width=0
  local -a levels found abouts shown
  while IFS=$'\\t' read -r word about; do
    case $word in
      '*') files=1 ;;
      */) levels+=("$word") ;;
      *) found+=("$word") abouts+=("$about"); (( $#word > width )) && width=$#word ;;
    esac
  done < <(${name} completion offers -- "\${(@)words[2,CURRENT-1]}" "$PREFIX*" 2>/dev/null)
  for word about in "\${(@)found:^abouts}"; do
    about="\${(r:width:)word}\${about:+  -- $about}"
    shown+=("\${about[1,COLUMNS-1]}")
  done
  if (( $#levels )); then compadd -S '' -- $levels; fi
  if [[ -n \${(j::)abouts} ]]; then compadd -l -d shown -- $found
  elif (( $#found )); then compadd -- $found; fi
  if [[ -n $files ]] || (( $#found + $#levels == 0 )); then _files; fi
}
compdef _${name} ${name}
if [[ $funcstack[1] == _${name} ]]; then _${name} "$@"; fi
`

/** Returns the fish script. */
export const fish = (name: ProgramName): string =>
  `# fish completion for ${name}: ${name} completion fish | source
function __${name}_offers
  set -l before (commandline -opc)
  set -l typed (commandline -ct)
  set -l offers (${name} completion offers -- $before[2..] "$typed*" 2>/dev/null)
  string match -v -- '\\*' $offers
  if test (count $offers) = 0; or contains -- '*' $offers
    __fish_complete_path "$typed"
  end
end
complete -c ${name} -f -a '(__${name}_offers)'
`

/**
 * Returns the PowerShell script. The script wraps the arguments in `@()`, because a single argument
 * would otherwise be a string instead of an array, and would be passed character by character.
 * On Windows, the output of a program is not read as UTF-8 unless the script asks for that.
 */
export const powershell = (name: ProgramName): string =>
  `# PowerShell completion for ${name}:
# ${name} completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName ${name} -ScriptBlock {
  param($typed, $line, $cursor)
  $before = @($line.CommandElements | Select-Object -Skip 1 |
    Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object { "$_" })
  $encoding = [Console]::OutputEncoding
  try {
    [Console]::OutputEncoding = [Text.UTF8Encoding]::new()
    $offers = @(${name} completion offers '--' @before "$typed*" 2>$null)
  } finally { [Console]::OutputEncoding = $encoding }
  $offers | ForEach-Object {
    if ($_ -eq '*') {
      return [System.Management.Automation.CompletionCompleters]::CompleteFilename($typed)
    }
    $word, $about = $_ -split "\\t"
    [System.Management.Automation.CompletionResult]::new($word, $word, 'ParameterValue', "$_")
  }
}
`
