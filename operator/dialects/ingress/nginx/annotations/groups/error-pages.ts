// A Service that responds in place of a backend without endpoints, and that renders error pages.

import type { Condition } from '#proxy/filters/schemas.ts';
import { type Feature, works } from '../feature.ts';
import type { Step } from '../origins.ts';
import { requestHeader, responseHeader, type Route } from '../route.ts';
import { parseList } from '../values.ts';

export const errorPages: Feature = {
  title: 'Error pages',
  keys: {
    'default-backend': works(),
    'custom-http-errors': works('', { global: true }),
    'disable-proxy-intercept-errors': works('', { global: true }),
  },
  read(keys, route) {
    route.defaultBackend =
      keys.matching('default-backend', /^[a-z\d-]{1,63}$/, 'the name of a Service in this namespace') ?? '';
    route.errorCodes =
      keys.parsed('custom-http-errors', parseCodes, 'status codes from 300 to 599, separated by commas') ?? [];
    if (route.errorCodes.length > 0) route.errorOrigin = keys.origin('custom-http-errors');
    route.interceptsErrors = keys.flag('disable-proxy-intercept-errors') !== true;
    if (route.defaultBackend !== '' || route.errorCodes.length === 0) return;
    const how =
      "these errors get a short plain-text response, not the page of the controller's default backend; set `default-backend` for your own pages";
    keys.setVerdict('custom-http-errors', 'differs', how);
  },
};

function parseCodes(text: string): number[] | null {
  const codes = [...new Set(parseList(text))];
  return codes.every((code) => /^[345]\d\d$/.test(code)) ? codes.map(Number) : null;
}

const errorHeaders = {
  'X-Code': '$status',
  'X-Format': '$http_accept',
  'X-Original-URI': '$request_uri',
  'X-Namespace': '$namespace',
  'X-Ingress-Name': '$ingress_name',
  'X-Service-Name': '$service_name',
  'X-Service-Port': '$service_port',
  Host: '$http_host',
};

/** Without the challenge header, browsers would not prompt for a password. */
const keepChallenge: Step['do'] = [
  { set: { name: 'auth-challenge', value: '$sent_http_www_authenticate' } },
  responseHeader('WWW-Authenticate', '${auth-challenge}'),
];

/** Yields `result0` for responses that need no error page. Without a default backend, the steps write the page. */
export function errorChoice({ errorCodes }: Readonly<Route>, hasBackend: boolean): Step[] {
  if (hasBackend) {
    const challenge = errorCodes.includes(401)
      ? [{ when: [isListed([401]), { value: '$sent_http_www_authenticate' }], do: keepChallenge }]
      : [];
    return [{ when: [{ ...isListed(errorCodes), not: true }], do: [{ result: 'result0' }] }, ...challenge];
  }
  return errorCodes.map((status) => ({
    when: [{ value: '$status', equals: String(status) }],
    do: [
      ...(status === 401 ? keepChallenge : []),
      { respond: { status, body: `Error ${status}\n`, reason: '`custom-http-errors` replaces the response' } },
    ],
  }));
}

/** Rewrites the request for the default backend. */
export function errorRequest({ errorCodes }: Readonly<Route>): Step[] {
  const headers: Step = { do: Object.entries(errorHeaders).map(([name, value]) => requestHeader(name, value)) };
  if (errorCodes.length === 0) return [headers];
  return [headers, { when: [isListed(errorCodes)], do: [{ path: '/' }, { dropBody: true }] }];
}

function isListed(codes: readonly number[]): Condition {
  return { value: '$status', matches: `^(?:${codes.join('|')})$` };
}
