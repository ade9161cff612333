// Masks the credentials in the queries of URLs, before a URL is logged or shown.

import { decodeEscapes } from '../paths/decoded-path.ts';
import { isCredentialName } from './credential-names.ts';

/** Names that only queries use: of Azure's and S3's signed URLs, OAuth, CAS and SAML. */
const queryCredential = /^(?:sig|pwd|pass|ticket|AWSAccessKeyId|client_assertion|id_token_hint|SAMLResponse)$/i;

/** Escaped separators are those of a URL within a value, such as the page to which a login returns. */
const parameterStart = /([?&;]|%3F|%26)((?:[\w.[\]-]|%(?!3[DF]|26)[\dA-F]{2}){1,128})(?:=|%3D)/gi;
const valueEnd = /[&\s]|$/g;
const nestedValueEnd = /[&\s]|%26|$/g;

/** OAuth's authorization code comes with a `state`. Without one, `code` is more likely that of a country or a product. */
const oauthState = /(?:[?&]|%3F|%26)state(?:=|%3D)/i;

/** `text` is a request target, or any text with URLs. `names` are further parameters that hold credentials. */
export function maskCredentialParameters(text: string, names: readonly string[] = noNames): string {
  const query = text.indexOf('?');
  if (query === -1) return text;
  let masked = '';
  let copied = 0;
  let isOAuth: boolean | undefined;
  parameterStart.lastIndex = query;
  for (let found = parameterStart.exec(text); found !== null; found = parameterStart.exec(text)) {
    const [, separator = '', sent = ''] = found;
    const name = sent.includes('%') ? decodeEscapes(sent) : sent;
    const isCode = name === 'code' && (isOAuth ??= oauthState.test(text));
    if (!isCode && !names.includes(name) && !isCredentialParameter(name)) continue;
    const end = separator.length === 1 ? valueEnd : nestedValueEnd;
    const start = (end.lastIndex = parameterStart.lastIndex);
    const stop = end.exec(text)?.index ?? text.length;
    // An empty value stays visible, because it explains a refusal.
    if (stop === start) continue;
    masked += `${text.slice(copied, start)}***`;
    parameterStart.lastIndex = copied = stop;
  }
  return masked + text.slice(copied);
}

const noNames: readonly string[] = [];

/** Frameworks write the members of an object as `user[password]`. */
export function isCredentialParameter(name: string): boolean {
  if (name.includes('[')) return name.split(/[[\]]/).some(isCredentialName);
  return isCredentialName(name) || queryCredential.test(name);
}
