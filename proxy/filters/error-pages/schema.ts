// Fields of the ErrorPages filter. The Service of a page becomes an upstream, with the connections of a pool.

import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { defineFilterSchema, type PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { lacks } from '#proxy/common/primitives/schema/syntax.ts';
import { contentTypePattern } from '#proxy/toolkit/compression/compression-schema.ts';
import { poolSchema, serviceRefSchema } from '#proxy/toolkit/pools/pool-schema.ts';

export const maxPageBytes = 1_048_576;

/** This timeout and the limit below keep failed requests from piling up in front of a slow Service. */
export const pageTimeoutMs = 5000;
export const maxPageRequests = 256;

const poolDefaults = poolSchema.parse({ maxConcurrentRequests: maxPageRequests });

const plainPage = { body: '${status} ${status_text}\n', contentType: 'text/plain; charset=utf-8' };

const codeSchema = z
  .union([z.int(), z.string().max(7)])
  .refine((code) => rangeOf(code) !== null, {
    error: 'a status from 400 to 599, a class such as `5xx`, or a range such as `502-504`',
  })
  .meta({ description: 'A status, a class or a range.', 'x-kubernetes-int-or-string': true });

const pageSchema = z
  .strictObject({
    codes: list(codeSchema, 200, 'Statuses that get this page, such as `404`, `5xx` or `502-504`.')
      .min(1)
      .default(['4xx', '5xx']),
    from: z
      .enum(['any', 'gateway', 'backend'])
      .meta({ description: 'Whose errors get this page. Those of filters count as `gateway`.' })
      .default('any'),
    body: sourced(text('The page, with placeholders. With `service`, it is used when that fails.', maxPageBytes))
      .optional()
      .meta(
        lacks(
          [/\{\{ ?\.[\w.]{1,80} ?\}\}|%RESPONSE_CODE%/],
          'is sent as it is; write a placeholder such as `${status}`',
        ),
      ),
    contentType: requiredText('`Content-Type` of `body`.', 256)
      .refine((type) => /^[\w.+-]+\/[\w.+-]+(?: *;[ -~]*)?$/.test(type), { error: 'a media type such as `text/html`' })
      .default('text/html; charset=utf-8'),
    service: serviceRefSchema.meta({ description: 'Kubernetes Service that renders the page.' }).optional(),
    path: requiredText('Path to request from `service`. It may contain `${status}`. Default: `/`.', 2048)
      .refine((path) => /^\/[!-"$-~]*$/.test(path), { error: 'a path such as `/errors/${status}.html`' })
      .optional()
      .meta(lacks([/(?<!\$)\{\w+\}|\$status/], 'is sent as it is; write `${status}`')),
  })
  .meta({ description: 'A page.' });

export type PageSpec = z.infer<typeof pageSchema>;

export const errorPagesSchema = defineFilterSchema({
  kind: 'ErrorPages',
  description: 'Replaces the body of error responses with a page, and keeps their status.',
  spec: z.strictObject({
    pages: list(
      pageSchema,
      64,
      'The first page that matches is used, unless `Accept` prefers the type of a later one.',
    ).min(1),
    excludedContentTypes: list(
      contentTypePattern,
      256,
      'Error responses of these types keep their body, such as `application/json` or `*+json`.',
    ).default([]),
  }),
  results: [],
  role: 'adaptor',
  rendersErrors: true,
  guesses: { errorpage: '', errors: '', responseoverride: '' },
  access: harmless('pages', 'excludedContentTypes'),
  status: 'stable',
  untrusted: 'yes',
  events: ['page', 'service_failed'],
  pools: ({ pages }) =>
    pages.flatMap(({ service }, index): PoolUse[] => {
      const use = { path: `pages[${index}]`, role: `page#${index}`, fromUrl: true } as const;
      return service === undefined ? [] : [{ ...use, pool: { ...poolDefaults, service } }];
    }),
  withoutValue: (spec, [, index]) => ({
    spec: { ...spec, pages: spec.pages.map((page, at) => (at === index ? { ...page, ...plainPage } : page)) },
    effect: 'a plain page is used instead',
  }),
  check: ({ pages }) =>
    pages.flatMap(({ body, service, path }, index): [string, string][] => {
      if (service !== undefined) return [];
      if (body === undefined) return [[`pages[${index}]`, 'the page has no content; set `body` or `service`']];
      return path === undefined ? [] : [[`pages[${index}].path`, '`path` is requested from a Service; set `service`']];
    }),
});

/** The first and last status that an entry of `codes` stands for. Null if the entry is invalid. */
export function rangeOf(code: number | string): readonly [first: number, last: number] | null {
  const written = String(code).replace(/^([45])xx$/i, (_, digit) => `${digit}00-${digit}99`);
  const [, first, last = first] = /^([45]\d\d)(?:-([45]\d\d))?$/.exec(written) ?? [];
  return first === undefined || Number(first) > Number(last) ? null : [Number(first), Number(last)];
}
