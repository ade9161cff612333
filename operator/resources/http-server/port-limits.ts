// The `limits` object of HTTPServer, an addition to Easegress's fields. docs/reference/limits.md lists the defaults. Limits apply to
// the whole port, like its address.

import { z } from 'zod';
import type { PortLimits } from '#proxy/common/contract/units/units.ts';
import { durationField, durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { integer } from '#proxy/common/primitives/schema/fields.ts';

const protects = { protects: true };

export const portLimitsSchema = z
  .strictObject({
    connectionsPerAddress: integer(
      'Maximum connections per client address, or per /64 of IPv6. Further ones are closed. 0 disables the limit.',
      0,
      1_000_000,
    )
      .meta(protects)
      .optional(),
    requestsInFlight: integer(
      'Maximum concurrent requests. Further ones get 503 with `Retry-After`. 0 disables the limit.',
      0,
      1_000_000,
    )
      .meta(protects)
      .optional(),
    headerTimeout: durationField('Timeout from the first byte of a request to the end of its headers.')
      .meta(protects)
      .optional(),
    bodyTimeout: durationField('Idle timeout while receiving a request body.').meta(protects).optional(),
    writeTimeout: durationField('How long a client may stop reading its response.').meta(protects).optional(),
    connectionLifetime: durationField(
      'Maximum age of a connection, which then closes after its next response. Each connection gets a random 90 to 100% of it. 0s disables the limit.',
    )
      .meta(protects)
      .optional(),
    minBodyRate: integer(
      'Minimum rate of a request body in bytes per second, measured over ten seconds until the response starts. Earlier bytes above the rate allow a pause of up to `bodyTimeout`. 0 disables the limit.',
      0,
      1_000_000_000,
    )
      .meta(protects)
      .optional(),
    headerFields: integer(
      'Maximum number of header fields in a request. Default: 100. Their total size may be 256 bytes times this number, or 64 KiB if that is more.',
      1,
      10_000,
    )
      .meta(protects)
      .optional(),
  })
  .meta({ description: 'Limits of the port, per client and in total.', protects: true });

type PortLimitFields = z.infer<typeof portLimitsSchema>;

/** Durations become milliseconds. */
export function portLimitsOf(fields: PortLimitFields): PortLimits {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, typeof value === 'string' ? durationMs(value) : value]),
  );
}
