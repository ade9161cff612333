// The Events of an Ingress, which has no conditions. Almost every ingress-nginx Ingress has verdicts on its annotations
// that need no action. These are rate-limited, so that a start with thousands of Ingresses does not flood the cluster.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { noteOf, type EventDraft } from '#operator/kubernetes/writes/event-body.ts';

const normal: ReadonlySet<string> = new Set(['AnnotationsWork', 'AnnotationWithoutMeaning']);
/**
 * `StatusOverwritten` is limited too, because a second installation with the same class overwrites all statuses at
 * once.
 */
const rateLimited: ReadonlySet<string> = new Set([...normal, 'AnnotationDiffers', 'StatusOverwritten']);

/** Faults come first. Annotations that have no effect share one Event. */
export function findingEvents(diagnostics: readonly Diagnostic[], about: EventDraft['about']): EventDraft[] {
  const event = (reason: string, text: string): EventDraft => ({
    about,
    reason,
    action: 'Compile',
    note: noteOf(text),
    ...(normal.has(reason) ? { type: 'Normal' } : {}),
  });
  const events = diagnostics
    .filter(({ code }) => code !== 'AnnotationWithoutMeaning' && code !== 'HostPending')
    .toSorted((a, b) => Number(rateLimited.has(a.code)) - Number(rateLimited.has(b.code)))
    .map(({ code, path, message }) => event(code, path === '' ? message : `${path}: ${message}`));
  const meaningless = diagnostics.filter(({ code }) => code === 'AnnotationWithoutMeaning');
  if (meaningless.length === 0) return events;
  const sentences = [...Map.groupBy(meaningless, ({ message }) => message)].map(
    ([message, same]) => `${same.map(({ path }) => path.slice(path.indexOf('/') + 1, -2)).join(', ')}: ${message}`,
  );
  return [...events, event('AnnotationWithoutMeaning', sentences.join('. '))];
}

export const verdictBurst = 300;
const verdictsPerSecond = 2;
/** A namespace that has taken fewer tokens than this may overdraw the bucket, down to minus `verdictBurst`. */
const reservedPerNamespace = 10;
const maxNamespaces = 1_000;

/**
 * A token bucket, with a reserve for the namespaces that have had few Events, so that a large namespace cannot silence
 * the others. Events about anything that is not served as written are never rate-limited.
 */
export class EventRateLimiter {
  private tokens = verdictBurst;
  private refilled = -Infinity;
  /** By namespace: the tokens that it has taken since the bucket was last full. */
  private readonly taken = new Map<string, number>();

  /** `now`: milliseconds. */
  admits({ reason, about }: EventDraft, now: number): boolean {
    if (!rateLimited.has(reason)) return true;
    this.tokens = Math.min(verdictBurst, this.tokens + ((now - this.refilled) / 1000) * verdictsPerSecond);
    this.refilled = now;
    if (this.tokens === verdictBurst) this.taken.clear();
    const taken = this.taken.get(about.namespace) ?? 0;
    if (this.tokens < (taken < reservedPerNamespace ? 1 - verdictBurst : 1)) return false;
    this.taken.set(about.namespace, taken + 1);
    evictOldest(this.taken, maxNamespaces);
    this.tokens--;
    return true;
  }
}
