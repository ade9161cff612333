// CORS as ingress-nginx does it, which differs from CORSAdaptor: all headers are on every response, each OPTIONS request of an
// allowed origin gets 204, and requests of other origins reach the backend.

import type { Condition } from '#proxy/filters/schemas.ts';
import { maxPatternLength, quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { type Feature, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { type Action, originOf, type Step, withOrigin } from '../origins.ts';
import { responseHeader } from '../route.ts';
import { parseList, quoted } from '../values.ts';

const details = {
  'cors-allow-origin': works(),
  'cors-allow-methods': works(),
  'cors-allow-headers': works(),
  'cors-expose-headers': works(),
  'cors-allow-credentials': works(),
  'cors-max-age': works(),
};

export const cors: Feature = {
  title: 'CORS',
  keys: { 'enable-cors': works(), ...details },
  read(keys, route) {
    if (keys.flag('enable-cors') !== true) return keys.unused(Object.keys(details), 'it needs `enable-cors: "true"`');
    const origins = parseList(keys.text('cors-allow-origin') ?? '*');
    const isOpen = origins.includes('*');
    const actions = [
      responseHeader('Access-Control-Allow-Origin', isOpen ? '*' : '${cors-origin}'),
      ...headersOf(keys),
    ];
    if (!isOpen) {
      // Later steps may change the request header.
      actions.unshift({ set: { name: 'cors-origin', value: '$http_origin' } });
      route.responseHeaders.push({
        responseHeader: { name: 'Vary', value: 'Origin', append: true },
        origin: originOf('enable-cors'),
      });
    }
    for (const when of isOpen ? [[]] : originConditions(keys, origins)) {
      const preflight = [{ value: '$request_method', equals: 'OPTIONS' }, ...when];
      const steps: Step[] = [
        { when, do: actions },
        { when: preflight, do: [{ respond: { status: 204 } }] },
      ];
      route.steps.push(...withOrigin(originOf('enable-cors'), steps));
    }
  },
};

const defaultMethods = 'GET, PUT, POST, DELETE, PATCH, OPTIONS';
const defaultHeaders =
  'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization';

function headersOf(keys: Keys): Action[] {
  const names = (key: string, pattern: RegExp): string | undefined =>
    keys.matching(key, pattern, 'names that are separated by commas')?.replaceAll(/\s+/g, ' ');
  const values = {
    'Allow-Credentials': keys.flag('cors-allow-credentials') === false ? undefined : 'true',
    'Allow-Methods': names('cors-allow-methods', /^[a-z,\s]{1,8192}$/i) ?? defaultMethods,
    'Allow-Headers': names('cors-allow-headers', /^[\w,\s-]{1,8192}$/) ?? defaultHeaders,
    'Expose-Headers': names('cors-expose-headers', /^[\w*,\s-]{1,8192}$/),
    'Max-Age': String(keys.integer('cors-max-age') ?? 1_728_000),
  };
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [responseHeader(`Access-Control-${name}`, value)],
  );
}

const origin = /^([a-z][a-z-]{0,30}:\/\/(\*\.)?[a-z\d.-]{0,253}(:\d{1,5})?|null)$/i;

/** Alternatives. There are several if the origins do not fit into one expression. */
function originConditions(keys: Keys, origins: readonly string[]): Condition[][] {
  const wrong = origins.find((one) => !origin.test(one));
  if (wrong !== undefined) {
    const message = `has ${quoted(wrong)}; expected \`*\` or origins such as \`https://*.example.com\``;
    keys.setVerdict('cors-allow-origin', 'invalid', message);
  }
  const groups: string[] = [];
  for (const one of origins.filter((each) => origin.test(each))) {
    const pattern = one.split('*').map(quoteRegexp).join('[a-z0-9-]+');
    const fits = (groups.at(-1)?.length ?? Infinity) < maxPatternLength / 2;
    groups.push(fits ? `${groups.pop()}|${pattern}` : pattern);
  }
  return groups.map((group) => [{ value: '$http_origin', matches: `(?i)^(?:${group})$` }]);
}
