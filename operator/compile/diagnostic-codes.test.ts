// Checks that every finding of the operator is covered by a golden case or by a test of the code that reports it.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { diagnosticCodes } from '#proxy/common/contract/diagnostics.ts';

const root = join(import.meta.dirname, '../..');
const seen = globSync(
  ['operator/compile/testdata/*/status.yaml', '{operator,proxy/filters,test/integration}/**/*.test.ts'],
  { cwd: root },
)
  .filter((file) => !file.endsWith('diagnostic-codes.test.ts'))
  .map((file) => readFileSync(join(root, file), 'utf8'))
  .join('\n');

/** Verdicts of proxies and runners, tested there. */
const ofProxy = ['UnsupportedByProxy', 'PortInUse', 'PortNotPermitted', 'BuildFailed', 'FunctionLoadFailed'];

describe('diagnostic codes', () => {
  it.each(Object.keys(diagnosticCodes).filter((code) => !ofProxy.includes(code)))('%s appears in a test', (code) => {
    expect(new RegExp(`\\b${code}\\b`).test(seen)).toBe(true);
  });
});
