// Tests values that filters load from other sources, from a folder of manifests to the response. The pipeline returns
// 503 until the value exists, and picks it up automatically when it appears or changes.

import type { TLSSocket } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { manifest, mock, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { validFor, issueClient } from '#test/support/fixtures/tls.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const authority = createAuthority('origins', validFor(365));
const own = issueServer(authority, 'origins', ['127.0.0.1'], validFor(90));

function secret(name: string, stringData: Readonly<Record<string, string>>): Readonly<Record<string, unknown>> {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
}

function key(name: string): Readonly<Record<string, unknown>> {
  return { valueFrom: { secretKeyRef: { name: 'client', key: name } } };
}

describe('a value from a Secret', () => {
  it('is awaited, used, and reloaded when it changes', async () => {
    await using origin = await startRawOrigin(
      (connection) => connection.onRequest(() => connection.send(answer('in'))),
      {
        tls: { cert: own.certificate, key: own.key, requestCert: true, ca: authority.certificate },
      },
    );
    const port = await reservePort();
    const mtls = { certBase64: key('tls.crt'), keyBase64: key('tls.key'), rootCertBase64: key('ca.crt') };
    const web = manifest(
      server('web', port, [route('/in', 'in'), route('/other', 'other')]),
      proxying('in', 0, { servers: [{ url: `https://127.0.0.1:${origin.port}` }] }, { mtls }),
      mock('other', 'other'),
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web } });
    expect((await world.get(port, '/in')).status).toBe(503);
    expect(world.condition('Pipeline in', 'ResolvedRefs')).toMatchObject({ status: 'False', reason: 'ValueNotFound' });
    expect((await world.get(port, '/other')).body).toBe('other');
    const seen: unknown[] = [];
    for (const name of ['first', 'second']) {
      const client = issueClient(authority, 'origins', name, validFor(90));
      const stringData = { 'tls.crt': client.certificate, 'tls.key': client.key, 'ca.crt': authority.certificate };
      await world.write('client.yaml', manifest(secret('client', stringData)));
      expect((await world.get(port, '/in')).body).toBe('in');
      const socket = origin.connections.at(-1)?.socket as TLSSocket | undefined;
      seen.push(socket?.getPeerCertificate().subject.CN);
    }
    expect(seen).toEqual(['first', 'second']);
    await world.remove('client.yaml');
    expect((await world.get(port, '/in')).status).toBe(503);
  });
});

describe('a file beside the manifest', () => {
  it('is awaited, used, and reloaded when it changes', async () => {
    const port = await reservePort();
    const rules = [{ match: {}, code: 200, body: { valueFrom: { file: 'hello.txt' } } }];
    const web = manifest(
      server('web', port, [route('/', 'hello')]),
      pipeline('hello', [{ name: 'mock', kind: 'Mock', rules }]),
    );
    await using world = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process' });
    expect((await world.get(port, '/')).status).toBe(503);
    expect(world.status('Pipeline hello').diagnostics.map(({ message }) => message)).toEqual([
      '"hello.txt" does not exist, so the pipeline answers 503; create it or correct the path',
    ]);
    for (const text of ['Hello', 'Good evening']) {
      await world.write('hello.txt', text);
      expect((await world.get(port, '/')).body).toBe(text);
    }
  });
});

describe('a value over 64 KiB', () => {
  it('reaches proxies in a unit of its own, and again after a restart', async () => {
    const port = await reservePort();
    const rules = [{ match: {}, code: 200, body: { valueFrom: { file: 'long.txt' } } }];
    const filters = [{ name: 'mock', kind: 'Mock', rules }];
    const paths = [route('/a', 'a'), route('/b', 'b')];
    const web = manifest(server('web', port, paths), pipeline('a', filters), pipeline('b', filters));
    const long = 'a'.repeat(3 * 1024 * 1024);
    const manifests = { 'web.yaml': web, 'long.txt': long };
    await using world = await startWorld({ manifests, stateful: true, threads: 1 });
    const same = async (path: string, text: string) => (await world.get(port, path)).body === text;
    expect([await same('/a', long), await same('/b', long)]).toEqual([true, true]);
    await world.write('long.txt', `${long}b`);
    expect(await same('/a', `${long}b`)).toBe(true);
    await world.stopOperator();
    await world.stopProxy(0);
    await world.startProxy(0);
    await world.untilAnswer(
      'it serves from disk',
      () => world.get(port, '/b'),
      ({ status }) => status === 200,
    );
    expect(await same('/b', `${long}b`)).toBe(true);
  });
});
