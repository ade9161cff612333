// A proxy in front of Pebble, the test CA. It records ACME requests, and can delay them or answer them itself.

import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { testAuthority } from '../fixtures/tls.ts';
import type { Pebble } from './pebble.ts';
import { listen } from '../ports.ts';

export interface AcmeCall {
  /** The first step of the path, such as `order-plz`, `chalZ` or `finalize-order`. */
  readonly step: string;
  readonly payload: Readonly<Record<string, unknown>>;
  /** 0 until it is answered. */
  status: number;
}

interface Reply {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: object;
}

export async function startAcmeRelay(pebble: Pebble) {
  const authority = testAuthority('relay');
  const { certificate: cert, key } = authority.server('127.0.0.1');
  const calls: AcmeCall[] = [];
  const server = createServer({ cert, key }, (incoming, response) => {
    void (async () => {
      const { url: path = '', method, headers } = incoming;
      const body = await text(incoming);
      const payload = Buffer.from(body === '' ? '' : (JSON.parse(body) as { payload: string }).payload, 'base64url');
      const call = {
        step: path.split('/')[1] ?? '',
        payload: JSON.parse(payload.toString() || '{}') as AcmeCall['payload'],
        status: 0,
      };
      calls.push(call);
      const reply = await relay.intercept(call);
      if (reply !== null)
        return void response.writeHead((call.status = reply.status), reply.headers).end(JSON.stringify(reply.body));
      request(new URL(path, pebble.directory), { method, headers, ca: pebble.ca }, (answer) => {
        answer.pipe(response.writeHead((call.status = answer.statusCode ?? 0), answer.headers));
      })
        .on('error', () => response.destroy())
        .end(body);
    })().catch(() => response.destroy());
  });
  await listen(server);
  const relay = {
    /** Fields of an AutoCertManager. */
    spec: {
      email: 'admin@example.com',
      directoryURL: `https://127.0.0.1:${(server.address() as AddressInfo).port}/dir`,
      ca: authority.ca,
    },
    calls,
    intercept: (_call: AcmeCall): Reply | null | Promise<Reply | null> => null,
    /** The orders that Pebble has accepted for a name. */
    orders: (name: string) =>
      calls.filter(
        ({ step, status, payload }) =>
          step === 'order-plz' && status === 201 && JSON.stringify(payload).includes(`"${name}"`),
      ),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
  return relay;
}
