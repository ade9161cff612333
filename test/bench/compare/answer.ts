// Sends one request of a row with Node's own clients and returns the whole response, which the load generators do not
// show.

import { request as httpRequest, type RequestOptions } from 'node:http';
import { connect } from 'node:http2';
import { request as httpsRequest } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { grpcMessage } from './load.ts';
import type { Row } from './rows.ts';

export interface Answer {
  readonly body: Buffer;
  readonly trailers: Readonly<Record<string, unknown>>;
}

export function answerOf(row: Row, port: number, cookie?: string): Promise<Answer> {
  return row.traffic === 'streams' || row.traffic === 'calls' ? overHttp2(row, port) : overHttp1(row, port, cookie);
}

async function overHttp1(row: Row, port: number, cookie?: string): Promise<Answer> {
  const headers = { ...(row.gzip !== undefined && { 'accept-encoding': 'gzip' }), ...(cookie && { cookie }) };
  const options: RequestOptions = { port, host: '127.0.0.1', path: row.path, headers, agent: false, timeout: 10_000 };
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const request = row.tls === 'none' ? httpRequest(options) : httpsRequest({ ...options, rejectUnauthorized: false });
  request.on('error', reject);
  request.on('timeout', () => request.destroy(new Error('no answer within 10 s')));
  request.on('response', (response) => {
    buffer(row.gzip === undefined ? response : response.pipe(createGunzip())).then(
      (body) => resolve({ body, trailers: response.trailers }),
      reject,
    );
  });
  request.end();
  return promise;
}

async function overHttp2(row: Row, port: number): Promise<Answer> {
  const scheme = row.tls === 'none' ? 'http' : 'https';
  const session = connect(`${scheme}://127.0.0.1:${port}`, { rejectUnauthorized: false });
  // The stream gets the error too.
  session.on('error', () => {});
  const call = row.traffic === 'calls';
  const more = call ? { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' } : {};
  const stream = session.request({ ':path': row.path, ...more });
  try {
    let trailers = {};
    stream.on('trailers', (fields) => (trailers = fields));
    stream.setTimeout(10_000, () => stream.destroy(new Error('no answer within 10 s')));
    stream.end(call ? grpcMessage('ask') : undefined);
    return { body: await buffer(stream), trailers };
  } finally {
    session.destroy();
  }
}
