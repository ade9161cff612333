// The filters for the security schemes of a document. API keys belong to Consumers. For other schemes the document lacks
// what a safe filter needs, such as the audience of tokens, so their operations stay closed until the user adds it.

import type { OperationRules } from '#proxy/common/contract/api-rules.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { type Mapping, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';

export interface Login {
  /** Empty for open operations. */
  readonly schemes: readonly string[];
  readonly filters: readonly Mapping[];
  /** The schemes that `filters` verify. */
  readonly verified: readonly string[];
  /** The label that Consumers need, if the document's API keys differ in their rights. */
  readonly label?: string;
  /** For each scheme that is not verified, the outline of a filter that the user has to complete. */
  readonly missing: readonly (readonly [scheme: string, filter: string])[];
}

/**
 * A document may have one key scheme for customers and another for administrators, but it does not say who holds which.
 * Each login then admits only the Consumers with the label of its scheme.
 */
export function loginsOf(
  operations: readonly OperationRules[],
  root: Mapping,
  apiName: string,
): Map<Login, OperationRules[]> {
  const logins = new Map<string, Login>();
  const byLogin = Map.groupBy(operations, (operation) => {
    const login = loginOf(operation, root);
    return getOrInsert(logins, JSON.stringify([login.schemes, login.verified]), () => login);
  });
  const keySets = [...logins.values()].map(({ verified }) => verified).filter(({ length }) => length > 0);
  if (new Set(keySets.map((names) => JSON.stringify(names))).size <= 1) return byLogin;
  const uses = (scheme: string): number => keySets.filter((names) => names.includes(scheme)).length;
  return new Map(
    Array.from(byLogin, ([login, own]) => {
      // A selector cannot ask for one of several labels. Of alternative schemes, we take the one that opens the least.
      const [scheme] = login.verified.toSorted((a, b) => uses(a) - uses(b));
      return [scheme === undefined ? login : restrictedTo(scheme, login, apiName), own];
    }),
  );
}

function restrictedTo(scheme: string, login: Login, apiName: string): Login {
  const name = (scheme.slice(0, 50).match(/[a-z\d]+(?:[_.]+[a-z\d]+)*/gi) ?? ['key']).join('-');
  // The digest keeps schemes apart whose names differ only in what a label cannot contain.
  const label = `${apiName}/${name === scheme ? name : `${name}-${sha256(scheme).toString('hex', 0, 4)}`}`;
  const consumerSelector = { matchLabels: { [label]: 'true' } };
  return { ...login, label, verified: [scheme], filters: [{ ...login.filters[0], consumerSelector }] };
}

function loginOf({ security }: OperationRules, root: Mapping): Login {
  const schemeOf = (name: string): Mapping =>
    mappingOf(memberOf(memberOf(root['components'], 'securitySchemes'), name));
  const isKey = (name: string): boolean => keyPlaceOf(schemeOf(name)) !== null;
  const alternatives = security.map((one) => Object.keys(one));
  // One filter takes a key from any of several places, but it cannot require two keys.
  const keys = alternatives.filter((names) => names.length === 1 && names.every(isKey)).flat();
  const schemes = [...new Set(keys.length > 0 ? keys : alternatives[0])].toSorted();
  const verified = schemes.filter(isKey).slice(0, keys.length > 0 ? 8 : 1);
  const keyFrom = verified.map((name) => keyPlaceOf(schemeOf(name)));
  return {
    schemes,
    verified,
    filters: verified.length === 0 ? [] : [{ name: 'consumers', kind: 'ConsumerAuth', keyFrom }],
    missing: schemes.filter((name) => !verified.includes(name)).map((name) => [name, suggestionFor(schemeOf(name))]),
  };
}

function keyPlaceOf({ type, scheme, bearerFormat, name, in: place }: Mapping): Mapping | null {
  if (type === 'apiKey' && ['header', 'query', 'cookie'].includes(textOf(place)))
    return { [textOf(place)]: textOf(name) };
  const isOpaque = type === 'http' && /^bearer$/i.test(textOf(scheme)) && !/jw[ts]/i.test(textOf(bearerFormat));
  return isOpaque ? { header: 'Authorization' } : null;
}

function suggestionFor({ type, scheme, openIdConnectUrl }: Mapping): string {
  if (/^basic$/i.test(textOf(scheme)))
    return '{ name: login, kind: Validator, basicAuth: { users: { valueFrom: { secretKeyRef: { name: SECRET, key: htpasswd } } } } }';
  if (type !== 'oauth2' && type !== 'openIdConnect' && !/^bearer$/i.test(textOf(scheme)))
    return '{ name: check, kind: ForwardAuth, url: URL }';
  const issuer = /^https:[\w./:-]+(?=\/\.well-known\/)/.exec(textOf(openIdConnectUrl))?.[0] ?? 'URL';
  return `{ name: token, kind: Validator, jwt: { jwksUrl: URL, issuer: '${issuer}', audiences: [NAME] } }`;
}
