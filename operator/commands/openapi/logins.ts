// The filters for the security schemes of a document. API keys belong to Consumers. For other schemes the document lacks
// what a safe filter needs, such as the audience of tokens, so their operations stay closed until the user adds it.
// Documents also describe a framework's session cookie as an API key, but only the server can verify such a cookie.

import type { OperationRules } from '#proxy/common/contract/api-rules.ts';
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
  /** The schemes with a session cookie that the operations would accept. */
  readonly sessions: readonly string[];
}

export interface LoginOptions {
  /** The name of the API. */
  readonly name: string;
  readonly forwardKey: boolean;
  /** The schemes that the server checks by itself. */
  readonly serverSchemes: readonly string[];
}

export const openLogin: Login = { schemes: [], filters: [], verified: [], missing: [], sessions: [] };

/** The default names of session cookies in Django, Java, PHP, ASP.NET, Flask, Laravel, CodeIgniter, Rails, Express and Auth.js. */
const sessionCookie =
  /^(?:__(?:host|secure)-)?(?:(?:j|asp\.net_)?sessionid|phpsessid|\.aspnet.*|(?:laravel[_-]|ci_|_\w+_)?session|connect\.sid|(?:next-auth|authjs)\.session-token)$/i;

/**
 * A document may have one key scheme for customers and another for administrators, but it does not say who holds which.
 * Each login then admits only the Consumers with the label of its scheme.
 */
export function loginsOf(
  operations: readonly OperationRules[],
  root: Mapping,
  options: LoginOptions,
): Map<Login, OperationRules[]> {
  const logins = new Map<string, Login>();
  const byLogin = Map.groupBy(operations, (operation) => {
    const login = loginOf(operation, root, options);
    return logins.getOrInsertComputed(JSON.stringify([login.schemes, login.verified, login.sessions]), () => login);
  });
  const keySets = [...logins.values()].map(({ verified }) => verified).filter(({ length }) => length > 0);
  if (new Set(keySets.map((names) => JSON.stringify(names))).size <= 1) return byLogin;
  const uses = (scheme: string): number => keySets.filter((names) => names.includes(scheme)).length;
  return new Map(
    Array.from(byLogin, ([login, own]) => {
      // A selector cannot ask for one of several labels. Of alternative schemes, we take the one that opens the least.
      const [scheme] = login.verified.toSorted((a, b) => uses(a) - uses(b));
      return [scheme === undefined ? login : restrictedTo(scheme, login, options.name), own];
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

function loginOf({ security }: OperationRules, root: Mapping, { forwardKey, serverSchemes }: LoginOptions): Login {
  const schemeOf = (name: string): Mapping =>
    mappingOf(memberOf(memberOf(root['components'], 'securitySchemes'), name));
  const isKey = (name: string): boolean => keyPlaceOf(schemeOf(name)) !== null;
  const isSession = (name: string): boolean => isSessionCookie(schemeOf(name));
  const alternatives = security.map((one) => Object.keys(one).filter((name) => !serverSchemes.includes(name)));
  if (alternatives.length === 0 || alternatives.some((names) => names.length === 0)) return openLogin;
  // One filter takes a key from any of several places, but it cannot require two keys.
  const keys = alternatives.filter((names) => names.length === 1 && names.every(isKey)).flat();
  const schemes = [
    ...new Set(keys.length > 0 ? keys : (alternatives.find((names) => !names.some(isSession)) ?? alternatives[0])),
  ].toSorted();
  const verified = schemes.filter(isKey).slice(0, keys.length > 0 ? 8 : 1);
  const keyFrom = verified.map((name) => keyPlaceOf(schemeOf(name)));
  return {
    schemes,
    verified,
    filters:
      verified.length === 0
        ? []
        : [{ name: 'consumers', kind: 'ConsumerAuth', keyFrom, ...(forwardKey && { forwardKey }) }],
    missing: schemes
      .filter((name) => !verified.includes(name) && !isSession(name))
      .map((name) => [name, suggestionFor(schemeOf(name))]),
    sessions: [...new Set(alternatives.flat().filter(isSession))],
  };
}

function isSessionCookie({ type, name, in: place }: Mapping): boolean {
  return type === 'apiKey' && place === 'cookie' && sessionCookie.test(textOf(name));
}

function keyPlaceOf(definition: Mapping): Mapping | null {
  const { type, scheme, bearerFormat, name, description, in: place } = definition;
  if (isSessionCookie(definition)) return null;
  // For a header such as `Authorization: Token KEY`, drf-spectacular mentions the prefix `Token` only in the description.
  const prefix = /required prefix "([\w-]{1,64})"/.exec(textOf(description))?.[1];
  if (type === 'apiKey' && place === 'header' && prefix !== undefined) return { header: textOf(name), scheme: prefix };
  if (type === 'http' && /^(?:token|api-?key)$/i.test(textOf(scheme))) return { header: 'Authorization', scheme };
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
