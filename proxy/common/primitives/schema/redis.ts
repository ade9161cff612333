// The fields of `store.redis`, which the MQTT broker and the filter WaitingRoom have.

import { z } from 'zod';
import type { Address } from '../net/address.ts';
import { flag, integer, text } from './fields.ts';
import { sourced } from './sourced-text.ts';

/** Reads `host:port`, with an IPv6 address in brackets. */
export function storeAddress(written: string): Address | null {
  const [, bracketed, name, digits] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(written) ?? [];
  const host = bracketed ?? name;
  const port = Number(digits);
  return host === undefined || port < 1 || port > 65_535 ? null : { host, port };
}

export const redisSchema = z
  .strictObject({
    address: text('`host:port` of the server.', 300)
      .refine((written) => storeAddress(written) !== null, {
        error: '`host:port`, such as `valkey.iot.svc:6379`',
      })
      .meta({ restricts: true, server: true }),
    username: sourced(text('User name.', 1024), { secrets: true }).optional(),
    password: sourced(text('Password.', 8192).meta({ secret: true })).optional(),
    database: integer('Number of the database.', 0, 65_535).default(0),
    tls: flag('Connects with TLS.').meta({ protects: true }).default(false),
    ca: sourced(text('Certificates to trust, as PEM. Default: those of the system.', 262_144), {
      secrets: true,
    }).optional(),
  })
  .meta({ description: 'A Redis or Valkey server.', protects: true });
