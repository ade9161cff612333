import { execFile } from 'node:child_process';
import { chmod, mkdtemp, mkdtempDisposable, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { cli } from '#test/support/command.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen } from '#test/support/ports.ts';

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function easegress(...argv: string[]): Promise<Outcome> {
  return new Promise((resolve) => {
    execFile(process.execPath, [cli, ...argv], { timeout: 50_000 }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : error === null ? 0 : -1, stdout, stderr });
    });
  });
}

it.each([
  ['re2js', 'HTTPServer', { port: 8080, rules: [{ hostRegexp: 'a(', paths: [] }] }, 'missing closing )'],
  ['Babel', 'FunctionSpec', { runtime: 'inline', source: { inline: 'export default (' } }, 'Unexpected token'],
  [
    'the list of prices',
    'AIGatewayController',
    {
      providers: [{ name: 'a', providerType: 'openai' }],
      models: [{ name: 'unheard-of', targets: [{ provider: 'a' }] }],
      consumers: [{ name: 'shop', budget: { usdPerDay: 1 } }],
    },
    'ModelNotPriced',
  ],
])('loads %s when an object needs it', async (_library, kind, spec, problem) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'easegress-cli-'));
  const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind, metadata: { name: 'a' }, spec };
  await writeFile(join(folder.path, 'a.yaml'), JSON.stringify(object));
  const { stdout, stderr } = await easegress('validate', folder.path);
  expect(stdout + stderr).toContain(problem);
});

describe('the command line', () => {
  it.each<[string, string[], number, RegExp]>([
    ['an unknown command', ['opertor'], 2, /^easegress: unknown command opertor; did you mean operator\?\n$/],
    [
      'help of one that there is not',
      ['help', 'opertor'],
      2,
      /^easegress: unknown command opertor; did you mean operator\?\n$/,
    ],
    [
      'an unknown flag',
      ['proxy', '--operatr', 'x'],
      2,
      /^easegress proxy: unknown flag --operatr; did you mean --operator\?\n$/,
    ],
    ['an operator without manifests', ['operator'], 2, /^easegress operator: --files: set the folder.*\n$/],
    ['a proxy without an operator', ['proxy'], 2, /^easegress proxy: set the address of the operator.*\n$/],
    [
      'a proxy without a token',
      ['proxy', '--operator', 'a:1'],
      2,
      /^easegress proxy: --token-file and --ca-file are required.*\n$/,
    ],
    [
      'run with a flag of a proxy',
      ['run', '-f', '.', '--token-file=x'],
      2,
      /^easegress run: --token-file.* is only for `easegress proxy`.*\n$/,
    ],
    ['run with two folders', ['run', '-f', 'a', '-f', 'b'], 2, /^easegress run: -f can only be used once; .*\n$/],
    ['run without manifests', ['run'], 2, /^easegress run: set the folder.*\n$/],
    [
      'an address that is none',
      ['operator', '-f', '.', '--listen', 'x'],
      2,
      /^easegress operator: --listen: .*127\.0\.0\.1:9443.*\n$/,
    ],
  ])('answers %s in one line', async (_, argv, code, message) => {
    const outcome = await easegress(...argv);
    expect(outcome.stderr).toMatch(message);
    expect([outcome.code, outcome.stdout]).toEqual([code, '']);
  });

  it('shows help and version on standard output', async () => {
    const [help, flags, run, version] = await Promise.all([
      easegress(),
      easegress('operator', '--help'),
      easegress('help', 'run'),
      easegress('version'),
    ]);
    expect(help.stdout).toContain('easegress run -f PATH');
    expect(flags.stdout).toContain('--state-dir');
    expect(flags.stdout).toContain('address on which proxies connect (default 127.0.0.1:9443)');
    expect(run.stdout).toContain('-f, --files PATH');
    expect(run.stdout).not.toContain('--token-file');
    expect(version.stdout).toMatch(/^easegress \d+\.\d+\.\d+ \(Node \d/);
    expect([help.code, flags.code, version.code]).toEqual([0, 0, 0]);
  });

  it('names a port that is in use, and a file that others can access', async () => {
    allowLoggedError('can be read by others', 'is in use');
    const dir = await mkdtemp(join(tmpdir(), 'easegress-cli-'));
    const taken = createServer();
    const port = await listen(taken);
    const common = ['operator', '--files', dir, '--admin', '127.0.0.1:0'];
    const token = join(dir, 'token');
    await writeFile(token, 'a-token-long-enough\n');
    await chmod(token, 0o644);
    const [inUse, loose] = await Promise.all([
      easegress(...common, '--state-dir', join(dir, 'a'), '--listen', `127.0.0.1:${port}`),
      easegress(...common, '--state-dir', join(dir, 'b'), '--listen', '127.0.0.1:0', '--token-file', token),
    ]);
    expect([inUse.code, inUse.stderr]).toEqual([1, expect.stringContaining(`127.0.0.1:${port} is in use`)]);
    expect([loose.code, loose.stderr]).toEqual([1, expect.stringContaining(`run: chmod 600 ${token}`)]);
    taken.close();
    await rm(dir, { recursive: true });
  });
});
