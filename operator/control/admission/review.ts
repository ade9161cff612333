// The parts of the AdmissionReview request and response (admission.k8s.io/v1) that the webhook uses.

import { z } from 'zod';
import { boundedWarnings } from './warning-text.ts';

const mapping = z.custom<Readonly<Record<string, unknown>>>(
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
);

const reviewSchema = z.object({
  apiVersion: z.literal('admission.k8s.io/v1'),
  kind: z.literal('AdmissionReview'),
  request: z.object({
    uid: z.string().min(1).max(253),
    kind: z.object({ group: z.string(), version: z.string(), kind: z.string() }),
    subResource: z.string().default(''),
    operation: z.enum(['CREATE', 'UPDATE', 'DELETE', 'CONNECT']),
    name: z.string().default(''),
    namespace: z.string().default(''),
    object: mapping.nullish(),
    oldObject: mapping.nullish(),
  }),
});

export type AdmissionRequest = z.infer<typeof reviewSchema>['request'];

/** Returns null if the body is not a supported review. */
export function readReview(body: unknown): AdmissionRequest | null {
  const read = reviewSchema.safeParse(body);
  return read.success ? read.data.request : null;
}

export interface Cause {
  /** Field; `` for the object as a whole. */
  readonly field: string;
  readonly message: string;
  readonly reason: string;
}

export interface Verdict {
  /** Empty if the object is admitted. */
  readonly errors: readonly Cause[];
  readonly warnings: readonly string[];
  /** Status of a denial. Default: 422. */
  readonly code?: 400;
  /** Changes to an admitted object. */
  readonly patch?: readonly PatchOperation[];
}

export interface PatchOperation {
  readonly op: 'add' | 'replace';
  readonly path: string;
  readonly value: unknown;
}

export const admitted: Verdict = { errors: [], warnings: [] };

export function answerTo({ uid, kind, name }: AdmissionRequest, verdict: Verdict): unknown {
  const { errors, warnings, code = 422, patch = [] } = verdict;
  const about = { group: kind.group, kind: kind.kind, name };
  const status = {
    status: 'Failure',
    code,
    reason: code === 400 ? 'BadRequest' : 'Invalid',
    message: errors.map(textOf).join('\n'),
    // kubectl shows a line for each cause.
    details: { ...about, causes: errors.map(({ field, message, reason }) => ({ reason, message, field })) },
  };
  return {
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    response: {
      uid,
      allowed: errors.length === 0,
      ...(errors.length === 0 ? {} : { status }),
      ...(patch.length === 0
        ? {}
        : { patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') }),
      ...(warnings.length === 0 ? {} : { warnings: boundedWarnings(warnings) }),
    },
  };
}

function textOf({ field, message }: Cause): string {
  return field === '' ? message : `${field}: ${message}`;
}
