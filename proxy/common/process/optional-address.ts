// A flag that opens a port. It takes an address, a port on loopback, or no value.

import { z } from 'zod';

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Null turns it off. `usualPort` applies if the flag has no value. */
export function optionalAddress(usualPort: number, example: string) {
  return z
    .string()
    .regex(/^(?:true|false|(?:.*:)?\d{1,5})$/, `a port, or an address such as ${example}`)
    .transform((text) => addressOf(text === 'true' ? String(usualPort) : text))
    .refine((address) => address === null || address.port <= 65535, 'a port up to 65535')
    .nullable()
    .default(null);
}

function addressOf(text: string): Address | null {
  if (text === 'false') return null;
  const colon = text.lastIndexOf(':');
  const host = colon === -1 ? '127.0.0.1' : text.slice(0, colon).replace(/^\[|\]$/g, '');
  return { host, port: Number(text.slice(colon + 1)) };
}
