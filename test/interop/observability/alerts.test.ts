// Each alert fires on series that show its problem, and stays silent on healthy series. promtool runs Prometheus's own
// rule engine on a simulated clock, so that half an hour takes no time.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { monitoringFolder, prometheusProgram } from './prometheus-server.ts';

/**
 * `a+b` starts at a and grows by b each minute. A single string applies to both cases; a pair gives the failing and the
 * healthy case.
 */
type Values = string | readonly [trouble: string, healthy: string];

const flag: Values = ['1+0', '0+0'];

const cases: Readonly<Record<string, Readonly<Record<string, Values>>>> = {
  EasegressRouteFailing: {
    'easegress_route_requests_total{route="a",code_class="2xx"}': '0+100',
    'easegress_route_requests_total{route="a",code_class="5xx"}': ['0+6', '0+5'],
    'easegress_route_requests_total{route="quiet",code_class="5xx"}': '0+1',
  },
  EasegressBadChange: {
    'easegress_operator_bad_change{object_namespace="a",kind="Ingress",name="b"}': ['1+0', '1 1 stale'],
  },
  EasegressRouteSlow: {
    'easegress_route_request_duration_seconds_bucket{route="a",le="+Inf"}': '0+100',
    'easegress_route_request_duration_seconds_bucket{route="a",le="2.5"}': '0+50',
    'easegress_route_long_streams_total{route="a"}': ['0+39', '0+41'],
  },
  EasegressUpstreamFailing: {
    'easegress_upstream_requests_total{upstream="a",code_class="2xx"}': '0+100',
    'easegress_upstream_failures_total{upstream="a",reason="UpstreamTimeout"}': ['0+6', '0+4'],
  },
  EasegressBreakerOpen: { 'easegress_upstream_breaker_state{upstream="a"}': flag },
  EasegressStandbyServing: {
    'easegress_upstream_events_total{upstream="a",event="standby"}': ['0+1', '3+0'],
    'easegress_upstream_events_total{upstream="a",event="retry"}': '0+50',
  },
  EasegressLimitsUnshared: { easegress_proxy_unshared_limits: flag },
  EasegressFunctionFailing: {
    'easegress_function_requests_total{function="a"}': '0+100',
    'easegress_function_failures_total{function="a",reason="exception"}': ['0+6', '0+4'],
    'easegress_function_failures_total{function="a",reason="stopped"}': '0+50',
  },
  EasegressFunctionStartingCold: {
    'easegress_function_requests_total{function="a"}': '0+100',
    'easegress_function_cold_starts_total{function="a"}': ['0+21', '0+19'],
    'easegress_function_requests_total{function="rare"}': '0+1',
    'easegress_function_cold_starts_total{function="rare"}': '0+1',
  },
  EasegressFunctionAsyncFailing: {
    'easegress_function_async_events_total{function="a",event="failed"}': ['0+1', '9+0'],
    'easegress_function_async_events_total{function="a",event="cancelled"}': '0+1',
  },
  EasegressFunctionCronFailing: {
    'easegress_operator_function_cron_calls_total{function="a",result="failed"}': ['0+0x24 1+0x5', '1+0'],
    'easegress_operator_function_cron_calls_total{function="a",result="succeeded"}': '0+1',
  },
  EasegressMqttStoreDown: { 'easegress_mqtt_store_up{mqttproxy="a"}': ['0+0', '1+0'] },
  EasegressMqttRefusing: {
    'easegress_mqtt_messages_received_total{mqttproxy="a",qos="1"}': '0+100',
    'easegress_mqtt_messages_dropped_total{mqttproxy="a",reason="refused"}': ['0+6', '0+4'],
  },
  EasegressMqttDropping: {
    'easegress_mqtt_messages_dropped_total{mqttproxy="a",reason="queueFull"}': ['0+1', '9+0'],
    'easegress_mqtt_messages_dropped_total{mqttproxy="a",reason="expired"}': '0+1',
  },
  EasegressMqttSessionsFilling: {
    'easegress_mqtt_sessions_fill_ratio{mqttproxy="a"}': '0.7+0',
    'easegress_mqtt_session_bytes_fill_ratio{mqttproxy="a"}': ['0.65+0', '0.5+0'],
  },
  EasegressMqttRefusingClients: {
    'easegress_mqtt_connects_refused_total{mqttproxy="a",reason="quotaExceeded"}': ['0+1', '9+0'],
    'easegress_mqtt_connects_refused_total{mqttproxy="a",reason="notAuthorized"}': '0+100',
  },
  EasegressRegistryStale: { 'easegress_registry_stale_seconds{registry="a"}': ['0+60', '0+0'] },
  EasegressRegistryNotAnnouncing: {
    'easegress_registry_announcements_wanted{registry="a"}': '3+0',
    'easegress_registry_announcements{registry="a"}': ['2+0', '3+0'],
  },
  EasegressMeshCallsFailing: {
    'easegress_mesh_requests_total{direction="outgoing",destination_service="a",response_code="200"}': '0+100',
    'easegress_mesh_requests_total{direction="outgoing",destination_service="a",response_code="503"}': '0+3',
    'easegress_mesh_requests_total{direction="outgoing",destination_service="a",response_code="200",grpc_status="13"}':
      ['0+3', '0+2'],
    // NOT_FOUND is no failure.
    'easegress_mesh_requests_total{direction="outgoing",destination_service="a",response_code="200",grpc_status="5"}':
      '0+3',
    // Failed attempts that a retry has recovered.
    'easegress_mesh_requests_total{direction="incoming",destination_service="a",response_code="503"}': '0+50',
  },
  EasegressMeshCertificateNotRenewed: {
    'easegress_proxy_mesh_certificate_requests_total{outcome="failed"}': ['0+1', '0+0x21 1+0x8'],
  },
  EasegressSidecarsBehind: { easegress_operator_sidecars_behind: flag },
  EasegressCertificateExpiring: {
    'easegress_certificate_expiry_seconds{certificate="a"}': ['600000-60', '700000-60'],
    'easegress_certificate_expiry_seconds{certificate="a/b/autoCert/c"}': '300000-60',
    // It lives for 160 hours, and has half of them left.
    'easegress_certificate_expiry_seconds{certificate="short"}': '288000-60',
    'easegress_certificate_lifetime_seconds{certificate="short"}': '576000+0',
  },
  EasegressCertificateNotIssued: {
    'easegress_acme_failures{manager="a",name="b",error="c"}': ['3+0', '2+0'],
    'easegress_acme_next_attempt_timestamp_seconds{manager="a",name="b"}': '9000+0',
  },
  EasegressDown: {
    'up{instance="a"}': ['0+0', '1+0'],
    'easegress_metrics_failed_total{instance="a"}': '0 0 stale',
    'up{instance="another program"}': '0+0',
  },
  EasegressProxyBusy: { 'easegress_proxy_thread_busy_seconds_total{thread="0"}': ['0+57', '0+50'] },
  EasegressProxyShedding: { 'easegress_shed_total{what="request"}': ['0+10', '5+0'] },
  EasegressProxyRefusing: {
    'easegress_overload_refused_total{resource="cpu"}': ['0+60', '500+0'],
    'easegress_http_connections_turned_away_total{listener="a",reason="address"}': '0+60',
  },
  EasegressConnectionsNearLimit: {
    'easegress_http_connections{listener="a"}': ['90+0', '85+0'],
    'easegress_http_connections_limit{listener="a"}': '100+0',
    'easegress_http_connections_waiting{listener="a"}': '0+0',
    'easegress_http_connections_unaccepted{listener="a"}': '3+0',
  },
  EasegressProxyMemoryNearLimit: {
    easegress_proxy_memory_bytes: ['76+0', '74+0'],
    easegress_proxy_memory_limit_bytes: '100+0',
  },
  EasegressProxyMemoryLimitTooLow: {
    easegress_proxy_memory_needed_bytes: ['101+0', '99+0'],
    easegress_proxy_memory_limit_bytes: '100+0',
  },
  EasegressThreadCrashed: { easegress_proxy_thread_restarts_total: ['0+0x24 1+0x5', '1+0'] },
  EasegressAccessLogDropping: { easegress_access_log_lines_dropped_total: ['0+1', '9+0'] },
  EasegressSpansDropping: { easegress_spans_dropped_total: ['0+1', '9+0'] },
  EasegressMetricsIncomplete: { easegress_metrics_names_refused: flag },
  EasegressInternalErrors: { 'easegress_internal_errors_total{work="connection"}': ['0+1', '9+0'] },
  EasegressConfigurationRejected: { easegress_proxy_rejected_units: flag },
  EasegressProxyStale: { easegress_proxy_stale: flag },
  EasegressProxyOutdated: { easegress_proxy_snapshot_age_seconds: ['0+60', '30+0'] },
  EasegressProxyQuarantined: { easegress_operator_sessions_quarantined: flag },
  EasegressProxyStateBehind: { easegress_proxy_state_behind: flag },
  EasegressUsageNearlyFull: { easegress_usage_accounts: ['72001+0', '72000+0'] },
  EasegressTotalsStale: { easegress_usage_stale: flag, easegress_ai_budget_stale: '0+0' },
  EasegressTotalsNotSaved: { easegress_ai_budget_storage_errors_total: ['0+6', '9+0'] },
  EasegressTokenRefused: { easegress_proxy_token_refused: flag },
  EasegressRequiredFilterMissing: {
    'easegress_operator_required_filter_missing_routes{object_namespace="a",name="login"}': ['3+0', '3 stale'],
  },
  EasegressInputUnread: { 'easegress_operator_unread_inputs{kind="Secret"}': ['1+0', '1 stale'] },
  EasegressWatchFailing: {
    'easegress_operator_watch_failing_seconds{kind="EndpointSlice",reason="unauthorized"}': ['31+0', '29+0'],
    'easegress_operator_watch_failing_seconds{kind="Service",reason="unreachable"}': '300+0',
  },
  EasegressNoLeader: {
    'easegress_operator_leader{pod="a"}': '0+0',
    'easegress_operator_leader{pod="b"}': ['0+0', '1+0'],
  },
  EasegressWatchStalled: { easegress_operator_watches_stalled: flag },
};

