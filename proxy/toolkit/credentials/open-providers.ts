// Identity providers that anybody can join. Their tokens prove who somebody is, but not that the person belongs here.

const openHosts =
  /^(?:accounts\.google\.com|(?:www|oauth2)\.googleapis\.com|(?:github|gitlab|discord|slack|x|twitter)\.com|token\.actions\.githubusercontent\.com|bitbucket\.org|codeberg\.org|huggingface\.co|appleid\.apple\.com|www\.(?:facebook|linkedin|amazon)\.com|id\.twitch\.tv|login\.(?:live|salesforce|yahoo)\.com)$/;
const entraHosts = /^login\.(?:microsoftonline\.com|microsoft\.com|windows\.net)$/;
/** The tenant of personal Microsoft accounts, by its name and by its ID. */
const personalTenant = /^\/(?:consumers|9188040d-6c67-4c5b-b112-36a304b66dad)\//i;

/** The host of `url` if anybody can log in there, and otherwise null. */
export function openProviderOf(url = ''): string | null {
  const { hostname = '', pathname = '' } = URL.parse(url) ?? {};
  return openHosts.test(hostname) || (entraHosts.test(hostname) && personalTenant.test(pathname)) ? hostname : null;
}

/** The host of `url` if its keys also sign tokens for strangers. All tenants of Entra ID share their keys. */
export function sharedKeysOf(url = ''): string | null {
  const hostname = URL.parse(url)?.hostname ?? '';
  return openHosts.test(hostname) || entraHosts.test(hostname) ? hostname : null;
}
