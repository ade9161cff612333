// Writes the hint for an unknown field. unknown-field.ts decides on the code and on whether an edit is refused. Of this
// file it only uses the synonyms, so a new synonym of a field that restricts access can close stored objects.

import type { z } from 'zod';
import { type Mapping, ownValue } from '#proxy/common/primitives/mapping.ts';
import { metaOf, shapeOf, unwrap } from '#proxy/common/primitives/schema/shape.ts';
import { editDistance } from '#proxy/common/primitives/text/nearest.ts';
import { expectedForm } from './expected-form.ts';
import { type Elsewhere, fieldsCalled, negation } from './fields-called.ts';

export interface UnknownField {
  readonly name: string;
  /** The mapping that has the field, and the fields that it may have. */
  readonly written: Mapping;
  readonly fields: Readonly<Record<string, z.ZodType>>;
  /** The schema of the whole object, and the end of the mapping's path in it, as in `paths[].backendPool`. */
  readonly root: z.ZodType;
  readonly pattern: string;
}

/** `distance` counts the levels up and down from the unknown field. */
type Place = Elsewhere & { readonly distance: number };

/** Each line has the names that our kinds, and other gateways, have for one thing. */
const synonyms = [
  'retryPolicy retry retries',
  'maxAttempts attempts retries numRetries',
  'waitDuration backoff',
  'circuitBreakerPolicy circuitBreaker breaker',
  'rateLimiterPolicy rateLimiter rateLimit',
  'timeLimiterPolicy timeLimiter',
  'timeout timeouts timeoutDuration',
  'loadBalance loadBalancer loadBalancing',
  'policy algorithm strategy',
  'stickySession sessionPersistence sessionAffinity affinity sticky',
  'memoryCache cache',
  'expiration ttl',
  'compression compress gzip',
  'servers endpoints targets upstreams',
  'pools pool mainPool backendPool upstream',
  'backend pipeline pipelineRef',
  'url serverURL baseURL endpoint',
  'host hosts hostname hostnames',
  'method methods allowedMethods allowMethods',
  'allowedOrigins allowOrigins origins',
  'exposedHeaders exposeHeaders',
  'statusCode code mockCode status defaultStatus',
  'body mockBody',
  'header headers mockHeaders',
  'queries queryParams query',
  'del remove delete',
  'regexp regex pathRegexp pathRegex',
  'prefix pathPrefix',
  'stripPrefix trimPrefix stripPath',
  'rewriteTarget rewrite',
  'allowIPs whitelist allowlist allow allowed sourceRange',
  'blockIPs blacklist denylist denyIPs deny block',
  'limitForPeriod requests requestRate limit',
  'limitRefreshPeriod per timePeriod period window',
  'keepHost preserveHost',
  'https useTLS useSSL ssl',
  'insecureSkipVerify insecureTls',
  'rootCertBase64 ca',
  'jwksUrl jwksUri',
  'keyFrom keyNames',
  'className ingressClassName gatewayClassName',
].map((line) => line.split(' '));

const protection =
  /auth|jwt|oidc|login|limit|allow|deny|(?:white|black)_?list|filter|plugin|middleware|secur|verif|tls|cors/i;

