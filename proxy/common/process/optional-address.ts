// A flag that opens a port. It takes an address, a port on loopback, or no value.

import { z } from 'zod';
import { type Address, splitHostPort } from '#proxy/common/primitives/net/address.ts';
import { optionalValue } from './flags.ts';

/** The schema of such a flag. It yields null if the port is disabled, and `usualPort` if the flag has no value. */
export function optionalAddress(usualPort: number, example: string) {
  const form = /^(?:true|false|(?:.*:)?\d{1,5})$/;
  return optionalValue(form, z.string().regex(form, `a port, or an address such as ${example}`))
    .transform((text) => addressOf(text === 'true' ? String(usualPort) : text))
    .refine((address) => address === null || address.port <= 65535, 'a port up to 65535')
    .nullable()
    .default(null);
}

function addressOf(text: string): Address | null {
  if (text === 'false') return null;
  return splitHostPort(text.includes(':') ? text : `127.0.0.1:${text}`);
}
