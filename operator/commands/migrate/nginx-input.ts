// Reads objects as an operator that serves the class nginx would, also before one is installed.

import type { CommandArguments } from '../arguments.ts';
import { type Input, readInput } from '../read-input.ts';
import type { Terminal } from '../terminal.ts';

/** `assumed`: further flags. They and the class only count unless the cluster's operator already serves such a class. */
export function readNginxInput(
  asked: CommandArguments,
  terminal: Terminal,
  assumed: readonly string[] = [],
): Promise<Input> {
  // Charts often leave the class to the cluster.
  const usual = [
    `--nginx-class=${asked.settings.nginxClass || 'nginx'}`,
    `--nginx-classless=${!asked.cluster}`,
    '--config-maps=true',
  ];
  const adopt: CommandArguments['adopt'] = (flags) =>
    asked.adopt(flags.some((flag) => /^--nginx-class(=|$)/.test(flag)) ? flags : [...flags, ...usual, ...assumed]);
  const err = (text: string): void => {
    if (!/install the CRD|the cluster has no operator/.test(text)) terminal.err(text);
  };
  return readInput({ ...asked, adopt }, { ...terminal, err });
}
