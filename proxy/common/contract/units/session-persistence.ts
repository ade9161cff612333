// The form that `sessionPersistence` of a Gateway API route (GEP-1619) has in units. A token in a cookie or header
// names a backend of the rule and one endpoint of that backend. The router keeps the session on that backend, and the
// upstream keeps it on that endpoint.

import { z } from 'zod';

/** Identifies a backend among those of its rule. */
const backendId = z.string().regex(/^[0-9a-f]{8}$/);

const tokenPlace = {
  in: z.enum(['cookie', 'header']),
  /** The name of a header is in lower case. */
  name: z.string().regex(/^[\w!#$%&'*+.^`|~-]+$/),
  /**
   * If set, sessions use this name. `name` then depends on the position of the rule, and is only read, so that sessions
   * whose cookie or header has that name continue.
   */
  stableName: z
    .string()
    .regex(/^[\w-]+$/)
    .optional(),
  /** The backends that have no Pods. Their sessions have ended. */
  ended: z.array(backendId).optional(),
};

/** The session settings of an upstream. */
export const persistenceContent = z.strictObject({
  ...tokenPlace,
  backend: backendId,
  /** Milliseconds after which a session ends; 0 = never. */
  timeout: z.number().int().min(0),
  /** Attributes of the cookie, such as `; Path=/; HttpOnly`. */
  attributes: z.string().regex(/^[ -~]*$/),
});
export type PersistenceContent = z.infer<typeof persistenceContent>;

/**
 * The session settings of one path in a weighted split. The path takes all sessions of the backend `own`, and leaves
 * the sessions of the backends in `later` to the paths that follow.
 */
export const shareSessions = z.strictObject({
  ...tokenPlace,
  own: backendId.nullable(),
  later: z.array(backendId),
  /** The probability that the path takes a session of an `ended` backend. */
  chanceAgain: z.number().min(0).max(1).optional(),
});
export type ShareSessions = z.infer<typeof shareSessions>;
