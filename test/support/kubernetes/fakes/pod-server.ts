// A server at a Pod-like address, which an EndpointSlice may name. Such addresses are only local in the network
// namespace that `npm run test:apiserver` creates.

import { once } from 'node:events';
import { createServer, type Server } from 'node:http';

let next = 1;

export class PodServer implements AsyncDisposable {
  readonly address: string;
  readonly port = 8080;
  private readonly server: Server;

  private constructor(address: string, name: string) {
    this.address = address;
    this.server = createServer((_request, response) => void response.end(name));
  }

  /** Responds to every request with `name`. */
  static async start(name: string): Promise<PodServer> {
    if ((process.env['EASEGRESS_POD_ADDRESSES'] ?? '') === '') {
      throw new Error('Pods have no addresses here; run the test by `npm run test:apiserver -- PATH`');
    }
    // Tests that run concurrently have different pool IDs.
    const pod = new PodServer(`10.77.${process.env['VITEST_POOL_ID'] ?? '0'}.${next++}`, name);
    pod.server.listen(pod.port, pod.address);
    await once(pod.server, 'listening');
    return pod;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }
}
