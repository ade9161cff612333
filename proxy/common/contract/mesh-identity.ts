// Identities of the mesh: their names, their fields in units, and the request by which a proxy gets its certificate. The
// key and the certificate belong to the process and are never part of a unit, so all instances of a service share a view.

import { z } from 'zod';

const trustDomain = 'spiffe://cluster.local';

/** The SPIFFE ID of the sidecars that run with this ServiceAccount. */
export function workloadId(namespace: string, serviceAccount: string): string {
  return `${trustDomain}/ns/${namespace}/sa/${serviceAccount}`;
}

/** The SPIFFE ID of the gateway's proxies. No ServiceAccount can have it. */
export const gatewayId = `${trustDomain}/gateway`;

/** Stands for a caller without a certificate. */
export const anonymousCaller = '';

export const sidecarTokenAudience = 'easegress-mesh';

/**
 * Callers connect to the application's own port, so that NetworkPolicies keep their meaning. The server name tells the
 * sidecar there that the TLS is that of the mesh, and what is inside.
 */
export const meshServerNames = { http: 'http.mesh.invalid', tcp: 'tcp.mesh.invalid' } as const;

/**
 * The first byte from the receiver of a `tcp` connection: it admits the caller, and has reached its application. The
 * caller sends nothing before, so it can still try another Pod.
 */
export const tunnelAccepted = 1;

export const meshFields = {
  /** An `http` listener accepts the mesh's mutual TLS. `permissive` also accepts cleartext. */
  listener: z.enum(['permissive', 'strict']).optional(),
  /** For a path: it matches only callers with one of these SPIFFE IDs. Other requests fall through to later paths. */
  callers: z.array(z.string()).optional(),
  /** For an upstream's TLS: it presents the certificate of the process, and trusts only the mesh roots. */
  upstream: z.literal(true).optional(),
};

/** `tls` of an upstream whose servers must have one of these IDs. Their scheme must be `https`. */
export function meshUpstreamTls(ids: readonly string[]) {
  return { verify: true, ca: '', certificate: '', key: '', mesh: true as const, subjectAltNames: [...ids] };
}

/** On the push port. The stream carries one request and one response, framed like push messages. */
export const signingPath = '/mesh/v1/certificate';

/** Other fields are ignored: the verified token alone determines the content of the certificate. */
export const signingRequest = z.object({
  type: z.literal('sign'),
  /** PEM, ECDSA P-256. */
  publicKey: z.string().max(1024),
});

export const signingResponse = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('signed'),
    /** PEM: the leaf, then its chain. */
    certificate: z.string(),
    /** PEM: the roots of the mesh. There are two during a rotation. */
    roots: z.string(),
    /** PEM: the current CAs of the operator. */
    operatorCa: z.string(),
    /** Relative, so that the clocks need not agree. */
    validForMs: z.number().positive(),
  }),
  z.object({ type: z.literal('refused'), reason: z.string() }),
]);
export type SigningResponse = z.infer<typeof signingResponse>;

/** What a process needs for mutual TLS, all as PEM. */
export interface MeshCredentials {
  readonly certificate: string;
  /** Secret. */
  readonly key: string;
  readonly roots: string;
}
