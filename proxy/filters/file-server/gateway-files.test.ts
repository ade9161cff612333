import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { GatewayFiles } from './gateway-files.ts';
import { openFile, RootFolder } from './root-folder.ts';

const secret = 'apiVersion: v1\nkind: Secret\nmetadata: { name: a }\nstringData: { password: b }\n';

it('hides the manifests that the gateway runs from, and serves the data beside them', async () => {
  const port = await reservePort();
  await using world = await startWorld({
    manifests: {
      'site/web.yaml': manifest(
        server('web', port, [route('/', 'site')]),
        pipeline('site', [{ name: 'files', kind: 'FileServer', root: '../site' }]),
      ),
      'site/index.html': 'home',
      'site/books.json': '[{"title": "a"}]',
    },
  });
  const statuses = await Promise.all(['/web.yaml', '/', '/books.json'].map((target) => world.get(port, target)));
  expect(statuses.map(({ status }) => status)).toEqual([403, 200, 200]);
});

it('hides the keys that any manifest refers to, for as long as it does, and serves public keys and documents', async () => {
  const port = await reservePort();
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const from = (file: string) => ({ valueFrom: { file } });
  await using world = await startWorld({
    manifests: {
      'site/web.yaml': manifest(
        server('web', port, [route('/', 'site')]),
        pipeline('site', [{ name: 'files', kind: 'FileServer', root: '../site' }]),
      ),
      'site/users.txt': 'ada:{PLAIN}word',
      'site/api.json': '{"openapi": "3.1.0", "info": {"title": "a", "version": "1"}, "paths": {}}',
      'site/key.txt': 'k'.repeat(32),
      'site/public.pem': publicKey.export({ type: 'spki', format: 'pem' }),
    },
  });
  const statuses = () =>
    Promise.all(
      ['/users.txt', '/key.txt', '/public.pem', '/api.json'].map(async (name) => (await world.get(port, name)).status),
    );
  expect(await statuses()).toEqual([200, 200, 200, 200]);
  const logins = pipeline('logins', [
    { name: 'users', kind: 'Validator', basicAuth: { userFile: 'users.txt' } },
    { name: 'api', kind: 'OpenAPIValidator', document: from('api.json') },
    { name: 'key', kind: 'Validator', jwt: { algorithm: 'HS256', secret: from('key.txt') } },
    { name: 'public', kind: 'Validator', jwt: { algorithm: 'ES256', publicKey: from('public.pem') } },
  ]);
  await world.write('site/logins.yaml', manifest(logins));
  expect(await statuses()).toEqual([403, 403, 200, 200]);
  await world.remove('site/logins.yaml');
  expect(await statuses()).toEqual([200, 200, 200, 200]);
});

it.each([
  ['objects/web.yaml', secret, true],
  ['objects/deep/web.JSON', '{"kind": "Secret", "apiVersion": "v1"}', true],
  ['objects/web.yaml~', secret, true],
  ['objects/wide.yaml', Buffer.from(secret, 'utf16le'), true],
  ['objects/broken.yaml', 'kind: HTTPServer\nname: [', true],
  ['state/acme/key.pem', 'key', true],
  ['objects/books.json', '{"items": [{"kind": "Book"}]}', false],
  ['objects/manual.html', secret, false],
  ['downloads/example.yaml', secret, false],
  ['state-of-the-art/index.html', '', false],
])('%s is a file of the gateway (%#)', async (name, content, expected) => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-own-'));
  const at = (place: string) => path.join(folder.path, place);
  mkdirSync(path.dirname(at(name)), { recursive: true });
  writeFileSync(at(name), content);
  symlinkSync('objects', at('current'));
  const files = new GatewayFiles({ manifests: at('current'), state: [at('state')] });
  expect(await includes(files, folder.path, name)).toBe(expected);
});

it('hides a single manifest of any name, and serves a site within the state folder', async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-own-'));
  const root = path.join(folder.path, 'public');
  mkdirSync(root);
  for (const name of ['gateway.conf', 'other.yaml']) writeFileSync(path.join(root, name), secret);
  const files = new GatewayFiles({ manifests: path.join(root, 'gateway.conf'), state: [folder.path] });
  expect([await includes(files, root, 'gateway.conf'), await includes(files, root, 'other.yaml')]).toEqual([
    true,
    false,
  ]);
});

async function includes(files: GatewayFiles, folder: string, name: string): Promise<boolean> {
  const root = await new RootFolder(folder, null).locate();
  const file = await openFile(root, `/${name}`);
  if (typeof file === 'string') throw new Error(`${name} is ${file}`);
  await using _closing = file.handle;
  return await files.include(file, root);
}
