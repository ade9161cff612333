// Filters and backends in the rules of HTTPRoutes and GRPCRoutes.

import { z } from 'zod';
import { backendObjectRefSchema, hostname, localRefSchema, port } from './shared.ts';
import { literalText, plainName, literalUrl } from '#proxy/common/primitives/schema/syntax.ts';

export const headerName = z
  .string()
  .max(256)
  .refine((text) => /^[\w!#$%&'*+.^`|~-]+$/.test(text), 'a name without spaces or separators, such as `X-Version`');

const useRewriter = 'attach a Pipeline with a Rewriter, which has variables and groups';

const headers = z
  .array(z.strictObject({ name: headerName, value: z.string().max(4096).meta(literalText(useRewriter)) }))
  .max(64)
  .default([]);
const words = z.array(z.string().max(256)).max(64).default([]);

const headerModifierSchema = z.strictObject({ set: headers, add: headers, remove: words.meta(plainName) });

const pathModifierSchema = z.strictObject({
  type: z.enum(['ReplaceFullPath', 'ReplacePrefixMatch']),
  replaceFullPath: z.string().max(1024).optional().meta(literalUrl(useRewriter)),
  replacePrefixMatch: z.string().max(1024).optional().meta(literalUrl(useRewriter)),
});

const mirrorSchema = z.strictObject({
  backendRef: backendObjectRefSchema,
  percent: z.int().min(0).max(100).optional(),
  fraction: z.strictObject({ numerator: z.int().min(0), denominator: z.int().min(1).default(100) }).optional(),
});

const redirectSchema = z.strictObject({
  scheme: z.enum(['http', 'https']).optional(),
  hostname: hostname.optional(),
  path: pathModifierSchema.optional(),
  port: port.optional(),
  statusCode: z.literal([301, 302, 303, 307, 308]).default(302),
});

const rewriteSchema = z.strictObject({ hostname: hostname.optional(), path: pathModifierSchema.optional() });

export const corsSchema = z.strictObject({
  allowOrigins: words,
  allowCredentials: z.boolean().default(false),
  allowMethods: words,
  allowHeaders: words,
  exposeHeaders: words,
  maxAge: z.int().min(1).default(5),
});

const headerNames = z.array(headerName).max(64).default([]);

export const externalAuthSchema = z.strictObject({
  protocol: z.enum(['HTTP', 'GRPC']),
  backendRef: backendObjectRefSchema,
  http: z
    .strictObject({
      path: z
        .string()
        .max(1024)
        .regex(/^[-\w/.~!&'()*+,;=:@%]*$/, 'a path such as `/auth`')
        .default(''),
      allowedHeaders: headerNames,
      allowedResponseHeaders: headerNames,
    })
    .prefault({}),
  grpc: z.strictObject({ allowedHeaders: headerNames }).prefault({}),
  forwardBody: z.strictObject({ maxSize: z.int().min(0).default(0) }).optional(),
});

export const filterFields = {
  RequestHeaderModifier: 'requestHeaderModifier',
  ResponseHeaderModifier: 'responseHeaderModifier',
  RequestMirror: 'requestMirror',
  RequestRedirect: 'requestRedirect',
  URLRewrite: 'urlRewrite',
  CORS: 'cors',
  ExternalAuth: 'externalAuth',
  ExtensionRef: 'extensionRef',
} as const;

const grpcFilterSchema = z.strictObject({
  type: z.enum(['RequestHeaderModifier', 'ResponseHeaderModifier', 'RequestMirror', 'ExtensionRef']),
  requestHeaderModifier: headerModifierSchema.optional(),
  responseHeaderModifier: headerModifierSchema.optional(),
  requestMirror: mirrorSchema.optional(),
  extensionRef: localRefSchema.optional(),
});

const httpFilterSchema = grpcFilterSchema.extend({
  type: z.enum([...grpcFilterSchema.shape.type.options, 'RequestRedirect', 'URLRewrite', 'CORS', 'ExternalAuth']),
  requestRedirect: redirectSchema.optional(),
  urlRewrite: rewriteSchema.optional(),
  cors: corsSchema.optional(),
  externalAuth: externalAuthSchema.optional().meta({ protects: true }),
});

/** The fields of a rule that say what happens to a request. */
function actionsOf<F extends z.ZodType>(filter: F) {
  const filters = z.array(filter).max(64).default([]).meta({ protects: true });
  const backendRef = backendObjectRefSchema.extend({ weight: z.int().min(0).max(1_000_000).default(1), filters });
  return { filters, backendRefs: z.array(backendRef).max(64).default([]) };
}

export const httpActions = actionsOf(httpFilterSchema);
export const grpcActions = actionsOf(grpcFilterSchema);

/** A filter of either kind of route. The field that belongs to `type` is set, and no other. */
export type RouteFilter = z.infer<typeof httpFilterSchema>;
export type RouteBackendRef = z.infer<typeof httpActions.backendRefs>[number];
export type HeaderModifier = z.infer<typeof headerModifierSchema>;
export type PathModifier = z.infer<typeof pathModifierSchema>;
export type MirrorFilter = z.infer<typeof mirrorSchema>;
export type RedirectFilter = z.infer<typeof redirectSchema>;
export type CorsFilter = z.infer<typeof corsSchema>;
export type ExternalAuthFilter = z.infer<typeof externalAuthSchema>;
