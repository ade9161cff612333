// Proves control of a name to the CA (RFC 8555 7.5 and 8). It can be repeated at any point of an earlier attempt.

import { z } from 'zod';
import type { ChallengeType } from '../compile/certificates.ts';
import { AcmeError, type AcmeResponse, parseResponse, poll } from './client.ts';
import { OrderRefusedError } from './failures.ts';

const challengeSchema = z.object({
  type: z.string(),
  url: z.string(),
  status: z.string(),
  token: z.string().optional(),
  error: z.looseObject({}).optional().catch(undefined),
});
const authorizationSchema = z.object({ status: z.string(), challenges: z.array(challengeSchema).default([]) });
type Authorization = z.infer<typeof authorizationSchema>;

interface Solver {
  readonly post: (url: string, payload?: object) => Promise<AcmeResponse>;
  readonly signal: AbortSignal;
  /** The challenge types that the AutoCertManager allows, in order of preference. */
  readonly types: readonly ChallengeType[];
  /** The challenge type that the previous attempt at this order used. */
  readonly previousType: ChallengeType | undefined;
  /** Resolves when the CA can find the response to the challenge. */
  readonly present: (type: ChallengeType, token: string) => Promise<void>;
}

/** When a challenge is retried, it may still show the previous error. Errors are ignored for this long. */
const revalidationMs = 5000;

/** Resolves when the authorization is valid. */
export async function authorize(url: string, solver: Solver): Promise<void> {
  const { post, signal } = solver;
  const first = parseResponse(authorizationSchema, await post(url));
  if (isValid(first)) return;
  const chosen = chooseChallenge(first, solver);
  await solver.present(chosen.type, chosen.token);
  const isRetry = chosen.error !== undefined;
  if (chosen.status === 'pending' || isRetry) await post(chosen.url, {});
  const trustErrorAt = isRetry ? performance.now() + revalidationMs : 0;
  for await (const state of poll(() => post(url), authorizationSchema, signal)) {
    if (isValid(state)) return;
    // step-ca notes a failed connection, and leaves the challenge pending until it is asked again (RFC 8555 8.2).
    const error = state.challenges.find(({ type }) => type === chosen.type)?.error;
    if (error !== undefined && performance.now() >= trustErrorAt) throw new AcmeError(error);
  }
}

/** The CA's reason for an invalid order is usually on a challenge. */
export function challengeError(authorization: AcmeResponse): object | undefined {
  return parseResponse(authorizationSchema, authorization).challenges.find(({ error }) => error !== undefined)?.error;
}

/**
 * Returns false while the authorization is pending, and throws if it has failed. step-ca leaves an authorization
 * pending even if its challenge is invalid.
 */
function isValid({ status, challenges }: Authorization): boolean {
  if (status === 'valid') return true;
  const failed = challenges.find((each) => each.status === 'invalid');
  if (failed === undefined && (status === 'pending' || status === 'processing')) return false;
  const error = failed?.error ?? challenges.find((each) => each.error !== undefined)?.error;
  throw new OrderRefusedError(error ?? { detail: `the authorization is ${failed?.status ?? status}` });
}

/** Keeps the challenge of the previous attempt, unless it has failed and the CA is no longer validating it. */
function chooseChallenge({ challenges }: Authorization, { types, previousType }: Solver) {
  const usable = types.flatMap((type) =>
    challenges.flatMap(({ token = '', ...each }) =>
      each.type === type && /^[\w-]{1,512}$/.test(token) ? [{ ...each, type, token }] : [],
    ),
  );
  const index = usable.findIndex(({ type }) => type === previousType);
  const former = usable[index];
  const hasFailed = former?.status === 'pending' && former.error !== undefined;
  const chosen = (hasFailed ? usable[index + 1] : former) ?? usable[0];
  if (chosen !== undefined) return chosen;
  throw new OrderRefusedError({ detail: `use ${challenges.map(({ type }) => type).join(' or ')} for this name` });
}
