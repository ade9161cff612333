import { expect, it } from 'vitest';
import { compareVerdicts } from './autobahn/run.ts';
import { readReport } from './h2spec/run.ts';
import { fails, line, type SuiteResult } from './suite.ts';
import { wrongFindings } from './testssl/run.ts';
import { install, runTool } from './tool.ts';

const result: SuiteResult = { passed: 155, of: 160, bar: 155, failures: [] };

it('a suite passes at its threshold, and fails below it or if it reports a failure', () => {
  expect(fails(result)).toBe(false);
  expect(fails({ ...result, passed: 154 })).toBe(true);
  expect(fails({ ...result, failures: ['row 70 is there twice'] })).toBe(true);
  expect(fails({ ...result, passed: 0, of: 0, bar: 0 })).toBe(true);
});

it('a summary line shows the suite, counts, threshold, result and duration', () => {
  expect(line('http', result, 12).split(/ {2,}/)).toEqual(['http', '155 of 160', 'bar 155', 'PASS', '12 s']);
  expect(line('http', { ...result, passed: 3 }, 12)).toContain('FAIL');
});

it('a suite without an installer cannot be installed', async () => {
  await expect(install('no-such-suite')).rejects.toThrow('hack/install/conformance/no-such-suite.sh');
});

it('a tool that hangs is killed', async () => {
  await expect(runTool('sleep', ['60'], { limitMs: 50 })).rejects.toThrow('did not end within');
});

it('h2spec passes only if every case passes', () => {
  expect(readReport('146 tests, 146 passed, 0 skipped, 0 failed', true).failures).toEqual([]);
  expect(readReport('145 tests, 145 passed, 0 skipped, 0 failed', true).failures).toEqual(['only 145 cases ran']);
  const failed = 'Failures:\n  × 1: Sends a frame\n146 tests, 145 passed, 0 skipped, 1 failed';
  expect(readReport(failed, true)).toMatchObject({ passed: 145, failures: ['× 1: Sends a frame'] });
  expect(() => readReport('Error: connection refused', true)).toThrow('nothing that can be read');
});

it('Autobahn results are compared case by case, including cases that only one side ran', () => {
  const ok = { behavior: 'OK', behaviorClose: 'OK' };
  const same = { '1.1.1': ok, '1.1.2': { behavior: 'FAILED', behaviorClose: 'UNCLEAN' } };
  expect(compareVerdicts(same, same, false)).toMatchObject({ passed: 2, of: 2, failures: [] });
  const other = compareVerdicts({ '1.1.1': ok, '1.1.2': ok }, { '1.1.1': { ...ok, behaviorClose: 'UNCLEAN' } }, false);
  expect(other.failures).toEqual([
    'case 1.1.1: OK, close OK direct; OK, close UNCLEAN through the gateway',
    'case 1.1.2: OK, close OK direct; not run through the gateway',
  ]);
});

it('testssl fails on serious findings, inconclusive checks and missing checks', () => {
  const finding = (id: string, severity: string): { id: string; severity: string; finding: string } => ({
    id,
    severity,
    finding: 'so',
  });
  const wrongs = wrongFindings([finding('BREACH', 'MEDIUM'), finding('HSTS', 'LOW'), finding('RC4', 'WARN')]);
  expect(wrongs.slice(0, 3)).toEqual(['MEDIUM BREACH: so', 'WARN RC4: so', 'SSLv2 was not judged']);
});
