// An HTTP/1.1 client of one proxy. It never retries, and its errors name the request and quote the response.

import * as http from 'node:http';
import * as https from 'node:https';
import { Readable } from 'node:stream';
import type { ClusterFleet } from '#test/support/kubernetes/cluster-fleet.ts';
import { portStep } from '#test/support/ports.ts';
import { answerOf, readText } from '../chaos/http1-clients.ts';
import { patienceMs } from './activities.ts';

interface Call {
  readonly headers?: Readonly<Record<string, string>>;
  /** Makes the request a POST. */
  readonly body?: AsyncIterable<Buffer>;
  /** Any other status is an error. Default: 200. */
  readonly statuses?: readonly number[];
  readonly hasOwnConnection?: boolean;
}

export interface Reply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
}

/** Connections take turns, so that requests reach all threads. The client closes idle connections before the proxy does. */
const pooling = { keepAlive: true, scheduling: 'fifo', timeout: 4000 } as const;

export class ProxyClient {
  readonly name: string;
  readonly plain: number;
  readonly secure: number;
  readonly ca: string;
  private readonly agents = { plain: new http.Agent(pooling), secure: new https.Agent(pooling) };

  /** `n` counts from 1. */
  constructor({ port, tlsPort }: ClusterFleet, n: number, ca: string) {
    this.name = `proxy-${n}`;
    this.plain = port + (n - 1) * portStep;
    this.secure = tlsPort + (n - 1) * portStep;
    this.ca = ca;
  }

  async ask(url: string, call: Call = {}): Promise<Reply> {
    try {
      const response = await this.open(url, call);
      const [status, text] = [response.statusCode ?? 0, await readText(response)];
      if ((call.statuses ?? [200]).includes(status)) return { status, headers: response.headers, text };
      throw new Error(`status ${status} ${JSON.stringify(text.slice(0, 200))}`);
    } catch (cause) {
      throw new Error(`${this.name} ${url.slice(0, 100)}: ${String(cause)}`, { cause });
    }
  }

  /** Resolves with the head of the response, whatever its status. */
  open(url: string, { headers, body, hasOwnConnection }: Call = {}): Promise<http.IncomingMessage> {
    const { protocol, host, pathname, search } = new URL(url);
    const port = protocol === 'https:' ? 'secure' : 'plain';
    const request = (port === 'secure' ? https : http).request({
      host: '127.0.0.1',
      port: this[port],
      agent: hasOwnConnection === true ? false : this.agents[port],
      ca: this.ca,
      method: body === undefined ? 'GET' : 'POST',
      path: pathname + search,
      headers: { host, ...headers },
      timeout: patienceMs,
    });
    request.on('timeout', () => request.destroy(new Error(`no byte for ${patienceMs} ms`)));
    if (body === undefined) request.end();
    else Readable.from(body).pipe(request);
    return answerOf(request);
  }
}

export type Proxies = readonly [ProxyClient, ProxyClient];

/** Alternates between the proxies, like a load balancer. */
export function balance(proxies: Proxies, turn: number): ProxyClient {
  return proxies[turn % 2 === 0 ? 0 : 1];
}
