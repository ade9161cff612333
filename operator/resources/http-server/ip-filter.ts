// Access control by client address. HTTPServer, its rules and its paths have one each.

import { z } from 'zod';
import { cidrField, flag, list } from '#proxy/common/primitives/schema/fields.ts';

export const ipFilterSchema = z
  .strictObject({
    blockByDefault: flag('Blocks addresses that are in neither list, or in both.')
      .meta({ protects: true })
      .default(false),
    allowIPs: list(cidrField('An IP address or network.'), 10_000, 'If not empty, only these addresses are allowed.')
      .meta({ protects: true })
      .default([]),
    blockIPs: list(cidrField('An IP address or network.'), 10_000, 'Addresses to block.')
      .meta({ protects: true })
      .default([]),
  })
  .meta({
    description:
      'Allowed client addresses. Others get 403; on a rule or path, only if no later one accepts the request.',
    protects: true,
  });
