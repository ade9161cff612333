// Posts forms to an authorization server as a client with a secret (RFC 6749 2.3.1). A client is registered for one
// method of sending the secret, and discovery does not reveal which. Unless the spec names the method, both are
// therefore tried.

import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { explained } from '#proxy/common/primitives/net/outbound-errors.ts';
import type { ClientAuthMethod } from './oauth-client-schema.ts';
import type { ProviderCalls } from './provider-service.ts';

type Call = Omit<Parameters<ProviderCalls['ask']>[0], 'body'>;

export interface OAuthAnswer {
  readonly status: number;
  /** The body without a byte order mark. */
  readonly text: string;
  /** Empty unless the body is a JSON object. */
  readonly json: Mapping;
  /** The error code of RFC 6749 5.2, or ``. */
  readonly error: string;
}

interface Credentials {
  readonly id: string;
  readonly secret: string;
  readonly method: ClientAuthMethod | undefined;
}

const byteOrderMark = /^\uFEFF/;

export class OAuthClient {
  private readonly credentials: Credentials;
  private readonly outbound: ProviderCalls;
  private accepted: ClientAuthMethod | null = null;

  constructor(credentials: Credentials, outbound: ProviderCalls) {
    this.credentials = credentials;
    this.outbound = outbound;
  }

  /** `likely` is tried first, until the server has accepted the other method. */
  async post(call: Call, form: URLSearchParams, likely: ClientAuthMethod): Promise<OAuthAnswer> {
    const { method: configured } = this.credentials;
    const first = configured ?? this.accepted ?? likely;
    const answer = await this.send(call, form, first);
    // Some servers reject a client with 401 and a non-standard code. Others reject a token that way.
    const mayBeMethod =
      answer.error === 'invalid_client' ||
      (answer.status === 401 && answer.json['active'] !== false && !/^invalid_grant$|token/.test(answer.error));
    if (configured !== undefined || !mayBeMethod) return answer;
    const other = first === 'client_secret_post' ? 'client_secret_basic' : 'client_secret_post';
    const second = await this.send(call, form, other);
    if (second.status === 200 && second.error === '') this.accepted = other;
    return second.error === 'invalid_client' ? answer : second;
  }

  private send(call: Call, form: URLSearchParams, method: ClientAuthMethod): Promise<OAuthAnswer> {
    const { id, secret } = this.credentials;
    const fields = new URLSearchParams(form);
    if (method === 'client_secret_post') {
      fields.set('client_id', id);
      fields.set('client_secret', secret);
      return postForm(this.outbound, call, fields);
    }
    fields.delete('client_id');
    const Authorization = `Basic ${btoa(`${encodeURIComponent(id)}:${encodeURIComponent(secret)}`)}`;
    return postForm(this.outbound, { ...call, headers: { ...call.headers, Authorization } }, fields);
  }
}

/** Rejects only if there is no response. */
export async function postForm(outbound: ProviderCalls, call: Call, form: URLSearchParams): Promise<OAuthAnswer> {
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded', ...call.headers };
  const { status, body } = await outbound.ask({ ...call, headers, body: form.toString() }).catch((error: unknown) => {
    throw explained(error, call.signal);
  });
  const json = jsonObjectIn(body);
  return {
    status,
    text: body.replace(byteOrderMark, ''),
    json,
    error: typeof json['error'] === 'string' ? json['error'] : '',
  };
}

/** Empty unless the text is a JSON object. */
export function jsonObjectIn(text: string): Mapping {
  try {
    return mappingOf(JSON.parse(text.replace(byteOrderMark, '')));
  } catch {
    return {};
  }
}
