// An application that finds a service in the registry, or names it in a header, addresses a port of its sidecar. The
// service sees its own name as the host and builds URLs from it. The caller cannot follow those URLs, so they are
// rewritten to the address that it used.

import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';

const urlFields = ['location', 'content-location'];
const httpOrigin = /^(?:http:)?\/\/([\w.-]+)(?::\d*)?(?=[/?#]|$)/i;

/** Sends the request to `service`, whatever host it names. */
export function readdress(exchange: Exchange, service: string): void {
  const { authority } = exchange.head;
  exchange.head.authority = service;
  if (authority === '' || authority === service) return;
  const restored = (url: string): string =>
    url.replace(httpOrigin, (origin, host: string) =>
      host.toLowerCase() === service ? `http://${authority}` : origin,
    );
  // V8 would allocate an assigned arrow function in the old generation, where it keeps the request alive.
  exchange.respond = withRestoredUrls(exchange.respond.bind(exchange), restored);
}

function withRestoredUrls(respond: Exchange['respond'], restored: (url: string) => string): Exchange['respond'] {
  return (head, body) => {
    for (const field of urlFields) {
      const url = head.headers.get(field);
      if (url !== undefined) head.headers.set(field, restored(url));
    }
    respond(head, body);
  };
}
