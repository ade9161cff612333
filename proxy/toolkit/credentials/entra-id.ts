// Recognises Microsoft Entra ID, and the tokens in which Entra ID has left out the user's groups.

import { type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';

/** The login hosts of Microsoft's public, national and sovereign clouds, as in the library MSAL, with their regional subdomains. */
const workforceHosts =
  /(?:^|\.)(?:microsoftonline\.(?:com|us|cn|de)|(?:login|sts)\.(?:microsoft\.com|windows\.net|chinacloudapi\.cn|usgovcloudapi\.net|sovcloud-identity\.(?:fr|de|sg)))$/;
/** Entra External ID and Azure AD B2C, where each tenant has its own host. */
const customerHosts = /\.(?:ciamlogin\.com|b2clogin\.(?:com|cn|us))$/;

/** Whether the host is a login host that Entra ID's tenants share. Such tenants also share their signing keys. */
export function isSharedEntraHost(hostname: string): boolean {
  return workforceHosts.test(hostname);
}

export function isEntraUrl(url = ''): boolean {
  const hostname = URL.parse(url)?.hostname ?? '';
  return isSharedEntraHost(hostname) || customerHosts.test(hostname);
}

export const groupOverage = {
  message: 'a user is refused because the token lacks the groups',
  reason:
    'Entra ID has left out the claim groups, because the user has over 200 groups (group overage); let Entra ID send only the groups that are assigned to the application, or check app roles',
} as const;

/**
 * Whether `claim` is `groups`, and Entra ID has left that claim out because the user has too many groups. The token then
 * lists the claim in `_claim_names`, or has the claim `hasgroups` if the token comes from the implicit flow.
 */
export function isGroupOverage(claims: Mapping, claim: string): boolean {
  if (claim !== 'groups' || claims[claim] !== undefined) return false;
  return memberOf(claims['_claim_names'], claim) !== undefined || claims['hasgroups'] !== undefined;
}
