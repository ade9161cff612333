// Reads objects as an operator serving the nginx class would, even before such an operator is installed.

import type { CommandArguments } from '../input/arguments.ts';
import { type Input, readInput } from '../input/read-input.ts';
import type { Terminal } from '../terminal.ts';

/** `assumed` are additional flags. They and the class apply only if the operator serves no nginx class yet. */
export function readNginxInput(
  asked: CommandArguments,
  terminal: Terminal,
  assumed: readonly string[] = [],
): Promise<Input> {
  // Charts often omit the class and rely on the cluster's default.
  const usual = [
    `--nginx-class=${asked.settings.nginxClass || 'nginx'}`,
    `--nginx-classless=${!asked.cluster}`,
    '--config-maps=true',
  ];
  const adopt: CommandArguments['adopt'] = (flags) =>
    asked.adopt(flags.some((flag) => /^--nginx-class(=|$)/.test(flag)) ? flags : [...flags, ...usual, ...assumed]);
  return readInput({ ...asked, adopt, isBeforeInstall: true }, terminal);
}
