import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { clusterFromKubeconfig } from './kubeconfig.ts';
import { openCluster } from './open-cluster.ts';

let dir = '';
let now = 0;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-kubeconfig-'));
  now = 0;
});
afterEach(() => rm(dir, { recursive: true }));

type Fields = Readonly<Record<string, unknown>>;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function file(name: string, text: string | Buffer, mode = 0o600): Promise<string> {
  const path = join(dir, name);
  await writeFile(path, text);
  await chmod(path, mode);
  return path;
}

function config(user: Fields, cluster: Fields = {}, context: Fields = {}): Promise<string> {
  return file(
    'config',
    JSON.stringify({
      clusters: [
        {
          name: 'c',
          cluster: { server: 'https://10.0.0.1:6443/', 'certificate-authority-data': base64('CA'), ...cluster },
        },
      ],
      users: [{ name: 'u', user }],
      contexts: [{ name: 'x', context: { cluster: 'c', user: 'u', ...context } }],
      'current-context': 'x',
    }),
  );
}

const open = (path: string) => clusterFromKubeconfig(path, () => now);

describe('a kubeconfig', () => {
  it('provides the server, CA, certificate and namespace of its current context', async () => {
    const user = { 'client-certificate-data': base64('CERT'), 'client-key-data': base64('KEY') };
    const cluster = await open(await config(user, { 'tls-server-name': 'api.test' }, { namespace: 'team' }));
    expect(cluster).toMatchObject({
      server: 'https://10.0.0.1:6443',
      serverName: 'api.test',
      insecure: false,
      namespace: 'team',
    });
    expect(await cluster.access()).toEqual({ ca: 'CA', certificate: 'CERT', key: 'KEY', token: '' });
  });

  it('reads files relative to its own location, and rereads a token each time', async () => {
    await file('ca.pem', 'CA of a file');
    await file('token', 'first\n');
    const cluster = await open(
      await config({ tokenFile: 'token' }, { 'certificate-authority-data': '', 'certificate-authority': 'ca.pem' }),
    );
    expect(await cluster.access()).toMatchObject({ ca: 'CA of a file', token: 'first' });
    await file('token', 'second\n');
    expect((await cluster.access()).token).toBe('second');
  });

  it('is read in UTF-16, as PowerShell writes it', async () => {
    const text = await readFile(await config({ token: 'a token' }), 'utf8');
    const cluster = await open(await file('utf16', Buffer.from(`\ufeff${text}`, 'utf16le')));
    expect((await cluster.access()).token).toBe('a token');
  });

  it('is merged with other files, and the first definition of a name wins', async () => {
    const first = await file('first', JSON.stringify({ users: [{ name: 'u', user: { token: 'of the first' } }] }));
    const cluster = await open(`${first}:${await config({ token: 'of the second' })}`);
    expect((await cluster.access()).token).toBe('of the first');
  });

  it('runs a plugin, caches its credentials until they expire, and runs it again if they are refused', async () => {
    const asked = join(dir, 'asked');
    const plugin = await file(
      'plugin',
      `#!/bin/sh\necho "$1 $MORE" >> ${asked}\nn=$(wc -l < ${asked})\nprintf '{"status": {"token": "token-%s", "expirationTimestamp": "1970-01-01T00:01:00Z"}}' $n\n`,
      0o700,
    );
    const exec = {
      apiVersion: 'client.authentication.k8s.io/v1',
      command: plugin,
      args: ['get'],
      env: [{ name: 'MORE', value: 'yes' }],
    };
    const cluster = await open(await config({ exec }));
    const tokens = async (): Promise<string> => (await cluster.access()).token.trim();
    expect([await tokens(), await tokens()]).toEqual(['token-1', 'token-1']);
    cluster.forget();
    expect(await tokens()).toBe('token-2');
    now = 51_000;
    expect(await tokens()).toBe('token-3');
  });

  it('reports that a plugin failed without quoting its output', async () => {
    const plugin = await file('plugin', '#!/bin/sh\necho secret-output\nexit 1\n', 0o700);
    const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: plugin, installHint: 'install it with x' };
    const cluster = await open(await config({ exec }));
    await expect(cluster.access()).rejects.toThrow('plugin failed (exit code 1); install it with x');
    await expect(cluster.access()).rejects.not.toThrow('secret-output');
  });

  it('distinguishes a missing plugin from a failing one', async () => {
    const cluster = await open(await config({ exec: { command: 'no-such-plugin', installHint: 'install it with x' } }));
    const reported = 'no-such-plugin is not installed, or not in PATH; install it with x';
    await expect(cluster.access()).rejects.toThrow(reported);
  });

  it('passes cluster information to a plugin, finds the plugin beside the file, and shows its messages to the user', async () => {
    const plugin =
      '#!/bin/sh\necho log in at https://id.test >&2\nprintf \'{"status": {"token": "%s"}}\' "$(printf %s "$KUBERNETES_EXEC_INFO" | base64 -w0)"\n';
    await file('plugin', plugin, 0o700);
    const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: './plugin', provideClusterInfo: true };
    const extension = { name: 'client.authentication.k8s.io/exec', extension: { audience: 'a' } };
    const cluster = await open(await config({ exec }, { extensions: [extension], 'tls-server-name': 'api.test' }));
    const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const { token } = await cluster.access();
    const shown = said.mock.calls.map(([data]) => String(data)).join('');
    said.mockRestore();
    expect(shown).toBe('log in at https://id.test\n');
    const info = JSON.parse(Buffer.from(token, 'base64').toString()) as { spec: unknown };
    expect(info.spec).toEqual({
      interactive: false,
      cluster: {
        server: 'https://10.0.0.1:6443',
        'tls-server-name': 'api.test',
        'certificate-authority-data': base64('CA'),
        config: { audience: 'a' },
      },
    });
  });

  it('supports impersonation, and logs in with a username and password', async () => {
    const user = {
      username: 'me',
      password: 'x',
      as: 'jane',
      'as-groups': ['dev', 'ops'],
      'as-uid': '7',
      'as-user-extra': { 'example.org/Scope': ['all'] },
    };
    expect((await open(await config(user))).headers).toEqual({
      authorization: `Basic ${base64('me:x')}`,
      'Impersonate-User': 'jane',
      'Impersonate-Group': ['dev', 'ops'],
      'Impersonate-Uid': '7',
      'Impersonate-Extra-example.org%2FScope': ['all'],
    });
  });

  it('can provide a context other than the current one', async () => {
    const text = {
      clusters: ['a', 'b'].map((name) => ({ name, cluster: { server: `https://${name}.test` } })),
      contexts: ['a', 'b'].map((name) => ({ name, context: { cluster: name } })),
      'current-context': 'a',
    };
    const path = await file('two', JSON.stringify(text));
    expect((await openCluster(path, {}, () => 0, 'b')).server).toBe('https://b.test');
    await expect(openCluster(path, {}, () => 0, 'c')).rejects.toThrow('has no context "c"');
  });

  it.each([
    ['a proxy of another kind', {}, { 'proxy-url': 'socks4://proxy' }, 'has the scheme socks4:; only http'],
    ['groups of nobody', { 'as-groups': ['root'] }, {}, 'without `as`'],
  ])('is refused with %s, which would change the identity or the destination', async (_, user, cluster, message) => {
    await expect(open(await config(user, cluster))).rejects.toThrow(message);
  });

  it.each([
    ['nothing', '{}', 'the kubeconfig is empty'],
    ['no context', 'users: [{ name: u, user: {} }]', 'has no current-context'],
    ['an unknown context', 'current-context: y', 'has no context "y"'],
    ['no mapping', 'a: [', 'is not a YAML mapping'],
  ])('with %s says what is wrong', async (_, text, message) => {
    await expect(open(await file('broken', text))).rejects.toThrow(message);
  });

  it('is reported if it is missing, with where it was named and what to do', async () => {
    await expect(open(join(dir, 'none'))).rejects.toThrow(
      /none cannot be read \(it does not exist\); .*none comes from --kubeconfig; correct the file, or use another/,
    );
    await expect(openCluster('', { KUBECONFIG: dir }, () => 0)).rejects.toThrow(
      /cannot be read \(it is a folder\); .* comes from the environment variable KUBECONFIG; correct/,
    );
  });

  it('is skipped if it is missing and there are others, as in kubectl', async () => {
    const there = await config({ token: 't' });
    expect(await open(`${join(dir, 'none')}:${there}`)).toMatchObject({ server: 'https://10.0.0.1:6443' });
    await expect(open(`${join(dir, 'none')}:${join(dir, 'neither')}`)).rejects.toThrow('there is no kubeconfig at');
  });
});

