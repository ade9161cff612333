// What the operator stores for ACME: one record for each account and each certificate, as JSON with a version.

import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';

/** The JSON texts of the records, by name. All replicas read them, and only the leader writes. */
export interface Storage {
  /** The file or Secret that holds a record, for error messages. */
  readonly describeLocation: (name: string) => string;
  readonly texts: ReadonlyMap<string, string>;
  /** Why nothing can be stored now; null if it can. */
  readonly trouble: string | null;
  /** Null deletes the record. Rejects if another replica has changed it. */
  write(name: string, text: string | null): Promise<void>;
}

/** Called with the names of changed records. */
export type StorageListener = (names: readonly string[]) => void;

const version = z.literal(1);

export const accountRecord = z.object({
  version,
  key: z.string(),
  url: z.string().optional(),
  email: z.string().optional(),
});

const challenge = z.object({
  type: z.enum(['http-01', 'tls-alpn-01', 'dns-01']),
  token: z.string(),
  keyAuthorization: z.string(),
});
export type Challenge = z.infer<typeof challenge>;

/** Times are milliseconds since 1970. */
export const certificateRecord = z.object({
  version,
  name: z.string(),
  issued: z
    .object({
      certificate: z.string(),
      key: z.string(),
      /** The CA's directory URL and the profile, from `issuerOf`. */
      issuer: z.string(),
      at: z.number(),
      notBefore: z.number(),
      notAfter: z.number(),
      /** The time of renewal that the CA suggests, and when to ask again. */
      suggestedAt: z.number().optional(),
      askAt: z.number(),
    })
    .optional(),
  /** The open order. Its private key is stored before the order is placed, so that a restart cannot lose it. */
  order: z
    .object({
      issuer: z.string(),
      key: z.string(),
      url: z.string().optional(),
      challenge: challenge.optional(),
      /** The URL of the account that has placed it. */
      account: z.string().optional(),
      expiresAt: z.number().optional(),
      /** Attempts in a row in which the CA did not know the order, or rejected a request about it. */
      denials: z.number().optional(),
    })
    .optional(),
  failure: z
    .object({
      message: z.string(),
      /** `refusals` counts consecutive orders that the CA refused, and `outages` consecutive attempts with other errors. */
      refusals: z.number(),
      outages: z.number(),
      retryAt: z.number(),
      /** A digest of the manager's configuration. If that changes, `retryAt` is void. Absent after a `Retry-After`. */
      settings: z.string().optional(),
      /** Set after a `Retry-After`: the directory URL and the external account. `retryAt` holds until one of them changes. */
      account: z.string().optional(),
      /** Until then, the account places no order for any name. */
      accountRetryAt: z.number().optional(),
      /** A challenge of our own, which the proxies answer during the wait (probes.ts). */
      probe: challenge.optional(),
      /** The attempts that probes have caused: their number, the time of the last one, and the `retryAt` that it preceded. */
      early: z.object({ attempts: z.number(), at: z.number(), regularAt: z.number() }).optional(),
    })
    .optional(),
});
export type CertificateRecord = z.infer<typeof certificateRecord>;
export type Issued = NonNullable<CertificateRecord['issued']>;

/** Undefined if there is none. Throws if it is unreadable, so that a newer version's record is never replaced. */
export function readRecord<T>(storage: Storage, name: string, schema: z.ZodType<T>): T | undefined {
  const text = storage.texts.get(name);
  if (text === undefined) return undefined;
  const { data } = schema.safeParse(tryJson(text));
  if (data === undefined)
    throw new Error(
      `${storage.describeLocation(name)} is damaged or from a newer version; restore or delete it, and restart`,
    );
  return data;
}
