import { describe, expect, it } from 'vitest';
import { SettingsError, flagLines } from '#proxy/common/process/flags.ts';
import { proxySettingsSchema, readProxySettings, usualThreads } from './settings.ts';

function read(line: string, env: Record<string, string> = {}): ReturnType<typeof readProxySettings> {
  return readProxySettings(line === '' ? [] : line.split(' '), env);
}

describe('the proxy configuration', () => {
  it('has a default for everything', () => {
    expect(read('')).toMatchObject({ stateDir: '', portOffset: 0, grace: 5000, operator: [], debugPort: null });
  });

  it('reads flags in both forms', () => {
    const settings = read('--threads 2 --admin=127.0.0.1:0 --operator a:1,b:2 --grace 1m30s --restrict-upstreams');
    expect(settings).toMatchObject({
      threads: 2,
      admin: { host: '127.0.0.1', port: 0 },
      operator: ['a:1', 'b:2'],
      grace: 90_000,
      restrictUpstreams: true,
    });
  });

  it('reads networks and a size', () => {
    const settings = read('--proxy-protocol-from 10.0.0.0/8,::1 --memory-budget 2');
    expect(settings).toMatchObject({ proxyProtocolFrom: ['10.0.0.0/8', '::1'], memoryBudget: 2 * 1024 * 1024 });
    expect(read('')).toMatchObject({ memoryBudget: 0, upstreamIdle: 300_000, withdrawnIdle: 30_000 });
  });

  it('refuses the API server of the cluster as an upstream, in addition to the stated networks', () => {
    const env = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
    expect(read('--refuse-upstreams 10.0.0.0/24', env).refuseUpstreams).toEqual(['10.0.0.0/24', '10.96.0.1']);
    expect(read('', env).refuseUpstreams).toEqual(['10.96.0.1']);
    expect(read('', { KUBERNETES_SERVICE_HOST: 'api.test' }).refuseUpstreams).toEqual([]);
  });

  it('lets files be served from anywhere on a laptop, and only from stated folders in Kubernetes', () => {
    const env = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
    expect([read('').fileRoots, read('', env).fileRoots, read('--restrict-upstreams').fileRoots]).toEqual([
      null,
      [],
      [],
    ]);
    expect(read('--file-roots /srv,/www', env).fileRoots).toEqual(['/srv', '/www']);
  });

  it('reads an IPv6 address and one without a host', () => {
    expect(read('--admin [::1]:80').admin).toEqual({ host: '::1', port: 80 });
    expect(read('--admin :80').admin).toEqual({ host: '', port: 80 });
  });

  it('reads the environment, and gives flags precedence', () => {
    const env = { EASEGRESS_PORT_OFFSET: '10000', EASEGRESS_THREADS: '3', OTHER: 'x' };
    expect(read('--threads 1', env)).toMatchObject({ portOffset: 10_000, threads: 1 });
  });

  it.each([
    ['all but one of a machine of its own', { usable: 64 }, 63],
    ['those that a limit leaves', { usable: 4, limit: 4, request: '1' }, 3],
    ['two of a node that it shares', { usable: 64, request: '1' }, 2],
    ['two where nothing is requested', { usable: 64, request: '0' }, 2],
    ['as many as are requested', { usable: 64, request: '8' }, 8],
    ['the request, whatever the cpuset', { usable: 92, request: '1' }, 2],
    ['no more than the flag allows', { usable: 384 }, 256],
    ['one on a small node', { usable: 2, request: '1' }, 1],
    ['one on the smallest', { usable: 1 }, 1],
  ])('has data threads for %s', (_, cpus, threads) => {
    expect(usualThreads({ limit: Infinity, request: undefined, ...cpus })).toBe(threads);
  });

  it.each([
    [64, 1],
    [192, 1],
    [256, 2],
    [512, 4],
    [4096, 7],
  ])('has, with 8 CPUs and a memory limit of %d MiB, %d data threads', (mebibytes, threads) => {
    const limit = mebibytes * 2 ** 20;
    expect(usualThreads({ usable: 8, limit: 8, request: undefined }, limit)).toBe(threads);
    expect(usualThreads({ usable: 64, limit: Infinity, request: '7' }, limit)).toBe(threads);
  });

  const wrong: [line: string, message: string][] = [
    ['--treads 2', 'unknown flag --treads; did you mean --threads?'],
    ['--zzzzzzzz', 'unknown flag --zzzzzzzz'],
    ['x', 'unexpected argument x'],
    [
      '--proxy-protocol-from 10.0.0.0/8,lb.test',
      '--proxy-protocol-from: "10.0.0.0/8,lb.test" is invalid; expected IP addresses and CIDR networks',
    ],
    ['--threads two', '--threads: "two" is invalid; expected a whole number'],
    ['--threads 1000', '--threads: "1000" is invalid; expected a number from 0 to 256'],
    ['--grace 5', '--grace: "5" is invalid; expected a duration such as 500ms or 30s'],
    ['--log-level loud', '--log-level: "loud" is invalid; expected one of error, warn, info, debug'],
    ['--admin 80', '--admin: "80" is invalid; expected an address and port such as 0.0.0.0:9090 or :9090'],
    ['--admin :99999', '--admin: ":99999" is invalid; expected a port up to 65535'],
  ];
  for (const [line, message] of wrong) {
    it(`refuses ${line}`, () => {
      expect(() => read(line)).toThrow(SettingsError);
      expect(() => read(line)).toThrow(message);
    });
  }

  it('names the invalid variable, unless a flag overrides it', () => {
    const env = { EASEGRESS_THREADS: 'two', EASEGRESS_LOG_LEVEL: 'loud' };
    expect(() => readProxySettings(['--log-level', 'noisy'], env)).toThrow(
      /^EASEGRESS_THREADS: "two" is invalid.*\n--log-level: "noisy" is invalid/,
    );
  });

  it('describes every flag', () => {
    const lines = flagLines(proxySettingsSchema).map(([flag, text]) => `  ${flag}  ${text}`);
    expect(lines.length).toBe(Object.keys(proxySettingsSchema.shape).length);
    for (const line of lines) expect(line).toMatch(/^ {2}--[a-z-]+ {2,}\S/);
    expect(lines.find((line) => line.includes('--memory-budget'))).toContain('(default 0)');
  });
});
