// A node:http2 client that sends many requests to the gateway over one connection.

import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';

export interface Asked {
  readonly path: string;
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string;
  readonly trailers?: OutgoingHttpHeaders;
}

export interface Received {
  readonly status: number;
  readonly interim: readonly number[];
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly trailers: IncomingHttpHeaders;
  /** The reset's error code, or 0 if there is none. */
  readonly reset: number;
}

const timeoutMs = 20_000;

export class Asker implements AsyncDisposable {
  private readonly session: ClientHttp2Session;

  constructor(port: number) {
    this.session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 1 << 20 } });
    this.session.on('error', () => {});
  }

  ask({ path, method = 'GET', headers = {}, body, trailers }: Asked): Promise<Received> {
    const fields = { ':path': path, ':method': method, ...headers };
    const stream = this.session.request(fields, {
      endStream: body === undefined && trailers === undefined,
      waitForTrailers: trailers !== undefined,
    });
    stream.setEncoding('latin1');
    stream.setTimeout(timeoutMs, () => stream.close(8));
    const seen = { status: 0, interim: [] as number[], headers: {}, text: '', trailers: {}, reset: 0 };
    stream.on('wantTrailers', () => stream.sendTrailers(trailers ?? {}));
    stream.on('headers', (interim) => seen.interim.push(Number(interim[':status'])));
    stream.on('response', (response) => {
      seen.headers = response;
      seen.status = Number(response[':status']);
    });
    stream.on('trailers', (fieldsOfEnd) => (seen.trailers = fieldsOfEnd));
    stream.on('data', (text: string) => (seen.text += text));
    stream.on('error', () => {});
    if (body !== undefined || trailers !== undefined) stream.end(body ?? '', 'latin1');
    return new Promise((resolve) => stream.on('close', () => resolve({ ...seen, reset: stream.rstCode })));
  }

  /** Cancels the request once the response has begun. */
  async cancel(path: string): Promise<void> {
    const stream = this.session.request({ ':path': path });
    stream.on('error', () => {});
    await once(stream, 'response');
    stream.close(8);
    await once(stream, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.session.closed) return;
    const closed = once(this.session, 'close');
    this.session.destroy();
    await closed;
  }
}
