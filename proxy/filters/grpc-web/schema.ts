import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';

export const grpcWebSchema = defineFilterSchema({
  kind: 'GRPCWeb',
  description: 'Translates the gRPC-Web calls of browsers to gRPC.',
  spec: z.strictObject({}),
  results: [],
  role: 'adaptor',
  access: {},
  status: 'stable',
  untrusted: 'yes',
  since: '0.4.0',
});
