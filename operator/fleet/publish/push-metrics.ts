// The operator's metrics about its proxies.

import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { PushServer } from './server.ts';
import type { SessionRow, Sessions } from './sessions/sessions.ts';

export function registerPushMetrics(metrics: Metrics, sessions: Sessions, server: PushServer): void {
  const count = (holds: (row: SessionRow) => boolean) => () => sessions.rows().filter(holds).length;
  metrics.gauge({ name: 'easegress_operator_sessions', help: 'Connected proxies.' }, () => sessions.count);
  metrics.gauge(
    { name: 'easegress_operator_runners', help: 'Connected runners of inline functions.' },
    () => sessions.opened('runners').length,
  );
  metrics.gauge(
    { name: 'easegress_operator_sidecars', help: 'Connected sidecars.' },
    () => sessions.opened('sidecars').length,
  );
  metrics.gauge(
    { name: 'easegress_operator_sidecars_behind', help: 'Sidecars that do not serve the newest version.' },
    () => sessions.opened('sidecars').filter(({ version, view }) => version !== view.version).length,
  );
  metrics.gauge(
    {
      name: 'easegress_operator_sessions_quarantined',
      help: 'Proxies quarantined because they did not acknowledge a change in time.',
    },
    count((row) => row.quarantined),
  );
  metrics.gauge(
    { name: 'easegress_operator_sessions_behind', help: 'Proxies that do not serve the newest version.' },
    count((row) => row.version !== row.wanted),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_sessions_older_protocol',
      help: 'Connected proxies with an older push protocol. They do not get fields that were added later.',
    },
    () => sessions.older,
  );
  metrics.gauge({ name: 'easegress_operator_units_rejected', help: 'Units that a connected proxy has rejected.' }, () =>
    sessions.rows().reduce((sum, row) => sum + Object.keys(row.rejected).length, 0),
  );
  metrics.counter(
    { name: 'easegress_operator_session_events_total', help: 'Events in sessions with proxies, by type.' },
    () => Object.entries(sessions.totals()).map(([event, value]): Sample => [{ event }, value]),
  );
  metrics.gauge(
    {
      name: 'easegress_operator_large_units_cached_bytes',
      help: 'Content of large units kept in memory for proxies that ask for it.',
    },
    () => sessions.large.kept,
  );
  metrics.counter(
    { name: 'easegress_operator_large_units_sent_bytes_total', help: 'Content of large units sent to proxies.' },
    () => sessions.large.sent,
  );
  const { counts } = server;
  metrics.counter(
    { name: 'easegress_operator_push_bytes_total', help: 'Bytes of messages exchanged with proxies.' },
    () => [
      [{ direction: 'out' }, counts.bytesOut],
      [{ direction: 'in' }, counts.bytesIn],
    ],
  );
  metrics.counter(
    {
      name: 'easegress_operator_push_failures_total',
      help: 'Connections to the push port that failed before a session started.',
    },
    () => [
      [{ cause: 'handshake' }, counts.handshake],
      [{ cause: 'wrongToken' }, counts.wrongToken],
      [{ cause: 'refused' }, counts.refused],
      [{ cause: 'timeout' }, counts.timedOut],
      [{ cause: 'broken' }, counts.broken],
      [{ cause: 'turnedOut' }, server.unverifiedSockets.turnedOut],
      [{ cause: 'podPutOff' }, sessions.sessionsPerPod.putOff],
      [{ cause: 'tooManySidecars' }, sessions.sidecars.refused],
    ],
  );
  metrics.gauge(
    {
      name: 'easegress_operator_push_newcomers',
      help: 'Connections to the push port whose token is not verified yet.',
    },
    () => server.unverifiedSockets.held,
  );
  metrics.counter(
    { name: 'easegress_operator_sessions_displaced_total', help: 'Sessions replaced by a newer one of the same Pod.' },
    () => sessions.sessionsPerPod.displaced,
  );
  metrics.counter(
    {
      name: 'easegress_operator_push_slowed_total',
      help: 'Times that reading from a proxy was paused because its messages took too long to process.',
    },
    () => counts.slowed,
  );
}
