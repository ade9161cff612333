// Asks one operator to sign a public key. The operator is verified as for the push stream.

import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { signingPath, signingResponse, type SigningResponse } from '#proxy/common/contract/mesh-identity.ts';
import { PushStream } from '#proxy/common/process/push-client.ts';
import { refusedSidecar } from '#proxy/runtime/sources/stream.ts';

export type Signed = Extract<SigningResponse, { type: 'signed' }>;

export interface SigningCall {
  /** `host:port`. */
  readonly address: string;
  readonly ca: string;
  readonly token: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly publicKey: string;
  readonly signal: AbortSignal;
}

const timeoutMs = 5_000;
const refusals: Readonly<Record<number, string>> = {
  401: refusedSidecar,
  404: 'the operator has no mesh; set `mesh.enabled` in the chart',
};

/** Rejects with a reason for the log. */
export async function requestCertificate(call: SigningCall): Promise<Signed> {
  call.signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Signed>();
  const stream: PushStream<SigningResponse> = new PushStream({
    ...call,
    path: signingPath,
    decoder: new MessageDecoder(signingResponse, 64 * 1024),
    peer: 'the operator',
    explain: (fault) => (typeof fault === 'number' ? refusals[fault] : undefined),
    take: (response) => (response.type === 'signed' ? resolve(response) : stream.end(response.reason)),
    ended: (reason) => reject(new Error(reason)),
  });
  const late = setTimeout(() => stream.end('the operator does not answer'), timeoutMs);
  const request = { type: 'sign', publicKey: call.publicKey };
  stream.send(request);
  return promise.finally(() => {
    clearTimeout(late);
    stream.end('done');
  });
}
