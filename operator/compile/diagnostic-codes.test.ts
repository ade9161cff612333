// Every finding that the operator can give has been seen: in a golden case, or in a test of the code that reports it.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { diagnosticCodes } from '#proxy/contract/diagnostics.ts';

const testdata = join(import.meta.dirname, 'testdata');
const sources = join(import.meta.dirname, '../sources');
const seen = [
  ...readdirSync(testdata).map((name) => join(testdata, name, 'status.yaml')),
  ...readdirSync(sources)
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => join(sources, file)),
  join(import.meta.dirname, 'functions/functions.test.ts'),
  join(import.meta.dirname, 'knative/ingresses.test.ts'),
  join(import.meta.dirname, 'ingress/nginx-findings.test.ts'),
  join(import.meta.dirname, '../resources/ingress-annotations.test.ts'),
  join(import.meta.dirname, '../../proxy/filters/cors-adaptor/filter.test.ts'),
  join(import.meta.dirname, '../admission/edit-judge.test.ts'),
]
  .map((file) => readFileSync(file, 'utf8'))
  .join('\n');

/** Verdicts of proxies and runners, tested there. */
const ofProxy = ['UnsupportedByProxy', 'PortInUse', 'PortNotPermitted', 'BuildFailed', 'FunctionLoadFailed'];

describe('diagnostic codes', () => {
  it.each(Object.keys(diagnosticCodes).filter((code) => !ofProxy.includes(code)))('%s appears in a test', (code) => {
    expect(new RegExp(`\\b${code}\\b`).test(seen)).toBe(true);
  });
});
