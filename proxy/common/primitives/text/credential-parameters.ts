// Masks the credentials in queries and in path parameters such as `;jsessionid=`, before a URL is logged or shown.

import { decodeEscapes } from '../paths/decoded-path.ts';
import { isCredentialName } from './credential-names.ts';
import { TextCache } from './text-cache.ts';

/** Names that only queries use: of Azure's and S3's signed URLs, OAuth, CAS and SAML. */
const queryCredential = /^(?:sig|pwd|pass|ticket|AWSAccessKeyId|client_assertion|SAMLResponse)$/i;

/** Session IDs, one-time passwords, and tokens such as Supabase's `token_hash`. */
const sessionOrToken = /session|sessid|token|^otp$/i;

/** A long code is a credential, as in ASP.NET's links that reset a password. Short ones are of countries or vouchers. */
const codeName = /code\]?$/i;
const minSecretCodeLength = 20;

/** Escaped separators are those of a URL within a value, such as the page to which a login returns. */
const parameterStart = /([?&;]|%3[BF]|%26)((?:[\w.[\]-]|%(?!3[BDF]|26)[\dA-F]{2}){1,128})(?:=|%3D)/gi;
const valueEnd = /[&\s]|$/g;
const nestedValueEnd = /[&\s]|%26|$/g;
const pathValueEnd = /[;/?\s]|$/g;

/** OAuth's authorization code comes with a `state`, and may be short. */
const oauthState = /(?:[?&]|%3F|%26)state(?:=|%3D)/i;

/** `text` is a request target, or any text with URLs. `names` are further parameters that hold credentials. */
export function maskCredentialParameters(text: string, names: readonly string[] = noNames): string {
  const query = text.indexOf('?');
  const semicolon = text.indexOf(';');
  if (query === -1 && semicolon === -1) return text;
  let masked = '';
  let copied = 0;
  let isOAuth: boolean | undefined;
  parameterStart.lastIndex = semicolon === -1 ? query : 0;
  for (let found = parameterStart.exec(text); found !== null; found = parameterStart.exec(text)) {
    const [, separator = '', sent = ''] = found;
    const isInPath = query === -1 || found.index < query;
    if (isInPath && separator !== ';') continue;
    const name = decoded(sent);
    if (harmlessNames.get(name) === true && !names.includes(name)) continue;
    const isCode = name === 'code' && (isOAuth ??= oauthState.test(text));
    const isSecret = isCode || names.includes(name) || isCredentialParameter(name);
    if (!isSecret && !codeName.test(name)) continue;
    const end = isInPath ? pathValueEnd : separator.length === 1 ? valueEnd : nestedValueEnd;
    const start = (end.lastIndex = parameterStart.lastIndex);
    const stop = end.exec(text)?.index ?? text.length;
    // An empty value stays visible, because it explains a refusal.
    if (stop === start || !(isSecret || isSecretCode(name, text.slice(start, stop)))) continue;
    masked += `${text.slice(copied, start)}***`;
    parameterStart.lastIndex = copied = stop;
  }
  return masked + text.slice(copied);
}

const noNames: readonly string[] = [];

/** Requests repeat the same few names, and each name would otherwise be matched against four expressions. */
const harmlessNames = new TextCache(512, (name) => !isCredentialParameter(name) && !codeName.test(name));

/** Frameworks write the members of an object as `user[password]`. */
export function isCredentialParameter(name: string): boolean {
  if (name.includes('[')) return name.split(/[[\]]/).some(isSecretName);
  return isSecretName(name) || queryCredential.test(name);
}

export function isSecretCode(name: string, value: string): boolean {
  return codeName.test(name) && decoded(value).length >= minSecretCodeLength;
}

function isSecretName(name: string): boolean {
  return isCredentialName(name) || sessionOrToken.test(name);
}

function decoded(text: string): string {
  return text.includes('%') ? decodeEscapes(text) : text;
}
