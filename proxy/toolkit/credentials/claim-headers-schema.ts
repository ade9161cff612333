// The fields `claimHeaders` and `logUser` of the filters that verify tokens.

import type { AccessRule } from '#proxy/common/contract/access.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { dottedName } from '#proxy/common/primitives/schema/syntax.ts';
import { byHeaderName } from '../fields/header-schema.ts';

/** These headers carry the token, or frame and address the request. */
const reserved = /^(?:authorization|cookie|host|connection|upgrade|te|content-length|transfer-encoding)$/i;

export const claimHeadersField = byHeaderName(
  requiredText('Name of a claim. Use dots for nested claims, as in `realm_access.roles`.').meta(dottedName),
  "Request headers to set from verified claims, such as `X-User-Email: email`. The client's own headers of these names are always removed.",
)
  .optional()
  .meta({ protects: true });

export const logUserField = requiredText(
  'Verified claim to write to the access log as the user, such as `email`. A password login logs its user name instead.',
)
  .optional()
  .meta(dottedName);

export function checkClaimHeaders(headers: Readonly<Record<string, string>> = {}): [path: string, message: string][] {
  return Object.keys(headers)
    .filter((name) => reserved.test(name))
    .map((name) => ['claimHeaders', `the header ${name} cannot hold a claim; choose another name, such as \`X-User\``]);
}

/** Removing an entry is weaker, because the client's own header then reaches the server. */
export const claimHeadersAccess: AccessRule = (before, after) => {
  const namesOf = (headers: unknown): string[] => Object.keys(mappingOf(headers)).map((name) => name.toLowerCase());
  return namesOf(before).every((name) => namesOf(after).includes(name)) ? 'unknown' : 'weaker';
};
