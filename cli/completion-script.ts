/**
 * The scripts that `zk completion` prints. They contain the names of all commands and options, so
 * pressing Tab doesn't have to start `zk`.
 */
import { type CommandForm, spelledOptions } from './help.ts'

export const SHELLS = ['bash', 'zsh'] as const

/**
 * Returns the completion script for a shell. `program` describes the options that are given before
 * the command name.
 */
export function completionScript(
  shell: (typeof SHELLS)[number],
  program: CommandForm,
  forms: readonly CommandForm[],
): string {
  const entry = (name: string, does: string): string => {
    return quoted(shell === 'zsh' ? `${name}:${does}` : name)
  }
  const commands = byName(forms)
  const arms = [...byName([{ ...program, name: '' }, ...forms])].flatMap(([command, own]) => {
    const options = [...spelledOptions(own)]
    const withValue = options.filter(([, { value }]) => value !== undefined)
    const entries = options.map(([name, { does }]) => entry(name, does))
    return [
      ...withValue.map(([name, { choices = [] }]) => {
        const patterns = bothSpellings(name).map(each => `${quoted(`${command} ${each} `)}*`)
        return `${patterns.join('|')}) found=(${choices.join(' ')}) ;;`
      }),
      `${quoted(`${command} `)}*' -'*) found=(${entries.join(' ')}) ;;`,
    ]
  })
  const names = [...commands].map(([name, [first]]) => entry(name, first?.does ?? ''))
  const cases = [
    'case "$cmd $prev $cur" in',
    ...[
      ...arms,
      `'completion completion '*) found=(${SHELLS.join(' ')}) ;;`,
      `' '*|'help help '*) found=(${names.join(' ')}) ;;`,
    ].map(arm => `  ${arm}`),
    'esac',
  ].join('\n  ')
  const withValue = [...spelledOptions([program])]
    .flatMap(([name, { value }]) => (value === undefined ? [] : bothSpellings(name)))
    .join('|')
  const search = `for word in "\${before[@]}"; do
    case $prev in
      ${withValue}) ;;
      *) [[ -n $cmd || $word == -* ]] || cmd=$word ;;
    esac
    prev=$word
  done
  ${cases}`
  return shell === 'bash' ? bashScript(search) : zshScript(search)
}

function bashScript(search: string): string {
  return `_zk() {
  local cmd= prev= cur= word line=\${COMP_LINE:0:COMP_POINT}
  local -a before found=()
  # COMP_WORDS splits host:port into three words.
  cur=\${line##*[[:space:]]}
  read -ra before <<< "\${line%"$cur"}"
  before=("\${before[@]:1}")
  ${search}
  COMPREPLY=($(compgen -W "\${found[*]}" -- "$cur"))
}
complete -o default -F _zk zk zkCli.sh`
}

function zshScript(search: string): string {
  return `#compdef zk zkCli.sh
_zk() {
  local cmd= prev= cur=$PREFIX word
  local -a before found
  before=("\${(@)words[2,CURRENT-1]}")
  ${search}
  if (( $#found )); then _describe zk found; else _files; fi
}
# As a file in fpath, this script is itself the first call of _zk.
if [[ $funcstack[1] == _zk ]]; then _zk; else compdef _zk zk zkCli.sh; fi`
}

function byName(forms: readonly CommandForm[]): ReadonlyMap<string, readonly CommandForm[]> {
  return new Map(forms.map(({ name }) => [name, forms.filter(form => form.name === name)]))
}

function bothSpellings(option: string): readonly string[] {
  const name = option.replace(/^--?/, '')
  return [`-${name}`, `--${name}`]
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
