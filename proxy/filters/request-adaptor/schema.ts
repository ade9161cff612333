// Fields of the RequestAdaptor filter, which changes requests before they reach a server.

import { z } from 'zod';
import { textOf } from '#proxy/common/primitives/mapping.ts';
import { each, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list, regexpField, text } from '#proxy/common/primitives/schema/fields.ts';
import { overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';
import {
  firstOf,
  literalUrl,
  withoutQuery,
  literalPath,
  onlyGroups,
  literalBody,
} from '#proxy/common/primitives/schema/syntax.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import { codingFields, checkCoding } from '#proxy/toolkit/compression/coding-schema.ts';
import { headerEditAccess } from '#proxy/toolkit/fields/header-access.ts';
import { headerEditSchema, sourcedHeaderEditSchema } from '#proxy/toolkit/fields/header-edit-schema.ts';
import { signerFields } from '#proxy/toolkit/credentials/signature/signer-schema.ts';
import { checkOneLine } from '#proxy/toolkit/fields/header-schema.ts';
import {
  checkTemplate,
  namespacesRead,
  paramsRead,
  templateFields,
  readsClaims,
} from '#proxy/toolkit/template/http/template-schema.ts';
import { checkGroups, hostField } from '#proxy/toolkit/fields/url-schema.ts';

const prefix = (description: string) =>
  text(description, 2048).refine((value) => value === '' || value.startsWith('/'), {
    error: 'a path that starts with `/`',
  });

const newPath = firstOf(literalUrl('use `regexpReplace`, or print the path from `template`'), withoutQuery);
const after = (...fields: string[]) =>
  overriddenBy(fields, 'combine the changes in `replacePrefix` or `regexpReplace`');

const pathSchema = z.strictObject({
  replace: text('New path.', 2048).optional().meta(newPath),
  addPrefix: prefix('Prefix to add to the path.')
    .optional()
    .meta({ ...newPath, ...after('replace') }),
  trimPrefix: prefix('Prefix to remove from the path.')
    .optional()
    .meta({
      ...literalPath({ prefix: 'trimPrefix', regexp: 'regexpReplace.regexp' }),
      ...after('replace', 'addPrefix'),
    }),
  replacePrefix: z
    .strictObject({
      prefix: prefix('Prefix to replace. It matches whole segments: `/a` matches `/a/b`, but not `/ab`.').meta(
        literalPath({ prefix: 'prefix', regexp: 'regexpReplace.regexp' }),
      ),
      replace: text('New prefix. A slash at its end is ignored.', 2048).default('').meta(newPath),
    })
    .meta({ description: 'Replaces the first segments of the path.' })
    .optional()
    .meta(after('replace', 'addPrefix', 'trimPrefix')),
  regexpReplace: z
    .strictObject({
      regexp: regexpField('Regular expression to find in the decoded path (RE2 syntax).'),
      replace: text('Replacement for each match. `$1` and `${name}` insert groups of the expression.', 2048)
        .default('')
        .meta(firstOf(onlyGroups, withoutQuery)),
    })
    .meta({ description: 'Replaces every match of a regular expression.' })
    .optional()
    .meta(after('replace', 'addPrefix', 'trimPrefix', 'replacePrefix')),
});

/** The fields that a template may also set. */
const changes = {
  method: z
    .enum(['', 'GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'])
    .meta({ description: 'New method.' })
    .optional(),
  host: hostField('New value of the `Host` header.').optional(),
  path: pathSchema.meta({ description: 'Changes the path. Only the first field that is set applies.' }).optional(),
  header: headerEditSchema.optional(),
  body: text('New body.', 1_048_576).optional().meta(literalBody('print `body` from `template`')),
};

/** The output of a template. */
export const requestChangesSchema = z.object(changes);
export type RequestChangesSpec = z.infer<typeof requestChangesSchema>;

const signSchema = z
  .strictObject({
    ...signerFields,
    apiProvider: z
      .enum(['', 'aws4'])
      .meta({
        description: 'Predefined signature scheme that replaces `literal`: `aws4` for Amazon Web Services.',
      })
      .optional(),
    scopes: list(text('Scope.'), 16, 'Scopes of the signature. AWS expects the region and the service.').default([]),
  })
  .meta({ description: 'Signs the request after all other changes.' });

const spec = z.strictObject({
  ...changes,
  header: sourcedHeaderEditSchema.optional(),
  ...codingFields,
  sign: signSchema.optional(),
  ...templateFields,
});

export type RequestAdaptorSpec = z.infer<typeof spec>;
export type SignSpec = z.infer<typeof signSchema>;

export const requestAdaptorSchema = defineFilterSchema({
  kind: 'RequestAdaptor',
  description: 'Changes the method, host, path, headers or body of a request, and can sign it.',
  spec,
  results: ['decompressFailed', 'compressFailed', 'signFailed', 'buildErr'],
  role: 'adaptor',
  placement(fields) {
    const { host, header, template } = fields;
    const written = Object.keys({ ...header?.set, ...header?.add }).map((name) => name.toLowerCase());
    return {
      ...beforeCall(),
      ...readsClaims(fields),
      // A template may replace `header`.
      dropsHeaders: template ? [] : (header?.del ?? []).filter((name) => !written.includes(name.toLowerCase())),
      newHost: host || textOf(Object.entries({ ...header?.set }).find(([name]) => /^host$/i.test(name))?.[1]),
    };
  },
  printsRequestHeaders: true,
  changesPath: ({ method, path, template }) => Boolean(method) || path !== undefined || Boolean(template),
  pathRewrite({ template, path: { replace, addPrefix, trimPrefix, replacePrefix, regexpReplace } = {} }) {
    if (template) return undefined;
    if (replace || addPrefix) return { prefix: '/', target: replace || addPrefix || '' };
    if (trimPrefix) return { prefix: trimPrefix, target: '' };
    if (replacePrefix) return { prefix: replacePrefix.prefix, target: replacePrefix.replace };
    return regexpReplace && { regexp: regexpReplace.regexp, target: regexpReplace.replace };
  },
  access: {
    ...harmless('method', 'host', 'path', 'body', 'compress', 'decompress'),
    ...each(noDirection, 'sign', 'template', 'leftDelim', 'rightDelim'),
    header: headerEditAccess,
  },
  guesses: {
    requesttransformer: '',
    requestheadermodifier: 'header',
    addrequestheader: 'header',
    urlrewrite: 'path',
    rewritepath: 'path',
    stripprefix: 'path.trimPrefix',
  },
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  checkValue: (_, field, base64) => (field.startsWith('header.') ? checkOneLine(base64) : []),
  check(configured) {
    const { sign } = configured;
    const findings = [...checkCoding(configured), ...checkTemplate(configured, requestChangesSchema)];
    const { regexp, replace = '' } = configured.path?.regexpReplace ?? {};
    if (regexp !== undefined) findings.push(...checkGroups('path.regexpReplace.replace', regexp, replace));
    if (sign !== undefined && ((sign.accessKeyId ?? '') === '' || (sign.accessKeySecret ?? '') === ''))
      findings.push(['sign', '`accessKeyId` and `accessKeySecret` are both required to sign requests']);
    return findings;
  },
});
