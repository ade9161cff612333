// An application may name the called service in a header instead of the host, as it does with EaseMesh.

import type { ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { readdress } from './redirects.ts';

const serviceHeader = 'x-mesh-rpc-service';
const hostName = /^[\w.-]{1,253}$/;

/** The header is removed: an application that passes on all headers would otherwise send its own calls to the wrong service. */
export function byServiceHeader(next: ExchangeHandler): ExchangeHandler {
  return (exchange) => {
    const { head } = exchange;
    const named = head.headers.get(serviceHeader);
    if (named !== undefined) {
      head.headers.delete(serviceHeader);
      if (named !== '') readdress(exchange, hostName.test(named) ? named.toLowerCase() : 'invalid.invalid');
    }
    next(exchange);
  };
}

/** For incoming calls. If an application passes on all headers, a client of the gateway could otherwise redirect its calls. */
export function withoutServiceHeader(next: ExchangeHandler): ExchangeHandler {
  return (exchange) => {
    exchange.head.headers.delete(serviceHeader);
    next(exchange);
  };
}
