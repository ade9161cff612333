// Allowed upgrades. Requests for any other upgrade are served as normal requests (RFC 9110 7.8).

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { MessageParser } from './parser.ts';

/**
 * Value of Upgrade if the request may become a tunnel, else ``. All methods are allowed, because `docker exec` and `kubectl
 * exec` use POST. h2c is never allowed, because its requests would bypass all rules of the gateway.
 */
export function acceptableUpgrade(parser: MessageParser): string {
  const { upgrade } = parser;
  if (upgrade === '' || parser.minor === 0) return '';
  for (const protocol of upgrade.split(',')) {
    if (protocol.trim().toLowerCase().startsWith('h2')) return '';
  }
  return upgrade;
}

/** Whether a 101 has a protocol that the request has offered, or none (RFC 9110 7.8). Versions may differ. */
export function wasOffered(request: HeaderList, answer: HeaderList): boolean {
  const chosen = answer.get('upgrade');
  if (chosen === undefined) return true;
  const offered = request.getAll('upgrade').join(',').split(',').map(protocolName);
  return chosen.split(',').every((protocol) => offered.includes(protocolName(protocol)));
}

function protocolName(protocol: string): string {
  return (protocol.split('/', 1)[0] as string).trim().toLowerCase();
}
