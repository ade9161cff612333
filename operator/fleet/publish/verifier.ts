// Authenticates the peer of a push connection, with one interface for token files and ServiceAccount tokens. Only this
// result determines what a session may see, never the proxy's own claims.

export interface VerifiedIdentity {
  readonly name: string;
  /** Audiences whose listeners it may see. */
  readonly audiences: readonly string[];
  /** How long the identity stays valid; null = for the whole connection. */
  readonly validForMs: number | null;
  /** The peer's Pod, in a cluster. */
  readonly pod?: PodIdentity;
  /** Only from a verifier that accepts any ServiceAccount. */
  readonly serviceAccount?: string;
  /** The SPIFFE ID that it may get a certificate for. */
  readonly meshId?: string;
}

export interface PodIdentity {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface TokenPeer {
  readonly address: string;
  /** The `<namespace>/<service>` that a sidecar claims to belong to. Unverified. */
  readonly service?: string;
}

export interface IdentityVerifier {
  /** Resolves with null if the token is refused. Rejects only if verification could not be completed. */
  verify(token: string, peer: TokenPeer): Promise<VerifiedIdentity | null>;
}