describe('the selected cluster', () => {
  it("is the Pod's own, and its token and CA are reread after a minute", async () => {
    const { inCluster } = await import('./in-cluster.ts');
    await file('ca.crt', 'CA');
    await file('token', 'one');
    await file('namespace', 'team\n');
    const env = { KUBERNETES_SERVICE_HOST: 'fd00::1', KUBERNETES_SERVICE_PORT: '443' };
    const cluster = await inCluster(env, () => now, dir);
    expect([cluster.server, cluster.namespace]).toEqual(['https://[fd00::1]:443', 'team']);
    await file('token', 'two');
    now = 59_999;
    expect((await cluster.access()).token).toBe('one');
    now = 60_000;
    expect((await cluster.access()).token).toBe('two');
    await file('token', 'three');
    cluster.forget();
    expect((await cluster.access()).token).toBe('three');
  });

  it('comes from a named kubeconfig even inside a Pod, unless that file is empty', async () => {
    const named = await config({ token: 'named' });
    const inside = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
    expect((await openCluster(named, inside, () => 0)).server).toBe('https://10.0.0.1:6443');
    expect((await openCluster('', { ...inside, KUBECONFIG: named }, () => 0)).server).toBe('https://10.0.0.1:6443');
    const empty = await file('empty', '# nothing\n');
    const own = 'does the Pod mount its ServiceAccount token?';
    await expect(openCluster('', { ...inside, KUBECONFIG: empty }, () => 0)).rejects.toThrow(own);
    await expect(openCluster('', { KUBECONFIG: empty }, () => 0)).rejects.toThrow('the kubeconfig is empty; ');
  });
});

