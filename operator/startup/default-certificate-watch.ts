// Logs when the `--default-certificate` Secret is missing, invalid or expired, and when it is fixed. Running proxies
// keep their previous certificate, so the problem would go unnoticed until a new proxy starts. No object refers to this
// Secret, so no condition can report it. Called by the composition root.

import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { pairOf } from '#operator/compile/listeners/secret-pairs.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { secretKind } from '#operator/resources/builtin/secret.ts';
import type { Store } from '#operator/control/store.ts';

export interface CertificateWatchDeps {
  readonly store: Pick<Store, 'get' | 'onChange'>;
  readonly metrics: Pick<Metrics, 'gauge'>;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly log: Log;
}

/** Interval between expiry checks. */
const lookMs = 60_000;

/** `secret`: `namespace/name`. */
export function watchDefaultCertificate(secret: string, deps: CertificateWatchDeps): Disposable {
  const { store, metrics, clock, wallClock, log } = deps;
  const object = `Secret ${secret}`;
  let seen: RawObject | null | undefined;
  let checked: CertificateCheck = { fault: null, notAfter: 0 };
  let logged: string | null = null;
  const look = (): void => {
    const now = store.get(`Secret/${secret}`) ?? null;
    // Objects are frozen, so the same reference means the same content.
    if (now !== seen) checked = checkSecret(now);
    seen = now;
    const over = checked.fault === null && checked.notAfter <= wallClock();
    const fault = over
      ? `expired on ${new Date(checked.notAfter).toISOString()}; put a new certificate into it`
      : checked.fault;
    if (fault === logged) return;
    logged = fault;
    if (fault === null) log.info({ object }, 'the default certificate is usable again');
    else log.warn({ object, reason: fault }, 'the default certificate is unusable; proxies keep the previous one');
  };
  const tick = (): void => {
    look();
    cancel = clock.timer(lookMs, tick);
  };
  let cancel = (): void => undefined;
  tick();
  const stop = store.onChange(look);
  metrics.gauge(
    {
      name: 'easegress_operator_default_certificate_usable',
      help: '0 while the Secret of the default certificate is missing or invalid.',
    },
    () => (logged === null ? 1 : 0),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_default_certificate_end_timestamp_seconds',
      help: 'Expiry of the default certificate as a Unix timestamp; 0 if there is none.',
    },
    () => checked.notAfter / 1000,
  );
  return {
    [Symbol.dispose]() {
      cancel();
      stop();
    },
  };
}

interface CertificateCheck {
  /** Null if the certificate is readable. */
  readonly fault: string | null;
  /** Milliseconds since 1970; 0 = unknown. */
  readonly notAfter: number;
}

function checkSecret(secret: RawObject | null): CertificateCheck {
  if (secret === null) return { fault: 'does not exist; create it or correct --default-certificate', notAfter: 0 };
  const spec = secretKind.schema.safeParse(secret.spec);
  const pair = spec.success ? pairOf(spec.data) : { fault: 'cannot be read' };
  return 'fault' in pair ? { fault: pair.fault, notAfter: 0 } : { fault: null, notAfter: pair.notAfter };
}
