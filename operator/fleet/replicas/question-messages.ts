// How one replica queries the proxies of another. Any replica may send queries, over a separate stream with the same
// frames and the same token as reports to the leader:
//
//   ask{id} ─▶     ◀─ answer{id} for each proxy     ◀─ done{id}

import { z } from 'zod';

export const questionPath = '/easegress.peers.v1/questions';

/** The maximum number of concurrent queries from one replica to another. */
export const maxOpenQuestions = 256;

export const toAsked = z.object({ type: z.literal('ask'), id: z.int(), question: z.string(), input: z.unknown() });
export type ToAsked = z.infer<typeof toAsked>;

export const toAsker = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('answer'),
    id: z.int(),
    proxy: z.object({ proxy: z.string(), session: z.string(), build: z.string(), protocol: z.string() }),
    value: z.unknown(),
    /** Empty if there is a value. */
    error: z.string(),
  }),
  /** `error` is '' unless the replica did not query its proxies. */
  z.object({ type: z.literal('done'), id: z.int(), error: z.string() }),
]);
export type ToAsker = z.infer<typeof toAsker>;
