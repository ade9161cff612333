// `easegress completion SHELL`. The scripts list all commands and flags, so that completing starts no process.

import { SettingsError } from '#proxy/common/process/flags.ts';
import type { Terminal } from '../terminal.ts';
import { catalog, type CommandHelp } from './catalog.ts';
import { nameOf } from './help.ts';

const help: CommandHelp = {
  usage: [],
  about: 'Shows the help of a command.',
  examples: [],
  flags: [],
  words: Object.keys(catalog),
};
const commands = Object.entries({ ...catalog, help });
const names = commands.map(([name]) => name).join(' ');

export function completionCommand(argv: readonly string[], { out }: Pick<Terminal, 'out'>): number {
  const script = new Map(Object.entries({ bash, zsh, fish })).get(argv.join(' '));
  if (script === undefined) throw new SettingsError('name one shell: bash, zsh or fish');
  out(script());
  return 0;
}

/** The branches of a `case` that set `flags` and `subcommands`. */
function branches(): string {
  const branch = ([name, { flags, words = [] }]: (typeof commands)[number]): string =>
    `    ${name}) flags='${flags.map((flag) => `--${nameOf(flag)} `).join('')}--help' subcommands='${words.join(' ')}' ;;`;
  return commands.map(branch).join('\n');
}

function bash(): string {
  return `_easegress() {
  local current=\${COMP_WORDS[COMP_CWORD]} flags='' subcommands='' choices=''
  case \${COMP_WORDS[1]} in
${branches()}
  esac
  if [ "$COMP_CWORD" -eq 1 ]; then choices='${names}'
  elif [[ $current == -* ]]; then choices=$flags
  elif [ "$COMP_CWORD" -eq 2 ]; then choices=$subcommands
  fi
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
}
complete -o default -F _easegress easegress
`;
}

function zsh(): string {
  return `#compdef easegress
_easegress() {
  local flags='' subcommands=''
  case $words[2] in
${branches()}
  esac
  if (( CURRENT == 2 )); then compadd -- ${names}
  elif [[ $PREFIX == -* ]]; then compadd -- \${=flags}
  elif (( CURRENT == 3 )) && [[ -n $subcommands ]]; then compadd -- \${=subcommands}
  else _files
  fi
}
if [[ $funcstack[1] == _easegress ]]; then _easegress "$@"; else compdef _easegress easegress; fi
`;
}

function fish(): string {
  const quoted = (text: string): string => `'${text.replaceAll(/[\\']/g, '\\$&')}'`;
  const lines = commands.flatMap(([name, { about, flags, words }]) => {
    const after = `complete -c easegress -n '__easegress_is ${name}'`;
    const [summary = ''] = about.replaceAll('\n', ' ').split(/\.(?: |$)/);
    return [
      `complete -c easegress -n __fish_use_subcommand -f -a ${name} -d ${quoted(summary)}`,
      ...(words === undefined ? [] : [`${after} -a '${words.join(' ')}'`]),
      ...flags.map((flag) => `${after} -l ${nameOf(flag)} -d ${quoted(flag[1])}`),
    ];
  });
  return `function __easegress_is\n  set -l typed (commandline -opc)\n  test "$typed[2]" = $argv[1]\nend\n${lines.join('\n')}\n`;
}
