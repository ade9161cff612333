// The status and the metrics of AutoCertManagers. No proxy runs one, so it has `Ready` in place of `Programmed`.

import { truncated } from '#proxy/common/primitives/text/wording.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionTypes,
  conditionsOf,
} from '#operator/control/status/conditions.ts';
import { conditionsSummary } from '#operator/control/status/print.ts';
import type { Described, ObjectStatus } from '#operator/control/status/object-status.ts';
import { Inventory, formatTime } from './inventory.ts';
import { Renewer } from './renewer.ts';

interface Domain {
  readonly manager: string;
  readonly name: string;
  readonly expiresAt: number | undefined;
  /** 0 while an order is due. */
  readonly nextAttempt: number;
  readonly failures: number;
  readonly error: string | undefined;
}

const maxInStatus = 100;
const maxInMetrics = 1000;

/** The status of every name: those with errors first, and then by expiry. */
export function domainStatuses(inventory: Inventory, { writeErrors }: Renewer): Domain[] {
  const all = Array.from(
    inventory.states(),
    ({ wanted: { id, manager, name }, record: { issued, failure }, nextAttempt, obstacle }) => {
      const error = obstacle ?? writeErrors.get(id) ?? failure?.message;
      const failures = (failure?.refusals ?? 0) + (failure?.outages ?? 0);
      return {
        manager,
        name,
        expiresAt: issued?.notAfter,
        nextAttempt,
        failures: error === undefined ? 0 : Math.max(1, failures),
        error,
      };
    },
  );
  return all.toSorted(
    (a, b) =>
      Math.sign(b.failures) - Math.sign(a.failures) ||
      (a.expiresAt ?? 0) - (b.expiresAt ?? 0) ||
      (a.name < b.name ? -1 : 1),
  );
}

/** `domains` is null if the manager cannot be used. */
export function describeManager(input: ConditionInput, domains: readonly Domain[] | null): Described {
  const conditions = conditionsOf(input).filter(({ type }) => type !== conditionTypes.programmed);
  const [status, reason, message] = readiness(domains);
  const ready = {
    type: conditionTypes.ready,
    status,
    reason: conditionReasons.named(reason),
    message,
    observedGeneration: input.generation,
  };
  const listed = (domains ?? []).slice(0, maxInStatus).map(({ name, expiresAt, nextAttempt, error }) => ({
    name,
    ...(expiresAt !== undefined && { expireTime: formatTime(expiresAt) }),
    ...(nextAttempt > 0 && { nextAttempt: formatTime(nextAttempt) }),
    ...(error !== undefined && { error: truncated(error, 1000) }),
  }));
  return { conditions: [...conditions, ready], fields: { domains: listed } };
}

function readiness(domains: readonly Domain[] | null): [Condition['status'], reason: string, message: string] {
  if (domains === null) return ['False', 'Refused', 'The object has errors, so nothing is ordered or renewed.'];
  const [first] = domains;
  if (first === undefined) return ['False', 'Unused', 'Not in use: no object asks it for a certificate.'];
  const { name, error, expiresAt, nextAttempt } = first;
  if (error === undefined)
    return expiresAt === undefined
      ? ['Unknown', 'Pending', `The certificate for ${name} is on order.`]
      : ['True', 'Ready', ''];
  const others = domains.filter(({ failures }) => failures > 0).length - 1;
  const next = nextAttempt > 0 ? `; the next attempt is at ${formatTime(nextAttempt)}` : '';
  return ['False', 'CertificateNotIssued', `${name}: ${error}${next}${others > 0 ? ` (and ${others} more)` : ''}`];
}

export function managerSummary({ conditions }: ObjectStatus): string | null {
  const ready = conditions.find(({ type }) => type === conditionTypes.ready);
  if (ready === undefined) return null;
  const own = conditionsSummary(conditions.filter((each) => each !== ready));
  return [own, ready.status === 'True' ? 'has all certificates' : ready.message]
    .filter((text) => text !== '')
    .join('; ');
}

export function registerAcmeMetrics(metrics: Metrics, domains: () => readonly Domain[], { outcomes }: Renewer): void {
  const labelOfManager = (key: string): string => key.slice(key.indexOf('/') + 1);
  const gauge = (name: string, help: string, read: (domain: Domain) => [number | undefined, object?]): void =>
    metrics.gauge({ name, help }, () => {
      // A name has several certificates if it is on several Gateways. The first one needs attention most.
      const firsts = Map.groupBy(domains().slice(0, maxInMetrics), (each) => `${each.manager} ${each.name}`);
      return [...firsts.values()].flatMap(([domain]): Sample[] => {
        const [value, more] = domain === undefined ? [] : read(domain);
        return domain === undefined || value === undefined
          ? []
          : [[{ manager: labelOfManager(domain.manager), name: domain.name, ...more }, value]];
      });
    });
  gauge(
    'easegress_acme_expiry_timestamp_seconds',
    'When the certificate for a name expires; 0 if there is none yet.',
    ({ expiresAt = 0 }) => [Math.floor(expiresAt / 1000)],
  );
  gauge(
    'easegress_acme_next_attempt_timestamp_seconds',
    'When it is renewed or ordered again; 0 if that is due.',
    ({ nextAttempt }) => [Math.floor(nextAttempt / 1000)],
  );
  gauge(
    'easegress_acme_failures',
    'Failed attempts in a row for a name, with the last error message.',
    ({ failures, error = '' }) => [failures || undefined, { error: truncated(error, 300) }],
  );
  metrics.counter(
    { name: 'easegress_acme_attempts_total', help: 'Attempts of this operator to get a certificate, by outcome.' },
    () =>
      [...outcomes].flatMap(([key, counts]) =>
        Object.entries(counts).map(([outcome, count]): Sample => [{ manager: labelOfManager(key), outcome }, count]),
      ),
  );
}
