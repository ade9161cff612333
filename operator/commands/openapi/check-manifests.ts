// Validates the manifests that were generated from an OpenAPI document, as `easegress validate` does. A document can be
// within the limits for documents, and still produce more routes or pipelines than an object may have.

import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { commandFields, readArguments } from '../input/arguments.ts';
import { checkInput } from '../input/check-input.ts';
import { readInput } from '../input/read-input.ts';
import { findingLines } from '../print.ts';
import type { Terminal } from '../terminal.ts';

/** If the manifests have errors, rejects with a message that lists the first five. */
export async function checkManifests(text: string, terminal: Terminal): Promise<void> {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-convert-'));
  const file = path.join(folder.path, 'api.yaml');
  writeFileSync(file, text);
  // The environment could name a cluster, whose objects do not concern these manifests.
  const local = { ...terminal, env: {} };
  const input = await readInput(readArguments(commandFields, [file], local), local);
  const errors = checkInput(input, terminal.now).findings.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return;
  const found = findingLines(errors.slice(0, 5).map((error) => ({ ...error, location: '' })));
  throw new Error(
    ['the manifests for this document would be refused; correct it, or split it into several APIs', ...found].join(
      '\n',
    ),
  );
}
