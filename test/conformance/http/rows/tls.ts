// Where TLS affects HTTP: rows 144 and 145.

import { all, answered, originField, originGot, untouched } from '../expectations.ts';
import { head, headers, http2Client, readFrames } from '../http2-client.ts';
import type { ClientSide } from '../play.ts';
import type { Case, Expectation, Row } from '../row.ts';
import { message } from './requests.ts';

function http1(servername: string, host: string, ...expect: readonly Expectation[]): Case {
  return {
    name: `HTTP/1.1, ${servername} asked for ${host}`,
    tls: { servername, protocol: 'http/1.1' },
    client: message('GET / HTTP/1.1', [`Host: ${host}`]),
    expect,
  };
}

function http2(servername: string, host: string, ...expect: readonly Expectation[]): Case {
  return {
    name: `HTTP/2, ${servername} asked for ${host}`,
    tls: { servername, protocol: 'h2' },
    client: http2Client(headers(1, head({ ':scheme': 'https', ':authority': host }))),
    answers: 0,
    expect,
  };
}

function status(wanted: number): Expectation {
  return ({ client }) => {
    const got = readFrames(client.text).statuses.get(1)?.at(-1) ?? 0;
    return got === wanted ? '' : `the stream got ${got}, not ${wanted}`;
  };
}

/** RFC 8446 4.2.10: a client may only send early data if the ticket states a maximum size for it. */
async function withoutEarlyData(client: ClientSide): Promise<void> {
  await client.until(() => client.session !== null);
  if (client.session === null) throw new Error('the gateway gave no session');
  if (early(client.session)) throw new Error('the session allows early data');
  await client.send(message('POST / HTTP/1.1', ['Host: a.test', 'Content-Length: 2'], 'ok'));
}

/** `max_early_data`, field 15 of OpenSSL's session encoding, is only present if it is not 0. */
function early(noted: Buffer): boolean {
  // Node prefixes the session with the host. The session is a sequence: a tag and a length, followed by the fields.
  const session = noted.subarray(noted.indexOf(Buffer.from([0x30, 0x82])));
  for (let at = contentAt(session, 0); at < session.length;) {
    if (session[at] === 0xaf) return true;
    const from = contentAt(session, at);
    at = from + lengthAt(session, at);
  }
  return false;
}

function contentAt(bytes: Buffer, at: number): number {
  const first = bytes[at + 1] ?? 0;
  return at + 2 + (first < 0x80 ? 0 : first & 0x7f);
}

function lengthAt(bytes: Buffer, at: number): number {
  const first = bytes[at + 1] ?? 0;
  return first < 0x80 ? first : bytes.readUIntBE(at + 2, first & 0x7f);
}

export const tls: readonly Row[] = [
  {
    row: 144,
    id: 'misdirected',
    source: '9110 15.5.20',
    cases: () => [
      http1('a.test', 'b.test', answered(421), untouched),
      http2('a.test', 'b.test', status(421), untouched),
      http1('b.test', 'a.test', answered(421), untouched),
      http2('b.test', 'a.test', status(421), untouched),
      http1('b.test', 'B.test', answered(200), originGot(1)),
      http2('b.test', 'b.test', status(200), originGot(1)),
    ],
  },
  {
    row: 145,
    id: 'early-data',
    source: '8470',
    note: 'tickets allow no early data, so every request waits for the handshake',
    cases: () => [
      {
        name: 'a session allows none',
        tls: { servername: 'a.test', protocol: 'http/1.1' },
        client: withoutEarlyData,
        expect: [answered(200), originGot(1), originField('early-data', [])],
      },
      {
        name: 'what a gateway before this one has said',
        client: message('GET / HTTP/1.1', ['Host: a.test', 'Early-Data: 1']),
        expect: [all(answered(200), originGot(1), originField('early-data', ['1']))],
      },
      {
        // Retrying early data after the handshake is up to the client, not the gateway (RFC 8470 5.2).
        name: 'an origin that takes none of it',
        client: message('GET / HTTP/1.1', ['Host: a.test', 'Early-Data: 1']),
        origin: (origin) => void origin.send(message('HTTP/1.1 425 Too Early', ['Content-Length: 0'])),
        expect: [answered(425), originGot(1)],
      },
    ],
  },
];