const rules = path.join(monitoringFolder, 'alerts.yaml');

function promtoolCase(alert: string, isTrouble: boolean): object {
  const input = Object.entries(cases[alert] ?? {}).map(([series, configured]) => {
    const values = typeof configured === 'string' ? configured : configured[isTrouble ? 0 : 1];
    return { series, values: values.includes(' ') ? values : `${values}x30` };
  });
  const firing = isTrouble ? [{ labels: `{alertname="${alert}"}`, value: 1 }] : [];
  const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
  return {
    name: `${alert}, ${isTrouble ? 'trouble' : 'healthy'}`,
    interval: '1m',
    input_series: input,
    promql_expr_test: [{ expr, eval_time: '30m', exp_samples: firing }],
  };
}

describe('the alerts', () => {
  const names = readFileSync(rules, 'utf8').match(/(?<=- alert: )\w+/g) ?? [];

  it('fire only for their own problem', { timeout: 600_000 }, () => {
    const dir = mkdtempSync(path.join(tmpdir(), 'easegress-alerts-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const tests = names.flatMap((alert) => [promtoolCase(alert, true), promtoolCase(alert, false)]);
    const file = path.join(dir, 'cases.yaml');
    writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: '1m', tests }));
    const run = spawnSync(prometheusProgram('promtool'), ['test', 'rules', file], { encoding: 'utf8' });
    expect(run.stdout + run.stderr).toContain('SUCCESS');
    expect(names).toEqual(Object.keys(cases));
  });

  it('are valid rules in the chart too', () => {
    const file = path.join(monitoringFolder, '../../charts/easegress/files/monitoring/alerts.yaml');
    const run = spawnSync(prometheusProgram('promtool'), ['check', 'rules', file], { encoding: 'utf8' });
    expect(run.stdout + run.stderr).toContain(`SUCCESS: ${names.length} rules found`);
  });
});
