// Signs mesh certificates on the push port. Every replica signs, so signing does not depend on the leader. A request
// contributes only its public key: the name comes from the verified token, and the lifetime from the settings.

import { createPublicKey, type KeyObject } from 'node:crypto';
import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { signingRequest, type SigningResponse } from '#proxy/common/contract/mesh-identity.ts';
import { issueWorkload } from '#proxy/common/primitives/crypto/certificate.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { StreamHandler } from '#operator/fleet/publish/stream-handler.ts';
import type { IdentityVerifier } from '#operator/fleet/publish/verifier.ts';
import { meshRootName, type MeshRoot } from './mesh-root.ts';

export interface SigningOptions {
  readonly verifier: IdentityVerifier;
  readonly root: MeshRoot;
  /** PEM: the operator's current CAs. */
  readonly operatorCa: () => string;
  readonly lifetimeMs: number;
  /** Milliseconds since 1970. */
  readonly now: () => number;
  readonly log: Log;
}

export interface SigningHandler extends StreamHandler {
  readonly counts: Readonly<Record<SigningResponse['type'] | 'busy', number>>;
}

/** `perPod` keeps a tenant from taking all of the `requests` that may be open at a time. */
export const signingBounds = { requests: 1024, perPod: 4, bytes: 4096, timeoutMs: 4_000 };
/** Certificates are backdated by a twentieth of their lifetime, up to this limit, for nodes whose clock is behind. */
const maxBackdateMs = 3_600_000;

export function signingHandler(options: SigningOptions): SigningHandler {
  const counts = { signed: 0, refused: 0, busy: 0 };
  /** The Pod of each open stream. */
  const open = new Map<object, string | undefined>();
  return {
    counts,
    verifier: options.verifier,
    paced: true,
    open({ meshId, pod }, outlet) {
      const own = pod === undefined ? 0 : [...open.values()].filter((uid) => uid === pod.uid).length;
      if (open.size >= signingBounds.requests || own >= signingBounds.perPod) {
        counts.busy++;
        return null;
      }
      open.set(outlet, pod?.uid);
      const decoder = new MessageDecoder(signingRequest, signingBounds.bytes);
      let asked = false;
      const closed = (): boolean => {
        clearTimeout(late);
        return open.delete(outlet);
      };
      const respond = (response: SigningResponse): void => {
        if (!closed()) return;
        counts[response.type]++;
        outlet.send(response);
        outlet.close();
      };
      const late = setTimeout(
        () => respond(refused(asked ? unavailable : 'the request has not arrived in time')),
        signingBounds.timeoutMs,
      );
      return {
        get over() {
          return asked || !open.has(outlet);
        },
        take(chunk) {
          const [request] = decoder.push(chunk);
          if (request === undefined) return;
          asked = true;
          void sign(meshId, request.publicKey, options).then(respond);
        },
        writable() {},
        closed,
        end: (reason) => respond(refused(reason)),
      };
    },
  };
}

const unavailable = 'the root of the mesh is not available; see the log of the operator';

/** Never rejects. */
async function sign(id: string | undefined, pem: string, options: SigningOptions): Promise<SigningResponse> {
  const { root, lifetimeMs, log } = options;
  if (id === undefined)
    return refused('no ServiceMesh lists this service; add it to `services` of one in its namespace');
  const publicKey = readPublicKey(pem);
  if (publicKey === null) return refused('`publicKey` is not an ECDSA P-256 public key in PEM format');
  try {
    const { issuing, chain, roots } = await root.signer();
    const now = options.now();
    // Certificate times have a resolution of one second.
    const end = Math.ceil((now + lifetimeMs) / 1000) * 1000;
    const validity = { from: new Date(now - Math.min(maxBackdateMs, lifetimeMs / 20)), to: new Date(end) };
    const certificate = issueWorkload(issuing, meshRootName, { id, publicKey, validity }) + chain;
    return { type: 'signed', certificate, roots, operatorCa: options.operatorCa(), validForMs: lifetimeMs };
  } catch (error) {
    log.error({ err: error }, 'cannot sign a mesh certificate');
    return refused(unavailable);
  }
}

function readPublicKey(pem: string): KeyObject | null {
  if (!pem.startsWith('-----BEGIN PUBLIC KEY-----')) return null;
  try {
    const key = createPublicKey(pem);
    return key.asymmetricKeyDetails?.namedCurve === 'prime256v1' ? key : null;
  } catch {
    return null;
  }
}

function refused(reason: string): SigningResponse {
  return { type: 'refused', reason };
}
