import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';

export const grpcWebSchema = defineFilterSchema({
  kind: 'GRPCWeb',
  description: 'Translates the gRPC-Web calls of browsers to gRPC.',
  spec: z.strictObject({}),
  results: [],
  role: 'adaptor',
  placement: beforeCall,
  access: {},
  status: 'stable',
  untrusted: 'yes',
});
