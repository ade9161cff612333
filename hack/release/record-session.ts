// `node hack/release/record-session.ts [COMMAND]` records a session of the push protocol between a real operator and a
// real proxy, which the tests of all later versions replay. COMMAND is the `easegress.js` of a bundle; the default is
// this tree. The proxy opens the ports 8080, 18471 and 18472.
//
//   proxy ── TLS ──▶ relay, which writes down the messages ── TLS ──▶ operator

import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { connect, createSecureServer, type ServerHttp2Stream } from 'node:http2';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { openAuthority } from '#operator/fleet/identity/authority.ts';
import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { cli } from '#test/support/command.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';

/** Keeps all fields as they were sent, which the schemas of the protocol would not. */
const anyMessage = z.record(z.string(), z.unknown());
const lines: { from: string; message: z.infer<typeof anyMessage> }[] = [];
const recorded = (type: string) => lines.find(({ message }) => message['type'] === type)?.message;

using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-session-'));
await using fleet = new Fleet({ dir: scratch.path, threads: 0, core: null, command: process.argv[2] ?? cli });
copyFileSync(path.join(import.meta.dirname, 'session-objects.yaml'), path.join(fleet.manifests, 'objects.yaml'));
const operator = await fleet.startOperator();
await fleet.launchProxy(1, await startRelay());
await until('the proxy acknowledges its units', () => recorded('ack') !== undefined);
operator.child.kill();
await until('the operator ends the session', () => recorded('goodbye') !== undefined);

const { major, minor } = z.object({ major: z.int(), minor: z.int() }).parse(recorded('hello')?.['protocol']);
const file = path.join(import.meta.dirname, `../../proxy/common/contract/recorded/${major}.${minor}.jsonl`);
if (existsSync(file)) console.log(`${file} exists, and stays as it is`);
else writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));

/** Relays the first stream of the proxy. Returns the relay's port. */
async function startRelay(): Promise<number> {
  const authority = await openAuthority(path.join(scratch.path, 'operator'));
  const { certificate: cert, key } = authority.issue([]);
  const relay = createSecureServer({ cert, key }).once('stream', (proxyStream: ServerHttp2Stream, headers) => {
    const session = connect(`https://127.0.0.1:${fleet.operatorPort}`, { ca: authority.certificate });
    const operatorStream = session.on('error', reportUnlessEnded).request(headers);
    record('proxy', proxyStream).pipe(operatorStream);
    operatorStream.once('response', (response) => {
      proxyStream.respond(response);
      record('operator', operatorStream).pipe(proxyStream);
    });
  });
  const port = await reservePort();
  await once(relay.listen(port, '127.0.0.1').unref(), 'listening');
  return port;
}

function record(from: 'proxy' | 'operator', stream: Duplex): Duplex {
  const decoder = new MessageDecoder(anyMessage);
  return stream.on('error', reportUnlessEnded).on('data', (chunk: Buffer) => {
    // The operator sends `fleet` by a timer, so a replay could not reproduce that message.
    const messages = decoder.push(chunk).filter((message) => message['type'] !== 'fleet');
    if (recorded('goodbye') === undefined) lines.push(...messages.map((message) => ({ from, message })));
  });
}

function reportUnlessEnded(error: Error): void {
  if (recorded('goodbye') === undefined) console.error(error);
}
