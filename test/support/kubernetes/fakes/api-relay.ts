// A relay between a client and the real API server. It disturbs watches as networks, load balancers and lagging API
// servers do. All data comes from the real server.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createApiClient, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import type { Cluster } from '#operator/kubernetes/client/cluster.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { listen } from '#test/support/ports.ts';
import { plainCluster } from './plain-cluster.ts';

export class ApiRelay implements AsyncDisposable {
  /** Refuses requests by closing the connection. */
  down = false;
  /** Sends each event twice. */
  repeat = false;
  /** Overrides the resourceVersion that watches start from. */
  from: string | null = null;
  /** Requests for one object wait for this. */
  gate: Promise<void> = Promise.resolve();
  /** Path and query of each request. */
  readonly asked: string[] = [];
  private readonly client: ApiClient;
  private readonly server: Server;
  private readonly watches = new Set<ServerResponse>();

  private constructor(client: ApiClient) {
    this.client = client;
    this.server = createServer((request, response) => {
      if (this.down) return void request.socket.destroy();
      this.asked.push(request.url ?? '');
      void this.pass(request, response);
    });
  }

  static async start(kubeconfig: string): Promise<ApiRelay> {
    const relay = new ApiRelay(createApiClient(await clusterFromKubeconfig(kubeconfig, Date.now)));
    await listen(relay.server);
    return relay;
  }

  get cluster(): Cluster {
    return plainCluster(this.server);
  }

  /** Aborts all watches, as a network failure would. */
  cut(): void {
    for (const response of this.watches) response.destroy();
  }

  /** Sends an invalid line to all watches. */
  spoil(): void {
    for (const response of this.watches) response.write('{"type":"MODIFIED","object":{"me\n');
  }

  lists(plural: string): number {
    return this.asked.filter((url) => url.includes(`/${plural}?`) && !url.includes('watch=1')).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
    this.client[Symbol.dispose]();
  }

  private async pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', 'http://relay.test');
    const watching = url.searchParams.has('watch');
    if (watching && this.from !== null) url.searchParams.set('resourceVersion', this.from);
    if (watching) this.watches.add(response);
    if (!watching && !url.searchParams.has('limit')) await this.gate;
    const gone = new AbortController();
    response.once('close', () => {
      this.watches.delete(response);
      gone.abort();
    });
    const options = {
      path: url.pathname,
      query: Object.fromEntries(url.searchParams),
      accept: request.headers.accept ?? 'application/json',
      signal: gone.signal,
      silenceMs: 0,
    };
    try {
      await this.client.stream(
        options,
        (chunk) => this.forward(response, chunk, watching),
        () => response.flushHeaders(),
      );
      response.end();
    } catch (error) {
      if (gone.signal.aborted) return;
      if (!(error instanceof ApiError) || response.headersSent) return void response.destroy();
      response.writeHead(error.status).end(JSON.stringify({ reason: error.reason, message: error.message }));
    }
  }

  private forward(response: ServerResponse, chunk: Buffer, watching: boolean): void {
    // The real server's events arrive as whole lines here. A line that is split in two is forwarded unchanged.
    const whole = chunk.at(-1) === 10;
    if (!watching || !this.repeat || !whole) return void response.write(chunk);
    for (const line of chunk.toString('utf8').split('\n').slice(0, -1)) response.write(`${line}\n${line}\n`);
  }
}
