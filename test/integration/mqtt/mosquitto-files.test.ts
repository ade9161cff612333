// The password file and the ACL file of mosquitto, through the whole gateway. interop/tools/mosquitto.test.ts compares the same
// with a real mosquitto.

import { argon2Sync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { connackCode, connectClient, tryPublish } from '#test/support/clients/mqtt-access.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

/** Written by `mosquitto_passwd` 2.0.11. */
const lines = {
  ada: 'ada:$7$101$fjJ42/9tvTX9Fpqd$m5tRrXdas6KU6Nfw2qJvQZK3daidODgprUFTZDPN2tEz2ek0IXObfePJ5JgL25ISNsZeD45j00InUQqNddsp5g==',
  old: 'old:$6$E1aWw5UB6QOVD9C3$kajw6IAUGzfo6BuzlNmCZzrB6wzHHm6TceD19Jmmz9h+4jM391byFsnLOEQ9Jy5lFuL9q3fqdiqTOlmqh4M63g==',
  zoe: 'zoë a:$7$1000$/cXYFP5zbaCVsyKj$fc6sSfDHcNxi7HPNtBPDAbgwwOXVhkf0qH8hkaRcVDciFqdmK2T0DpdIUW6mFDPceUxsh7XyFPT5KfAMpaxRuA==',
  bob: 'bob:$7$101$NCj2CxE7la4yENWB$KUnKZocFDltCgeJhyCh3QE1l8+75B2UmHTaESCoCBsCDWibzRPWe1mv3j5kSMwekAghDibVXmypggTN+mLbTnQ==',
};
const passwd = Object.values(lines).join('\n');
const ada = { username: 'ada', password: 'lovelace' };
const bob = { username: 'bob', password: 'builder' };
const notAuthorized = 0x87;

const guide = readFileSync(new URL('../../../docs/guides/mqtt.md', import.meta.url), 'utf8');
const acl = (/^## Move from mosquitto$[^]*?```text\n([^]*?)```/m.exec(guide)?.[1] ?? '').replace(
  'homeassistant',
  'ada',
);

async function serve(files: Record<string, string | Buffer>, spec: object = {}) {
  const port = await reservePort();
  const own = { passwordFile: { valueFrom: { file: 'passwd' } }, aclFile: { valueFrom: { file: 'acl' } } };
  const broker = object('MQTTProxy', 'home', { address: '127.0.0.1', port, brokerMode: true, ...own, ...spec });
  const world = await startWorld({ manifests: { passwd, acl, ...files, 'mqtt.yaml': manifest(broker) } });
  const logLines = (text: string) => world.logs.filter(({ message }) => message.includes(text));
  const output = () => world.printed.join('\n');
  return Object.assign(world, { port, logLines, output });
}

describe('a password file', () => {
  it('admits its users by each kind of hash, also in UTF-16, and names the lines that it skips', async () => {
    const nonce = Buffer.from('sixteen byte salt');
    const hash = argon2Sync('argon2id', {
      message: 'new',
      nonce,
      tagLength: 32,
      memory: 64,
      passes: 1,
      parallelism: 1,
    });
    const argon = `new:$argon2id$v=19$m=64,t=1,p=1$${nonce.toString('base64')}$${hash.toString('base64')}`.replaceAll(
      /=+(\$|$)/g,
      '$1',
    );
    const text = `\ufeff# users\r\nclear:hunter2\r\n${passwd.replaceAll('\n', '\r\n')}\r\n${argon}\r\n`;
    await using world = await serve({ passwd: Buffer.from(text, 'utf16le') });
    const code = (username?: string, password?: string) =>
      connackCode(world.port, { ...(username && { username }), ...(password && { password }) });
    const right = [code('ada', 'lovelace'), code('old', 'secret'), code('zoë a', 'pä:ss'), code('new', 'new')];
    expect(await Promise.all(right)).toEqual([0, 0, 0, 0]);
    const wrong = [
      code('ada', 'builder'),
      code('ada'),
      code('eve', 'lovelace'),
      code('clear', 'hunter2'),
      code('new', 'x'),
      code(),
    ];
    expect(await Promise.all(wrong)).toEqual(wrong.map(() => notAuthorized));
    expect(await connackCode(world.port, { ...ada, password: 'x', protocolVersion: 4 })).toBe(5);
    await expect.poll(world.output).toContain('line 2 has no hash');
    expect(world.output() + JSON.stringify(world.logs)).not.toMatch(/hunter2|fjJ42/);
  });

  it('loses only the user whose line is not UTF-8', async () => {
    await using world = await serve({ passwd: Buffer.from(passwd, 'latin1') });
    const zoe = { username: 'zoë a', password: 'pä:ss' };
    expect([await connackCode(world.port, ada), await connackCode(world.port, zoe)]).toEqual([0, notAuthorized]);
    await expect.poll(world.output).toContain('line 3 is not UTF-8');
  });

  it('with `anonymous` admits clients without a name, and disconnects a user who is removed', async () => {
    await using world = await serve({}, { anonymous: true });
    expect(await connackCode(world.port, { username: 'eve' })).toBe(notAuthorized);
    await using nameless = await connectClient(world.port, {});
    await using staying = await connectClient(world.port, ada);
    await using removed = await connectClient(world.port, bob);
    await world.write('passwd', lines.ada);
    await expect.poll(() => removed.client.connected).toBe(false);
    expect([await staying.take(), await nameless.take(), await connackCode(world.port, bob)]).toEqual([
      [],
      [],
      notAuthorized,
    ]);
  });

  it('comes from a Secret with 10,000 users, and nobody is admitted without that Secret', async () => {
    const many = Array.from({ length: 10_000 }, (_, index) => lines.ada.replace('ada', `device-${index}`)).join('\n');
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'users' }, data: { passwd: base64(many) } };
    const passwordFile = { valueFrom: { secretKeyRef: { name: 'users', key: 'passwd' } } };
    await using world = await serve({ 'users.yaml': manifest(secret) }, { passwordFile, anonymous: true });
    expect(await connackCode(world.port, { ...ada, username: 'device-9999' })).toBe(0);
    await world.remove('users.yaml');
    expect(await connackCode(world.port, {})).toBe(0x88);
  });
});

