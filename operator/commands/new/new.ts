// `easegress new filter NAME` and `easegress new wasm NAME`: create a folder with a working project.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { filterFiles } from './filter.ts';
import { wasmFiles } from './wasm.ts';
import type { Terminal } from '../terminal.ts';

const projects = new Map([
  ['filter', { filesOf: filterFiles, steps: ['npm test', 'npm start'] }],
  ['wasm', { filesOf: wasmFiles, steps: ['npm install', 'npm test', 'npm start'] }],
]);

/** `place`: where the folder is created. */
export function newCommand(argv: readonly string[], terminal: Terminal, place = '.'): number {
  const [what = '', name, ...more] = argv;
  const project = projects.get(what);
  if (project === undefined || name === undefined || more.length > 0) {
    terminal.err(
      'easegress new: state what to create, as in `easegress new filter hello` or `easegress new wasm hello`\n',
    );
    return 2;
  }
  if (!/^[a-z][a-z0-9-]{0,49}$/.test(name)) {
    const rule = 'use up to 50 lower-case letters, digits and `-`, beginning with a letter';
    terminal.err(`easegress new: ${JSON.stringify(name)} cannot be the name of a filter; ${rule}\n`);
    return 2;
  }
  const folder = path.join(place, name);
  try {
    mkdirSync(folder);
  } catch (error) {
    const reason = codeOf(error) === 'EEXIST' ? 'it already exists' : (error as Error).message;
    terminal.err(`easegress new: cannot create the folder ${name}: ${reason}; choose another name or folder\n`);
    return 1;
  }
  const files = Object.entries(project.filesOf(name));
  for (const [file, text] of files) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  }
  const steps = [`cd ${name}`, ...project.steps].map((step) => `  ${step}\n`).join('');
  terminal.out(`Created ${name}/${files[0]?.[0]}. To test it, then serve it on port 8080:\n\n${steps}`);
  return 0;
}