/** `similar`: a field of the mapping whose name resembles the unknown one. Undefined if there is no advice. */
export function hintFor(unknown: UnknownField, similar: string | null): string | undefined {
  const { name, fields } = unknown;
  const known = Object.keys(fields);
  const names = [...known.filter((one) => fold(one) === fold(name)), ...synonymsOf(name)];
  if (similar !== null && !isOpposite(name, similar)) names.push(similar);
  const here = names.find((one) => Object.hasOwn(fields, one));
  const moved = placesFor(unknown).find((place) => here === undefined || isLikelier(place, here, unknown));
  if (moved !== undefined)
    return `\`${moved.name}\` belongs in ${moved.above === '' ? 'the top level' : `\`${moved.above}\``}`;
  if (here !== undefined) return renameTo(here, unknown);
  // Removing a field that was meant to protect would leave the route open without a warning.
  if (known.length > 16)
    return protection.test(name) ? 'do its job with a supported field or filter, then remove it' : undefined;
  return `possible fields are ${known.map((one) => `\`${one}\``).join(', ')}`;
}

/**
 * Whether a field of the same name in another place was meant, and not the field `here`. That is so for `path: /a` in a
 * rule, whose `paths` cannot hold the value, and for `ipFilter` in a pool, whose `filter` would not protect.
 */
function isLikelier({ distance, protects }: Place, here: string, { name, fields, written }: UnknownField): boolean {
  const field = ownValue(fields, here);
  if (field === undefined || fold(here) === fold(name) || metaOf(field).protects) return false;
  if (protects) return true;
  const shape = shapeOf(field);
  const holdsValue = fits(field, written[name]) || (shape.type === 'list' && fits(shape.item, written[name]));
  return distance === 1 && !holdsValue && !synonymsOf(name).includes(here);
}

/** Says what else must change for the renamed field to be valid and to mean the same. */
export function renameTo(meant: string, { name, fields, written }: UnknownField): string {
  const field = ownValue(fields, meant);
  const question = `did you mean \`${meant}\`?`;
  if (field === undefined) return question;
  const { inactive, description } = metaOf(field);
  if (inactive) return `the similar \`${meant}\` is not supported yet`;
  if (isOpposite(name, meant)) return `${question} It has the opposite meaning`;
  if (Object.hasOwn(written, meant)) return `${question} It is already set, so merge the two`;
  if (fits(field, written[name])) return question;
  const [, reference] = /^Name (of .*?)\.(?: |$)/.exec(description) ?? [];
  return `${question} It takes ${reference === undefined ? expectedForm(field) : `the name ${reference}`}`;
}

export function synonymsOf(name: string): string[] {
  const folded = fold(name);
  return synonyms.filter((_, line) => foldedSynonyms[line]?.includes(folded)).flat();
}

const foldedSynonyms = synonyms.map((line) => line.map(fold));

function fold(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}

/** With `verify` renamed to `insecureSkipVerify`, or `paths` to `publicPaths`, a protection would be switched off. */
function isOpposite(name: string, meant: string): boolean {
  if (negation.test(name) === negation.test(meant)) return false;
  const isTypo = Math.abs(name.length - meant.length) <= 1 && editDistance(fold(name), fold(meant)) <= 1;
  return !isTypo;
}

/** Only the outer form counts for lists and mappings, whose content has findings of its own once it is in place. */
function fits(field: z.ZodType | undefined, value: unknown): boolean {
  if (field === undefined || value === null) return true;
  const { type } = shapeOf(field);
  if (type === 'leaf') return unwrap(field).safeParse(value).success;
  return typeof value === 'object' && Array.isArray(value) === (type === 'list');
}

/** The fields of this name elsewhere in the object that were plausibly meant, the nearest first. */
function placesFor({ name, fields, written, root, pattern }: UnknownField): Place[] {
  const [first = ''] = Object.keys(fields);
  const own = fieldsCalled(root, first).find(
    ({ schema, above }) => schema === fields[first] && above.endsWith(pattern),
  );
  const from = stepsOf(own?.above ?? pattern);
  return fieldsCalled(root, name)
    .flatMap((field) => {
      const to = stepsOf(field.above);
      let common = 0;
      while (common < from.length && from[common] === to[common]) common++;
      // A `path` on a login or firewall names what to protect, so it does not belong in their exemptions.
      if (to.slice(common).some((step) => negation.test(step))) return [];
      const distance = from.length + to.length - 2 * common;
      const isInLine = common === from.length || common === to.length;
      // A health check has most fields of a request, but a `method` or `uri` far from it is about clients' requests.
      const isPlausible = distance === 1 || ((isInLine || distance === 2) && !to.slice(common).includes('healthCheck'));
      return field.protects || (isPlausible && fits(field.schema, written[name])) ? { ...field, distance } : [];
    })
    .toSorted((a, b) => a.distance - b.distance);
}

function stepsOf(path: string): string[] {
  return path.split('.').filter((step) => step !== '' && step !== '*');
}
