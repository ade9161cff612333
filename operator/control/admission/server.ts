// The admission webhook, which serves the API server's reviews over TLS. No way of authenticating the caller works in
// every cluster, so the path contains a secret that only the webhook configuration has (ca-bundle.ts). A caller on the
// plain path learns only about the object it sent, and gets a small share of the process's resources.
//
//   connection ─▶ body of at most 3.25 MiB, 16 MiB of all ─▶ review? ─▶ judge ─▶ answer
//                        413, 503                              400       500: the API server goes on without us
//
// Validation itself is in validate.ts, and sidecars are added by injection/inject.ts. Called by the composition root.

import { timingSafeEqual } from 'node:crypto';
import type { Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { fastify, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { tryJson, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { trackSockets } from '#proxy/common/process/http-server.ts';
import { UnverifiedConnections } from '#proxy/common/process/unverified-connections.ts';
import { certificateMs, oldestTls, unverifiedLimits } from '#proxy/common/process/unverified-limits.ts';
import { TimeShares, type TimeShare } from '#proxy/common/process/time-shares.ts';
import { bindServer } from '#proxy/common/process/machine.ts';
import { type AdmissionRequest, answerTo, readReview, type Verdict } from './review.ts';

export interface WebhookOptions {
  readonly address: Address;
  /** Called at startup, daily, and on renew(). */
  readonly certificate: () => KeyedCertificate;
  /** `proven` is true if the caller is the API server. */
  readonly validateAdmission: (request: AdmissionRequest, proven: boolean) => Verdict;
  /** Handles reviews of Pods. Absent if sidecar injection is off. */
  readonly inject?: (request: AdmissionRequest) => Verdict;
  /** The secret path segment below `webhookPath`, known only to the API server. */
  readonly proof: () => string;
  readonly clock: Clock;
  readonly log: Log;
  readonly bounds?: WebhookBounds;
}

/** Default limits on bytes and connections. A review holds an object twice, and etcd allows 1.5 MiB per object. */
export const webhookBounds = {
  body: 3.25 * 1024 * 1024,
  bodies: 16 * 1024 * 1024,
  connections: unverifiedLimits.connections,
};
export type WebhookBounds = typeof webhookBounds;

export interface WebhookCounts {
  allowed: number;
  denied: number;
  /** Requests that were not a review (400) or whose body was too large. */
  malformed: number;
  /** Requests rejected because of overload. */
  shed: number;
  /** Admitted without validation, because the namespace's time budget or the global one was used up. */
  unjudged: number;
  /** Internal errors. */
  failed: number;
  /** Total validation time in milliseconds. */
  validationMs: number;
}

export interface Webhook extends AsyncDisposable {
  readonly port: number;
  readonly counts: Readonly<WebhookCounts>;
  readonly unverifiedSockets: Readonly<UnverifiedConnections>;
  /** Reloads the certificate without closing connections. */
  renew(): void;
}

/** The unauthenticated path. The API server appends a secret segment. */
export const webhookPath = '/validate';
/** Only served with the secret segment, because the response reveals the operator's settings. */
export const injectionPath = '/inject';

/** Resolves once the server is listening. */
export async function startWebhook(options: WebhookOptions): Promise<Webhook> {
  const { address, certificate, clock, bounds = webhookBounds } = options;
  const counts: WebhookCounts = {
    allowed: 0,
    denied: 0,
    malformed: 0,
    shed: 0,
    unjudged: 0,
    failed: 0,
    validationMs: 0,
  };
  const issued = certificate();
  const server = fastify({
    logger: false,
    bodyLimit: bounds.body,
    forceCloseConnections: true,
    // The API server keeps idle connections for 90 s. Closing one first would force it to retry.
    keepAliveTimeout: 120_000,
    https: {
      cert: issued.certificate,
      key: issued.key,
      minVersion: oldestTls,
      handshakeTimeout: unverifiedLimits.stepMs,
      headersTimeout: unverifiedLimits.stepMs,
      requestTimeout: 2 * unverifiedLimits.stepMs,
      connectionsCheckingInterval: 1_000,
    },
  });
  const destroySockets = trackSockets(server.server);
  const unverifiedSockets = new UnverifiedConnections(server.server, bounds.connections);
  // A failed handshake is the client's problem, so it is only counted.
  server.server.on('tlsClientError', () => counts.malformed++);
  answerReviews(server, { ...options, bounds, counts, unverifiedSockets });
  const renew = (): void => {
    const { certificate: cert, key } = certificate();
    server.server.setSecureContext({ cert, key, minVersion: oldestTls });
  };
  let cancel = (): void => undefined;
  const daily = (): void => {
    cancel = clock.timer(certificateMs, () => {
      renew();
      daily();
    });
  };
  await bindServer(address.host, (host) => server.listen({ host, port: address.port }));
  daily();
  const { port } = server.server.address() as AddressInfo;
  options.log.info({ port }, 'listening for admission reviews');
  return {
    port,
    counts,
    unverifiedSockets,
    renew,
    async [Symbol.asyncDispose]() {
      cancel();
      destroySockets();
      await server.close();
    },
  };
}

/** A typical review takes about a millisecond, and the largest possible one a few hundred. */
const shares = {
  strangers: { burstMs: 1_000, share: 0.1, leastMs: 1 },
  namespace: { burstMs: 5_000, share: 0.25, leastMs: 1 },
  /** The budget of all namespaces, which no single one can exhaust. The rest is for work that proxies await. */
  all: { burstMs: 6_000, share: 0.5, leastMs: 0 },
} satisfies Record<string, TimeShare>;

/** Bytes. Merely parsing a larger review takes noticeable time. */
const shortReview = 64 * 1024;

function unjudged(whose: string): Verdict {
  const warning = `not validated, because validating objects of ${whose} has taken too long; the conditions of the object will show any errors`;
  return { errors: [], warnings: [warning] };
}

type Answering = Pick<WebhookOptions, 'validateAdmission' | 'inject' | 'log' | 'proof'> & {
  readonly bounds: WebhookBounds;
};

function answerReviews(
  server: FastifyInstance<Server>,
  { validateAdmission, inject, log, proof, bounds, counts, unverifiedSockets, clock }: Answering & AnsweringCounts,
): void {
  const held = { proven: 0, strangers: 0 };
  const strangers = new TimeShares(() => clock.now(), shares.strangers, 1);
  const namespaces = new TimeShares(() => clock.now(), shares.namespace);
  const all = new TimeShares(() => clock.now(), shares.all, 1);
  const isProven = ({ params }: FastifyRequest): boolean =>
    sameText((params as { readonly proof?: string }).proof ?? '', proof());
  server.addHook('onRequest', async (request, reply) => {
    const proven = isProven(request);
    const of = proven ? 'proven' : 'strangers';
    // The API server keeps its connection no matter how many other clients connect.
    if (proven) unverifiedSockets.vouch(request.socket);
    // Reserve before reading the body. Without a declared length, assume the maximum.
    const bytes = Math.min(Number(request.headers['content-length'] ?? bounds.body) || 0, bounds.body);
    const maxBytes = proven ? bounds.bodies : bounds.bodies / 4;
    // A Pod must not lose its sidecar because validation has used up its time.
    const mayWait = bytes > shortReview && !request.url.startsWith(injectionPath);
    const late = proven ? mayWait && !all.mayAsk('') : !strangers.mayAsk('');
    if (held[of] + bytes > maxBytes || late) {
      counts.shed++;
      await reply.code(503).send({ error: 'too many concurrent reviews' });
      return;
    }
    held[of] += bytes;
    // Release however the request ends, including when the caller disconnects.
    reply.raw.once('close', () => void (held[of] -= bytes));
  });
  server.setErrorHandler(async (error: { statusCode?: number }, _request, reply) => {
    const status = error.statusCode ?? 500;
    if (status < 500) counts.malformed++;
    else {
      counts.failed++;
      log.error({ err: error }, 'cannot answer an admission review');
    }
    await reply
      .code(status)
      .send({ error: status < 500 ? 'the request is not an AdmissionReview' : 'internal error of the webhook' });
  });
  // Parse the body where the cost can be measured. Keys such as `__proto__` are ordinary fields here.
  server.removeContentTypeParser('application/json');
  server.addContentTypeParser(
    'application/json',
    { parseAs: 'string' },
    async (_request: unknown, body: string) => body,
  );
  const answer = (request: FastifyRequest, reply: FastifyReply): unknown => {
    const proven = isProven(request);
    const begun = clock.now();
    let namespace = '';
    try {
      const review = readReview(tryJson(textOf(request.body)) ?? null);
      if (review === null) {
        counts.malformed++;
        return reply.code(400).send({ error: 'expected an AdmissionReview of admission.k8s.io/v1 with a request' });
      }
      ({ namespace } = review);
      const late = !namespaces.mayAsk(namespace) ? 'this namespace' : all.mayAsk('') ? '' : 'all namespaces';
      if (proven && late !== '') {
        counts.unjudged++;
        return reply.send(answerTo(review, unjudged(late)));
      }
      const verdict = validateAdmission(review, proven);
      if (verdict.errors.length === 0) counts.allowed++;
      else counts.denied++;
      return reply.send(answerTo(review, verdict));
    } finally {
      const ms = clock.now() - begun;
      counts.validationMs += ms;
      if (proven) {
        namespaces.take(namespace, ms);
        all.take('', ms);
      } else strangers.take('', ms);
    }
  };
  server.post(webhookPath, answer);
  server.post(`${webhookPath}/:proof`, answer);
  if (inject === undefined) return;
  server.post(`${injectionPath}/:proof`, (request, reply) => {
    const review = isProven(request) ? readReview(tryJson(textOf(request.body)) ?? null) : null;
    if (review !== null) return reply.send(answerTo(review, inject(review)));
    counts.malformed++;
    return reply.code(400).send({ error: 'expected an AdmissionReview of admission.k8s.io/v1 from the API server' });
  });
}

interface AnsweringCounts {
  readonly counts: WebhookCounts;
  readonly unverifiedSockets: UnverifiedConnections;
  readonly clock: Clock;
}

/** The timing of this comparison reveals only the secret's length. */
function sameText(text: string, secret: string): boolean {
  const [a, b] = [Buffer.from(text), Buffer.from(secret)];
  return secret !== '' && a.length === b.length && timingSafeEqual(a, b);
}
