import type { Command } from 'commander'

/**
 * Returns a shell function that looks up completions. Given the subcommands typed so far, it stores the candidates in
 * the variables `commands` and `options`.
 */
function renderLookupFunction(program: Command): string {
  const renderCaseArms = (command: Command, path: string): string[] => {
    const commands = command.commands.map((sub) => sub.name())
    const options = [...command.options, ...program.options].flatMap(({ long, short }) => long ?? short ?? [])
    const arm = `    '${path}') commands='${commands.join(' ')}' options='${[...new Set([...options, '--help'])].join(' ')}' ;;`
    return [arm, ...command.commands.flatMap((sub) => renderCaseArms(sub, `${path} ${sub.name()}`))]
  }
  return `_proxmox_watchdog_words() {
  case $1 in
${renderCaseArms(program, '').join('\n')}
  esac
}`
}

/** Returns the bash completion script. Option values and host names fall back to the shell's file name completion. */
export function renderBashCompletion(program: Command): string {
  return `# Completion of proxmox-watchdog for bash, made from its commands.
${renderLookupFunction(program)}

_proxmox_watchdog() {
  local path='' commands options word
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    _proxmox_watchdog_words "$path"
    [[ " $commands " == *" $word "* ]] && path="$path $word"
  done
  _proxmox_watchdog_words "$path"
  word=\${COMP_WORDS[COMP_CWORD]}
  [[ $word == -* ]] && commands=$options
  mapfile -t COMPREPLY < <(compgen -W "$commands" -- "$word")
}

complete -o default -F _proxmox_watchdog proxmox-watchdog
`
}

export function renderZshCompletion(program: Command): string {
  return `#compdef proxmox-watchdog
# Completion of proxmox-watchdog for zsh, made from its commands.
${renderLookupFunction(program)}

local at='' commands options word
for word in \${words[2,CURRENT-1]}; do
  _proxmox_watchdog_words "$at"
  [[ " $commands " == *" $word "* ]] && at="$at $word"
done
_proxmox_watchdog_words "$at"
if [[ $PREFIX == -* ]]; then
  compadd -- \${=options}
elif [[ -n $commands ]]; then
  compadd -- \${=commands}
else
  _files
fi
`
}

export function renderFishCompletion(program: Command): string {
  const quote = (text: string) => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`
  const renderLines = (command: Command, path: readonly string[]): string[] => {
    const parentConditions = path.map((name) => `__fish_seen_subcommand_from ${name}`)
    const names = command.commands.map((sub) => sub.name()).join(' ')
    const subcommandCondition = [...parentConditions, `not __fish_seen_subcommand_from ${names}`].join('; and ')
    const commands = command.commands.map(
      (sub) => `-n ${quote(subcommandCondition)} -f -a ${sub.name()} -d ${quote(sub.description())}`,
    )
    const options = command.options.flatMap(({ long, description, required }) => {
      if (!long) return []
      const conditionFlag = parentConditions.length > 0 ? `-n ${quote(parentConditions.join('; and '))} ` : ''
      return [`${conditionFlag}-l ${long.slice(2)}${required ? ' -r' : ''} -d ${quote(description)}`]
    })
    return [...commands, ...options, ...command.commands.flatMap((sub) => renderLines(sub, [...path, sub.name()]))]
  }
  const completeLines = renderLines(program, []).map((line) => `complete -c proxmox-watchdog ${line}`)
  return `# Completion of proxmox-watchdog for fish, made from its commands.\n${completeLines.join('\n')}\n`
}
