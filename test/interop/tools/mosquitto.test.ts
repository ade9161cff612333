// Gives the same password file and seeded random ACL files to the gateway and to a real mosquitto, and compares what their clients
// may do.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { Draw } from '#test/conformance/http/draw.ts';
import { connackCode, connectClient, tryPublish } from '#test/support/clients/mqtt-access.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';

const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/mosquitto.sh');
const programs = execFileSync(script, { encoding: 'utf8' }).trim();

/** No name has a slash. Patterns grant nothing to such names here and in mosquitto 2.1, but the test may run mosquitto 2.0. */
const clients = [
  { clientId: 'a', username: 'ada', password: 'pw-ada' },
  { clientId: 'b+', username: 'bob', password: 'pw-bob' },
  { clientId: 'c', username: 'cy', password: 'pw-cy' },
  { clientId: 'ada' },
];
const topics = ['a', 'a/b', 'a/b/c', 'ada', 'ada/a', 'b/ada', 'b/bob', 'c/', '/a', '$x/a', '$SYS/a', 'a b'];

function passwordFile(folder: string): string {
  const file = path.join(folder, 'passwd');
  writeFileSync(file, '');
  for (const [index, { username, password }] of clients.entries()) {
    const kind = index === 0 ? 'sha512' : 'sha512-pbkdf2';
    if (username !== undefined)
      execFileSync(path.join(programs, 'mosquitto_passwd'), ['-H', kind, '-b', file, username, password]);
  }
  return `${readFileSync(file, 'utf8')}clear:text\n`;
}

function randomAcl(draw: Draw): string {
  const rule = (keyword: string, more: readonly string[] = []): string => {
    const levels = Array.from({ length: draw.below(3) }, () =>
      draw.pick(['a', 'b', '+', '+', 'ada', '$x', '', ...more]),
    );
    const filter = [...levels, draw.pick(['#', '#', '+', 'a', 'a b', ...more])].join('/');
    return `${keyword} ${draw.pick(['read', 'write', 'readwrite', 'readwrite', 'deny'])} ${filter}`;
  };
  const some = (make: () => string): string[] => Array.from({ length: draw.below(5) }, make);
  const ofUsers = ['ada', 'bob', 'cy'].flatMap((name) => [`user ${name}`, ...some(() => rule('topic'))]);
  return [...some(() => rule('topic')), ...ofUsers, ...some(() => rule('pattern', ['%u', '%u', '%c', '%c']))].join(
    '\n',
  );
}

/** Each client publishes to each topic, retained. The result has what was accepted, delivered, and replayed to a new subscription. */
async function observe(port: number) {
  await using open = new AsyncDisposableStack();
  const all = await Promise.all(clients.map(async (login) => open.use(await connectClient(port, login))));
  const subscribe = (filters: string[]) => Promise.all(all.map(({ client }) => client.subscribeAsync(filters)));
  const take = () => Promise.all(all.map(async (each) => (await each.take()).toSorted()));
  await subscribe(['#', '$x/#']);
  const accepted = [];
  for (const [index, publisher] of all.entries())
    accepted.push(await Promise.all(topics.map((topic) => tryPublish(publisher, topic, `from ${index}`, true))));
  const live = await take();
  await subscribe(['#', '$x/#']);
  return { accepted, live, retained: await take() };
}

it('admits the same clients, and accepts and delivers the same messages', { timeout: 300_000 }, async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'mosquitto-'));
  const passwords = passwordFile(folder.path);
  await using world = await startWorld({ manifests: { passwd: passwords } });
  const draw = new Draw(20261230);
  let delivered = 0;
  for (let round = 0; round < 40; round++) {
    const aclFile = randomAcl(draw);
    const port = await reservePort();
    const spec = {
      address: '127.0.0.1',
      port,
      brokerMode: true,
      anonymous: true,
      passwordFile: { valueFrom: { file: 'passwd' } },
      aclFile,
    };
    await world.write('mqtt.yaml', manifest(object('MQTTProxy', `round-${round}`, spec)));
    await using mosquitto = await startMosquitto(programs, folder.path, undefined, { acl: aclFile, passwords });
    const expected = await observe(mosquitto.port);
    expect(await observe(port), aclFile).toEqual(expected);
    delivered += expected.live.flat().length;
    if (round > 0) continue;
    const logins = [
      {},
      { username: 'ada' },
      { username: 'ada', password: 'x' },
      { username: 'eve', password: 'pw-ada' },
      { username: 'clear', password: 'text' },
    ];
    for (const protocolVersion of [4, 5] as const) {
      const codesAt = (at: number) =>
        Promise.all(logins.map((login) => connackCode(at, { ...login, protocolVersion })));
      expect(await codesAt(port)).toEqual(await codesAt(mosquitto.port));
    }
  }
  expect(delivered).toBeGreaterThan(500);
});
