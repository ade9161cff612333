// gRPC and WebSocket clients send CONNECT to their HTTP proxy, even for cleartext. The tunnel leads back to the
// outgoing listener, so each request in it is routed, balanced and counted like any other.

import { connect } from 'node:net';
import type { Body, Exchange, ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { TcpTunnel } from '#proxy/upstream/tcp-tunnel.ts';

/** `next` refuses a CONNECT to anything but a service. */
export function withConnect(isService: (authority: string) => boolean, next: ExchangeHandler): ExchangeHandler {
  return (exchange) => {
    const { head, tunnel } = exchange;
    if (head.method === 'CONNECT' && tunnel !== null && isService(head.authority)) loopBack(exchange, tunnel);
    else next(exchange);
  };
}

function loopBack(exchange: Exchange, client: Body): void {
  const { localAddress: host, localPort: port } = exchange.peer;
  const inner = connect({ host, port, noDelay: true, allowHalfOpen: true });
  const failed = (): void => exchange.respond({ status: 503, reason: '', headers: new HeaderList() }, null);
  exchange.onAbort = () => inner.destroy();
  inner.once('error', failed).once('connect', () => {
    inner.off('error', failed);
    // The timeouts of the inner connection apply, because the tunnel ends with it.
    new TcpTunnel(inner, client).open({
      head: (head, body) => exchange.respond({ ...head, hasIdleTimeout: true }, body),
    });
  });
}
