// The emulated registries. They share one port, because their paths differ. ./ports.ts loads this file on first use.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { readRequest } from '#proxy/common/process/http-server.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { text } from './answer.ts';
import { registryBounds } from './bounds.ts';
import { Catalog, type CatalogDeps } from './catalog.ts';
import { answerConsul } from './consul.ts';
import { answerEureka } from './eureka.ts';
import { serveNacosGrpc } from './nacos-grpc.ts';
import { answerNacos } from './nacos.ts';

const emulations = { eureka: answerEureka, consul: answerConsul, nacos: answerNacos } as const;
const requestsMetric = {
  name: 'easegress_mesh_registry_requests_total',
  help: 'Requests of the application to the registry that its sidecar emulates.',
};
const servicesMetric = { name: 'easegress_mesh_registry_services', help: 'Services that the emulated registry lists.' };

export class Emulation {
  readonly catalog: Catalog;
  private readonly requests = { eureka: 0, consul: 0, nacos: 0 };

  constructor(deps: CatalogDeps, metrics: Metrics) {
    this.catalog = new Catalog(deps);
    void this.catalog.refresh();
    metrics.counter(requestsMetric, () =>
      Object.entries(this.requests).map(([api, count]) => [{ api }, count] as const),
    );
    metrics.gauge(servicesMetric, () => this.catalog.all().length);
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const [target = '', ...query] = (request.url ?? '').split('?');
    const path = target.replaceAll(/\/+/g, '/').replace(/(?<=.)\/$/, '');
    const api = path.startsWith('/v1/') ? 'consul' : path.startsWith('/nacos/') ? 'nacos' : 'eureka';
    this.requests[api]++;
    await this.catalog.settled();
    const {
      method = '',
      headers: { accept = '' },
    } = request;
    const sent = await readRequest(request, registryBounds.bodyBytes).catch(() => null);
    // The client has disconnected.
    if (sent === null) return;
    const parameters = new URLSearchParams(query.join('?'));
    const question = { method, path, query: parameters, accept, body: sent.text, signal: gone.signal };
    // A page in a browser on this machine must not take the application out of service.
    const isOfPage = method !== 'GET' && request.headers.origin !== undefined;
    const { status, headers, body } = isOfPage
      ? text(403, 'The registry accepts no changes from web pages; send the request without Origin.')
      : await emulations[api](question, this.catalog);
    response.statusCode = status;
    response.setHeaders(new Map(Object.entries(headers))).end(body);
  }

  async serveGrpc(socket: Socket): Promise<void> {
    await this.catalog.settled();
    if (!socket.destroyed)
      serveNacosGrpc(socket, this.catalog, () => {
        this.requests.nacos++;
      });
  }
}
