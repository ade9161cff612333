// Sign-in in a cluster. The user's token goes to the API server, which determines who they are and what they may read.
// The operator uses none of its own permissions for this, and never impersonates. If the API server is down, nothing is
// shown.

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { ApiError, createApiClient, type ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Cluster } from '#operator/kubernetes/client/cluster.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { TaskQueue } from '#proxy/common/primitives/task-queue.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { ClusterRights, type Review } from './cluster-rights.ts';
import { consoleLimits } from '../limits.ts';
import type { SignIn, Viewer } from './viewer.ts';

type Caller = Viewer & Pick<ClusterRights, 'mayUpdate'>;

/** How long a revoked token or permission can still work. */
export const rememberMs = 30_000;
const maxViewers = 512;
const reviewMs = 5_000;

const identity = z.object({ status: z.object({ userInfo: z.object({ username: z.string() }) }) });

export class TokenSignIn implements SignIn, Disposable {
  readonly method = 'token';
  private readonly client: ApiClient;
  private readonly proxyNamespace: string;
  private readonly kinds: Kinds;
  /** The cache's `ttl` frees memory. `until` also ends an entry if the machine has slept. */
  private readonly viewers = new LRUCache<string, { caller: Caller; until: Expiry }>({
    max: maxViewers,
    ttl: rememberMs,
    ttlAutopurge: true,
  });
  private readonly checking = new Map<string, Promise<Caller | null>>();
  // Unknown tokens have their own queue, so that they cannot delay the reviews of known tokens.
  private readonly signIns = new TaskQueue(4, consoleLimits.waitingTokens);
  private readonly reviews = new TaskQueue(16, 8 * maxViewers);

  constructor(cluster: Cluster, proxyNamespace: string, kinds: Kinds) {
    this.kinds = kinds;
    this.proxyNamespace = proxyNamespace;
    // With the operator's client certificate or impersonation headers, the API server would review the operator instead
    // of the user.
    const access: Cluster['access'] = async () => ({
      ...(await cluster.access()),
      certificate: '',
      key: '',
      token: '',
    });
    const { server, serverName, insecure, namespace, proxy = '' } = cluster;
    this.client = createApiClient({ server, serverName, insecure, namespace, proxy, access, forget: () => {} });
  }

  redeem(): string {
    throw new Refusal(401, 'This console has no links. Enter a token of the cluster, or run `easegress console`.');
  }

  viewerOf(token: string): Promise<Caller | null> {
    const key = sha256Hex(token);
    const known = this.viewers.get(key);
    if (known !== undefined && !hasExpired(known.until)) return Promise.resolve(known.caller);
    const check = this.checking.get(key) ?? this.check(token, key).finally(() => this.checking.delete(key));
    this.checking.set(key, check);
    return check;
  }

  [Symbol.dispose](): void {
    this.viewers.clear();
    this.client[Symbol.dispose]();
  }

  private async check(token: string, key: string): Promise<Caller | null> {
    try {
      const answer = await this.signIns.run(() => this.ask(token, 'authentication.k8s.io', 'SelfSubjectReview'));
      const review: Review = (kind, spec) =>
        this.reviews.run(() => this.ask(token, 'authorization.k8s.io', kind, spec));
      const rights = new ClusterRights(review, this.proxyNamespace, this.kinds);
      const viewer: Caller = {
        name: identity.parse(answer).status.userInfo.username,
        rights: (scopes) => rights.of(scopes),
        mayUpdate: (object) => rights.mayUpdate(object),
      };
      this.viewers.set(key, { caller: viewer, until: expiryIn(rememberMs) });
      return viewer;
    } catch (error) {
      if (error instanceof Refusal && error.status === 401) return null;
      throw error;
    }
  }

  private async ask(token: string, group: string, kind: string, spec?: object): Promise<unknown> {
    try {
      return await this.client.request({
        method: 'POST',
        path: `/apis/${group}/v1/${kind.toLowerCase()}s`,
        body: { apiVersion: `${group}/v1`, kind, spec },
        token,
        signal: AbortSignal.timeout(reviewMs),
      });
    } catch (error) {
      const status = error instanceof ApiError ? error.status : 0;
      if (status === 401) throw new Refusal(401, 'The API server does not accept this token. Sign in again.');
      if (status === 403) throw new Refusal(403, `You may not create a ${kind}. Ask for the role system:basic-user.`);
      throw new Refusal(503, 'The API server does not answer, so your permissions cannot be checked. Try again.');
    }
  }
}
