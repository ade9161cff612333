// Asks one operator to sign a public key. The operator is verified as for the push stream.

import { encodeMessage, MessageDecoder } from '#proxy/common/contract/framing.ts';
import { signingPath, signingResponse, type SigningResponse } from '#proxy/common/contract/mesh-identity.ts';
import { operatorName } from '#proxy/common/contract/messages.ts';
import { connectHttp2 } from '#proxy/common/process/http2-client.ts';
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
  const { address, ca, token, headers, publicKey, signal } = call;
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Signed>();
  const fail = (reason: string): void => reject(new Error(reason));
  const stop = (): void => fail('stopping');
  const client = connectHttp2(`https://${address}`, { ca, servername: operatorName });
  const late = setTimeout(() => fail('the operator does not answer'), timeoutMs);
  signal.addEventListener('abort', stop);
  try {
    client.session.on('error', reject);
    const stream = client.session.request({
      ...headers,
      ':method': 'POST',
      ':path': signingPath,
      authorization: `Bearer ${token}`,
    });
    const decoder = new MessageDecoder(signingResponse, 64 * 1024);
    stream.on('error', (error: Error) => reject(error.cause ?? error));
    stream.on('close', () => fail('the operator has closed the stream'));
    stream.on('response', ({ ':status': status = 0 }) => {
      if (status !== 200) fail(refusals[status] ?? `the operator answered ${status}`);
    });
    stream.on('data', (chunk: Buffer) => {
      try {
        for (const response of decoder.push(chunk)) {
          if (response.type === 'signed') resolve(response);
          else fail(response.reason);
        }
      } catch (error) {
        reject(error);
      }
    });
    const request = { type: 'sign', publicKey };
    stream.write(encodeMessage(request));
    return await promise;
  } finally {
    clearTimeout(late);
    signal.removeEventListener('abort', stop);
    client.destroy();
  }
}
