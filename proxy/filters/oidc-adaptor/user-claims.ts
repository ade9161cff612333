// The claims that servers receive in `X-User-Info`: the ID token's claims, followed by those found only in UserInfo.

import { parseWithLongIntegers } from '#proxy/common/primitives/exact-json.ts';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { jsonObjectIn } from '#proxy/toolkit/credentials/oauth-client.ts';
import type { Session } from './session.ts';

/** JSON in base64. The ID token wins, and its text is kept, because parsing would round large numbers. */
export function userInfoOf(idToken: string, more: Mapping = {}): string {
  const payload = payloadOf(idToken);
  const added = JSON.stringify(without(more, jsonObjectIn(payload.toString())));
  if (added === '{}') return payload.toString('base64');
  const start = payload.subarray(0, payload.lastIndexOf('}'));
  return Buffer.concat([start, Buffer.from(`,${added.slice(1)}`)]).toString('base64');
}

export function idClaimsOf(idToken: string): Mapping {
  return jsonObjectIn(payloadOf(idToken).toString());
}

export function addedClaimsOf({ idToken, userInfo }: Session): Mapping {
  return without(
    mappingOf(parseWithLongIntegers(Buffer.from(userInfo, 'base64').toString().trimStart())),
    idClaimsOf(idToken),
  );
}

function payloadOf(token: string): Buffer {
  return Buffer.from(token.split('.')[1] ?? '', 'base64url');
}

function without(claims: Mapping, others: Mapping): Mapping {
  return Object.fromEntries(Object.entries(claims).filter(([name]) => !Object.hasOwn(others, name)));
}