describe('an auth-provider', () => {
  const jwt = (exp: number): string =>
    ['{}', JSON.stringify({ exp }), ''].map((part) => Buffer.from(part).toString('base64url')).join('.');
  const tokenOf = async (name: string, fields: Fields): Promise<string> =>
    (await (await open(await config({ 'auth-provider': { name, config: fields } }))).access()).token;

  it('provides the stored token of oidc', async () => {
    expect(await tokenOf('oidc', { 'id-token': jwt(4e9) })).toBe(jwt(4e9));
  });

  const expired = {
    'id-token': jwt(1),
    'refresh-token': 'r',
    'client-id': 'c',
    'idp-issuer-url': 'https://127.0.0.1:1',
  };
  it.each([
    ['oidc', expired, 'run a kubectl'],
    ['gcp', { 'access-token': 'g' }, 'switch to the exec plugin'],
    ['openstack', {}, 'switch to the exec plugin'],
  ])('%s without a usable token is an error instead of an anonymous request', async (name, fields, remedy) => {
    await expect(tokenOf(name, fields)).rejects.toThrow(`auth-provider "${name}" has no valid token; ${remedy}`);
  });

  it('is refused in a Pod', async () => {
    const path = await config({ 'auth-provider': { name: 'gcp' } });
    await expect(openCluster(path, { KUBERNETES_SERVICE_HOST: '10.0.0.1' }, () => 0)).rejects.toThrow(
      'not supported in a Pod',
    );
  });
});
