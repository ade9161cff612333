// The router only compares parts of a request with the values in its rules. Those values therefore divide all requests into
// classes that it treats alike, and this file picks a member of each. Regular expressions are the exception (doubts.ts).

import type { IpFilterContent, PathContent } from '#proxy/common/contract/units/units.ts';
import { boundaryAddresses } from '#proxy/common/primitives/net/boundaries.ts';
import { isAmbiguous } from '#proxy/common/primitives/paths/path-readings.ts';
import { escapePath, headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { compileIpFilter } from '#proxy/router/clients/ip-filter.ts';
import type { CompiledHost } from '#proxy/router/hosts/host.ts';
import { parsePattern } from '#proxy/router/pattern.ts';
import { expressionOf } from './expression.ts';

export interface Probe {
  readonly method: string;
  readonly host: string;
  readonly target: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly ip?: string | undefined;
  /** The identity of a caller in the mesh. */
  readonly caller?: string;
}

/** One of the ways in which a path of a rule matches. */
export interface Matcher {
  readonly kind: 'exact' | 'prefix' | 'regexp';
  readonly text: string;
  /** The literal prefix of every matching path, in lower case. */
  readonly start: string;
  readonly path: PathContent;
}

export const maxVariants = 4096;

export function matchersOf(path: PathContent, isPattern: boolean): Matcher[] {
  const configured =
    isPattern && /[{*]/.test(path.path)
      ? { exact: '', prefix: '', regexp: patternAsRegexp(path.path) }
      : {
          exact: path.path,
          prefix: path.pathPrefix || (path.path || path.pathRegexp ? '' : '/'),
          regexp: path.pathRegexp,
        };
  return (['exact', 'prefix', 'regexp'] as const).flatMap((kind) => {
    const text = configured[kind];
    if (text === '') return [];
    const start = kind === 'regexp' ? expressionOf(text).literal : text.replace(/\/$/, '');
    return [{ kind, text, start: start.toLowerCase(), path }];
  });
}

function patternAsRegexp(pattern: string): string {
  const parts = parsePattern(pattern).segments.map((segment) => {
    if (segment.kind === 'static') return quoteRegexp(segment.text);
    return segment.kind === 'param' ? `(?:${segment.source.replaceAll(/^\^|\$$/g, '') || '[^/]+'})` : '.*';
  });
  return `^${parts.join('')}$`;
}

export function hostClasses(patterns: readonly CompiledHost[]): Set<string> {
  const valuesOf = (...kinds: string[]): string[] => [
    ...new Set(patterns.filter(({ kind }) => kinds.includes(kind)).map(({ value }) => value)),
  ];
  const labels = new Set(patterns.flatMap(({ value }) => value.split('.')));
  let any = 'any';
  while (labels.has(any)) any += '0';
  const suffixes = valuesOf('suffix', 'label');
  const starts = [any, `${any}.${any}`, ...valuesOf('prefix').flatMap((one) => [one + any, one.replace(/\.$/, '')])];
  const examples = valuesOf('regexp').flatMap((pattern) => expressionOf(pattern).examples);
  return new Set([
    ...valuesOf('exact'),
    ...[...suffixes, '.invalid'].flatMap((suffix) => starts.map((start) => start + suffix)),
    ...examples.map((host) => host.toLowerCase().replace(/^(?=\.)|(?<=\.)$/g, any)),
  ]);
}

/** Decoded paths. Those that rules state come first, because they make the best examples. */
export function pathClasses(matchers: readonly Pick<Matcher, 'kind' | 'text'>[]): string[] {
  const textsOf = (wanted: Matcher['kind']): string[] => [
    ...new Set(matchers.filter(({ kind }) => kind === wanted).map(({ text }) => text)),
  ];
  const expressions = textsOf('regexp').map(expressionOf);
  const prefixes = [...textsOf('prefix'), '/'].flatMap((text) => [
    text,
    text.endsWith('/') ? text.slice(0, -1) : `${text}/`,
  ]);
  const open = [...expressions.flatMap(({ examples, literal }) => [...examples, literal]), ...prefixes];
  const configured = new Set([...textsOf('exact'), ...open]);
  const longer = open.map((text) => text + (Array.from('x0z~_!$*+@').find((end) => !configured.has(text + end)) ?? ''));
  // An expression without `^` can match below any prefix.
  const floating = expressions.flatMap(({ literal, examples }) => (literal === '' ? examples.slice(0, 4) : []));
  const below = prefixes.flatMap((prefix) => floating.map((text) => `${prefix}x${text}`));
  const isPlain = (text: string): boolean => configured.has(text) || !isAmbiguous(escapePath(text));
  return [...new Set([...configured, ...longer, ...below])].filter((text) => text.startsWith('/') && isPlain(text));
}

/** A probe for each combination of the paths' conditions. A result longer than `maxVariants` is incomplete. */
export function variantsOf(plain: Probe, paths: readonly PathContent[]): Probe[] {
  let probes = [plain];
  const vary = (values: Iterable<string>, set: (probe: Probe, value: string) => Probe): void => {
    const others = [...new Set(values)].flatMap((value) => probes.map((probe) => set(probe, value)));
    probes = probes.concat(others).slice(0, maxVariants + 1);
  };
  const methods = paths.flatMap((path) => path.methods);
  const unlisted = ['GET', 'POST', 'PUT', 'DELETE', 'PATCH', 'HEAD'].find((one) => !methods.includes(one)) ?? 'OTHER';
  vary(
    [...methods, unlisted].filter((one) => one !== 'GET'),
    (probe, method) => ({ ...probe, method }),
  );
  vary(
    paths.flatMap(({ callers = [] }) => callers),
    (probe, caller) => ({ ...probe, caller }),
  );
  for (const [name, conditions] of Map.groupBy(
    paths.flatMap((path) => path.headers),
    ({ key }) => key.toLowerCase(),
  ))
    vary(valueClasses(conditions), (probe, value) => ({
      ...probe,
      headers: [...probe.headers, [name, headerBytes(value)]],
    }));
  for (const [name, conditions] of Map.groupBy(
    paths.flatMap((path) => path.queries),
    ({ key }) => key,
  )) {
    vary(valueClasses(conditions), (probe, value) => ({
      ...probe,
      target: `${probe.target}${probe.target.includes('?') ? '&' : '?'}${encodeURIComponent(name)}=${encodeURIComponent(value)}`,
    }));
  }
  return probes;
}

/**
 * The values to try for a header or parameter. The empty value represents all unlisted ones, unless a condition accepts
 * it.
 */
function valueClasses(conditions: PathContent['headers']): string[] {
  const configured = conditions.flatMap(({ values, regexp }) => [
    ...values,
    ...(regexp === '' ? [] : expressionOf(regexp).examples.flatMap((text) => [text, `${text}~`, `~${text}`])),
  ]);
  return configured.map((value) => value || '~other');
}

const knownAddresses = new Map<string, readonly string[]>();

/** One client address for each way in which the IP filters together can allow or block. */
export function addressClasses(lists: readonly IpFilterContent[]): readonly string[] {
  const distinct = new Map(lists.map((list) => [JSON.stringify(list), list]));
  return knownAddresses.getOrInsertComputed([...distinct.keys()].join(), () => {
    const filters = Array.from(distinct.values(), (list) => compileIpFilter('', '', list));
    const all = boundaryAddresses(
      [...distinct.values()].flatMap(({ allowIPs, blockIPs }) => allowIPs.concat(blockIPs)),
    );
    const classes = Map.groupBy(all, (ip) => filters.map((filter) => filter?.allows(ip)).join());
    return [...classes.values()].flatMap((members) => members.slice(0, 1));
  });
}
