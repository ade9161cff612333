// Identity providers that anybody can join. Their tokens prove who somebody is, but not that the person belongs here.

import type { OpenProvider } from '#proxy/common/contract/authentication.ts';
import { isSharedEntraHost } from './entra-id.ts';
import { jobIssuers } from './job-issuers.ts';

const openHosts =
  /^(?:accounts\.google\.com|(?:www|oauth2)\.googleapis\.com|(?:github|discord|slack|x|twitter)\.com|bitbucket\.org|huggingface\.co|appleid\.apple\.com|www\.(?:facebook|linkedin|amazon)\.com|id\.twitch\.tv|login\.(?:live|salesforce|yahoo)\.com)$/;
/** The tenant of personal Microsoft accounts, by its name and by its ID. */
const personalTenant = /^\/(?:consumers|9188040d-6c67-4c5b-b112-36a304b66dad)\//i;
/** These keys at Google belong to one service account, or to Firebase, whose tokens name one project as their audience. */
const serviceAccountKeys = /^https:\/\/www\.googleapis\.com\/(?:service_accounts|robot)\//;
/** This issuer sets the audience to the job's organisation. Tokens with a chosen audience come from `/oidc/v2`. */
const issuerWithOwnAudience = 'https://api.pulumi.com/oidc';

interface TokenSource {
  readonly issuer?: string | undefined;
  readonly jwksUrl?: string | undefined;
  readonly audiences?: readonly unknown[];
}

function isOpenHost(host: string): boolean {
  return openHosts.test(host) || jobIssuers.has(host);
}

/** The host of `url` if anybody can log in there, and otherwise null. */
export function openProviderOf(url = ''): string | null {
  const { hostname = '', pathname = '' } = URL.parse(url) ?? {};
  return isOpenHost(hostname) || (isSharedEntraHost(hostname) && personalTenant.test(pathname)) ? hostname : null;
}

/** The host of `url` if its keys also sign tokens for strangers. All tenants of Entra ID share their keys. */
export function sharedKeysOf(url = ''): string | null {
  const hostname = URL.parse(url)?.hostname ?? '';
  return isOpenHost(hostname) || isSharedEntraHost(hostname) ? hostname : null;
}

/** The host of an issuer that signs tokens for anybody, and otherwise null. Google also writes its issuer without a scheme. */
export function openIssuerOf(issuer: string): string | null {
  const url = issuer.includes('://') ? issuer : `https://${issuer}`;
  const { hostname = '', pathname = '' } = URL.parse(url) ?? {};
  return jobIssuers.get(hostname)?.ownPaths?.test(pathname) === true ? null : openProviderOf(url);
}

/**
 * The provider from which strangers can get accepted tokens, or null if there is no such provider. `issuer` decides if it is
 * set, and otherwise `jwksUrl` does. `path` is the place of these two fields in the filter.
 */
export function openTokenSourceOf(
  { issuer = '', jwksUrl = '', audiences = [] }: TokenSource,
  path: string,
): OpenProvider | null {
  if (issuer === '' && serviceAccountKeys.test(jwksUrl)) return null;
  if (issuer === issuerWithOwnAudience && audiences.length > 0) return null;
  const host = issuer === '' ? sharedKeysOf(jwksUrl) : openIssuerOf(issuer);
  if (host === null) return null;
  const hasTenants = issuer === '' && isSharedEntraHost(host);
  return {
    field: `${path}.${issuer === '' ? 'jwksUrl' : 'issuer'}`,
    host,
    hasTenants,
    ownerClaim: jobIssuers.get(host)?.ownerClaims[0],
  };
}