describe('an ACL file', () => {
  it('grants a subscription to everything, and delivers what the user may read', async () => {
    await using world = await serve({});
    await using hub = await connectClient(world.port, ada);
    await using device = await connectClient(world.port, bob);
    const topics = ['devices/bob/cmd', 'devices/eve/cmd', 'public/time'];
    for (const topic of topics) await tryPublish(hub, topic, 'kept', true);
    expect(await device.client.subscribeAsync('#', { qos: 1 })).toMatchObject([{ qos: 1 }]);
    for (const topic of topics) await tryPublish(hub, topic, 'live');
    expect(await device.take()).toEqual(['devices/bob/cmd kept', 'devices/bob/cmd live']);
    expect(world.logLines('withheld')).toMatchObject([{ fields: { topic: 'devices/eve/cmd' } }]);
    const written = [
      tryPublish(device, 'devices/bob/up', ''),
      tryPublish(device, 'devices/eve/up', ''),
      tryPublish(hub, 'secrets/a', ''),
    ];
    expect(await Promise.all(written)).toEqual([true, false, false]);
  });

  it('lets forbidden messages neither fill a queue, nor take a turn in a shared subscription, nor be a will', async () => {
    await using world = await serve({}, { sessions: { maxQueuedMessages: 2, whenQueueFull: 'refuse' } });
    const session = { ...bob, clientId: 'absent', clean: false, properties: { sessionExpiryInterval: 60 } };
    {
      await using absent = await connectClient(world.port, session);
      await absent.client.subscribeAsync('#', { qos: 1 });
    }
    await using hub = await connectClient(world.port, ada);
    await using other = await connectClient(world.port, {
      ...bob,
      will: { topic: 'jobs', payload: Buffer.from('will') },
    });
    for (const { client } of [other, hub]) await client.subscribeAsync('$share/workers/jobs');
    for (const job of ['1', '2', '3']) expect(await tryPublish(hub, 'jobs', job)).toBe(true);
    other.client.stream.destroy();
    await world.until('the will is refused', () => world.logLines('refused an MQTT message').length > 0);
    expect(await hub.take()).toEqual(['jobs 1', 'jobs 2', 'jobs 3']);
  });

  it('applies an edit to connected clients, and keeps its rules after a faulty one', async () => {
    await using world = await serve({});
    await using hub = await connectClient(world.port, ada);
    await world.write('acl', 'user ada\ntopic a');
    expect([await tryPublish(hub, 'a', ''), await tryPublish(hub, 'b', '')]).toEqual([true, false]);
    await world.write('acl', 'user ada\ntopic #\ntopic denied b');
    await expect.poll(world.output).toContain('line 3 has an unknown kind of access');
    expect([await tryPublish(hub, 'a', ''), await tryPublish(hub, 'b', '')]).toEqual([true, false]);
  });

  it('knows a client by the name in its certificate, whatever name it sends', async () => {
    const authority = testAuthority('devices');
    const { certificate: cert, key } = authority.server('localhost');
    const tls = {
      useTLS: true,
      certificate: [{ cert, key }],
      caCertBase64: base64(authority.ca),
      usernameFromCertificate: true,
    };
    await using world = await serve({}, tls);
    const own = authority.client('bob');
    const options = {
      username: 'ada',
      protocol: 'mqtts',
      rejectUnauthorized: false,
      cert: own.certificate,
      key: own.key,
    } as const;
    await using device = await connectClient(world.port, options);
    expect([await tryPublish(device, 'devices/bob/up', ''), await tryPublish(device, 'a', '')]).toEqual([true, false]);
  });

  it('is reported if nothing checks the user names that it relies on', async () => {
    await using world = await serve({}, { passwordFile: undefined, anonymous: true });
    await expect.poll(world.output).toContain('any client can claim any name');
  });
});

it('grants subscriptions to $SYS, and says once that they stay empty', async () => {
  await using world = await serve({});
  for (const login of [ada, bob]) {
    await using dashboard = await connectClient(world.port, login);
    expect(await dashboard.client.subscribeAsync('$SYS/broker/#')).toMatchObject([{ qos: 0 }]);
  }
  expect(world.logLines('publishes no such topics')).toHaveLength(1);
});
