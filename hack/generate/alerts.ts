// The alert rules. test/interop/observability makes each of them fire in Prometheus.

import { grpcFailures } from '#proxy/protocols/exchange/grpc.ts';
import { ledgers } from '#proxy/common/contract/reports/budgets.ts';
import { staleAfterMs } from '#proxy/common/contract/messages.ts';

interface Alert {
  readonly alert: string;
  /** Every metric has braces, where the chart's copy inserts its namespace. */
  readonly expr: string;
  readonly for: string;
  readonly severity: 'warning' | 'critical';
  readonly summary: string;
  /** What to do. */
  readonly description: string;
  /** Sidecars run in all namespaces, so the chart's copy is not limited to one. */
  readonly isOfSidecars?: true;
}

const pod = 'namespace, pod, instance';
const calls = 'source_namespace, source_service, destination_namespace, destination_service';
/** Label selectors for failed calls in the mesh. A call has failed if either selector matches. */
export const failedCalls = ['response_code=~"5.."', `grpc_status=~"${grpcFailures.join('|')}"`];
const aboutPod = '{{ or $labels.pod $labels.instance }}';

/** The share of 5xx responses is above 5 %, with at least one request in ten seconds. */
function failing(metric: string, label: string): string {
  const rate = (selector: string): string => `sum by (namespace, job, ${label}) (rate(${metric}{${selector}}[5m]))`;
  return `${rate('code_class="5xx"')} / (${rate('')} > 0.1) > 0.05`;
}

/** The counter exceeds this share of a function's calls, with at least one call in ten seconds. */
function shareOfCalls(counter: string, share: number): string {
  const rate = (series: string): string => `sum by (namespace, job, function) (rate(${series}[5m]))`;
  return `${rate(counter)} / (${rate('easegress_function_requests_total{}')} > 0.1) > ${share}`;
}

export const alerts: readonly Alert[] = [
  {
    alert: 'EasegressRouteFailing',
    expr: failing('easegress_route_requests_total', 'route'),
    for: '5m',
    severity: 'critical',
    summary: 'More than 5 % of the requests of a route get a 5xx response.',
    description:
      'Route {{ $labels.route }} fails {{ $value | humanizePercentage }} of its requests. The console shows the last failures with their cause.',
  },
  {
    alert: 'EasegressBadChange',
    expr: 'max by (namespace, object_namespace, kind, name) (easegress_operator_bad_change{}) > 0',
    for: '0m',
    severity: 'warning',
    summary: 'Errors rose right after an object was changed.',
    description:
      'Errors rose after {{ $labels.kind }} {{ $labels.object_namespace }}/{{ $labels.name }} was changed. `easegress changes` shows the host, the fields and who wrote them.',
  },
  {
    alert: 'EasegressRouteSlow',
    expr:
      '1 - sum by (namespace, job, route) (rate(easegress_route_request_duration_seconds_bucket{le="2.5"}[5m]) or ' +
      'rate(easegress_route_long_streams_total{}[5m])) / ' +
      '(sum by (namespace, job, route) (rate(easegress_route_request_duration_seconds_bucket{le="+Inf"}[5m])) > 1) > 0.1',
    for: '15m',
    severity: 'warning',
    summary: 'More than 10 % of the requests of a busy route take over 2.5 seconds.',
    description:
      'Route {{ $labels.route }} is slow for {{ $value | humanizePercentage }} of its requests. Compare it with the duration of its upstream. WebSockets and event streams never count as slow. Silence this alert for routes with gRPC streams or large transfers.',
  },
  {
    alert: 'EasegressUpstreamFailing',
    expr:
      'sum by (namespace, job, upstream) (rate(easegress_upstream_failures_total{}[5m])) / ' +
      '(sum by (namespace, job, upstream) (rate(easegress_upstream_requests_total{}[5m])) > 0.1) > 0.05',
    for: '5m',
    severity: 'warning',
    summary: 'More than 5 % of the calls of an upstream get no complete response.',
    description:
      'Upstream {{ $labels.upstream }} fails {{ $value | humanizePercentage }} of its calls. The label reason of easegress_upstream_failures_total says why.',
  },
  {
    alert: 'EasegressBreakerOpen',
    expr: 'count by (namespace, job, upstream) (easegress_upstream_breaker_state{} > 0)',
    for: '5m',
    severity: 'warning',
    summary: 'A circuit breaker does not close again.',
    description: '{{ $value }} proxies refuse requests for upstream {{ $labels.upstream }}. Check its servers.',
  },
  {
    alert: 'EasegressStandbyServing',
    expr: 'sum by (namespace, job, upstream) (rate(easegress_upstream_events_total{event="standby"}[5m])) > 0',
    // Longer than the window of the rate, so that one request which has moved fires no alert.
    for: '6m',
    severity: 'warning',
    summary: 'A standby serves the requests of a backend that cannot be reached.',
    description:
      'Requests for upstream {{ $labels.upstream }} go to its standby, so clients may not notice the outage. `easegress status` shows the cause.',
  },
  {
    alert: 'EasegressLimitsUnshared',
    expr: 'easegress_proxy_unshared_limits{} > 0',
    for: '5m',
    severity: 'warning',
    summary: 'Some limits count per thread, and admit more than they should.',
    description: `The table of shared counters of ${aboutPod} was full. \`easegress status\` names the objects. Remove limits that you do not need, then restart the proxy.`,
  },
  {
    alert: 'EasegressFunctionFailing',
    expr: shareOfCalls('easegress_function_failures_total{reason!="stopped"}', 0.05),
    for: '5m',
    severity: 'warning',
    summary: 'More than 5 % of the calls of a function throw, time out or find no instance.',
    description:
      'Function {{ $labels.function }} fails {{ $value | humanizePercentage }} of its calls. The label reason of easegress_function_failures_total says why.',
  },
  {
    alert: 'EasegressFunctionStartingCold',
    expr: shareOfCalls('easegress_function_cold_starts_total{}', 0.2),
    for: '15m',
    severity: 'warning',
    summary: 'More than 20 % of the calls of a function in steady use wait for an instance to start.',
    description:
      'Raise scale.min or scale.idleTimeout of {{ $labels.function }}. If it is inline, its runner may need more memory.',
  },
  {
    alert: 'EasegressFunctionAsyncFailing',
    expr: 'sum by (namespace, job, function, event) (rate(easegress_function_async_events_total{event=~"refused|failed|callback_failed"}[5m])) > 0',
    for: '10m',
    severity: 'warning',
    summary: 'Asynchronous calls of a function keep being refused, failing, or losing their results.',
    description: 'Calls of {{ $labels.function }} end as {{ $labels.event }}. The log of the proxies has the cause.',
  },
  {
    alert: 'EasegressFunctionCronFailing',
    expr: 'sum by (namespace, exported_namespace, function) (increase(easegress_operator_function_cron_calls_total{result="failed"}[15m])) > 0',
    for: '1m',
    severity: 'warning',
    summary: 'A scheduled call of a function has failed.',
    description:
      'The log of the operator has the cause for {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.function }}.',
  },
  {
    alert: 'EasegressMqttStoreDown',
    expr: 'count by (namespace, job, mqttproxy) (easegress_mqtt_store_up{} == 0)',
    for: '2m',
    severity: 'critical',
    summary: 'Proxies cannot reach the store of an MQTTProxy, so they cannot serve its clients.',
    description:
      '{{ $value }} proxies cannot reach the store of {{ $labels.mqttproxy }}. easegress status --debug says why.',
  },
  {
    alert: 'EasegressMqttRefusing',
    expr:
      'sum by (namespace, job, mqttproxy) (rate(easegress_mqtt_messages_dropped_total{reason="refused"}[5m])) / ' +
      '(sum by (namespace, job, mqttproxy) (rate(easegress_mqtt_messages_received_total{}[5m])) > 0.1) > 0.05',
    for: '5m',
    severity: 'warning',
    summary: 'An MQTTProxy refuses more than 5 % of the messages of its clients.',
    description:
      '{{ $labels.mqttproxy }} refuses {{ $value | humanizePercentage }} of its messages. Check its Publish pipeline, and look for sessions with a full queue.',
  },
  {
    alert: 'EasegressMqttDropping',
    expr: 'sum by (namespace, job, mqttproxy, reason) (rate(easegress_mqtt_messages_dropped_total{reason=~"queueFull|tooLarge"}[5m])) > 0',
    for: '10m',
    severity: 'warning',
    summary: 'Subscribers of an MQTTProxy keep missing messages.',
    description:
      '{{ $labels.mqttproxy }} drops messages ({{ $labels.reason }}). Its log and its list of sessions name the subscribers that are absent or behind.',
  },
  {
    alert: 'EasegressMqttSessionsFilling',
    // Absent clients begin to miss messages at 75 % of the bytes.
    expr:
      'max by (namespace, job, mqttproxy) (easegress_mqtt_sessions_fill_ratio{}) > 0.8 or ' +
      'max by (namespace, job, mqttproxy) (easegress_mqtt_session_bytes_fill_ratio{}) > 0.6',
    for: '10m',
    severity: 'warning',
    summary: 'The sessions of an MQTTProxy approach their limit.',
    description:
      '{{ $labels.mqttproxy }} uses {{ $value | humanizePercentage }} of sessions.maxCount or sessions.maxBytes. Look for abandoned sessions, and lower sessions.maxExpiry or raise the limit.',
  },
  {
    alert: 'EasegressMqttRefusingClients',
    expr: 'sum by (namespace, job, mqttproxy, reason) (rate(easegress_mqtt_connects_refused_total{reason=~"quotaExceeded|unavailable"}[5m])) > 0',
    for: '10m',
    severity: 'warning',
    summary: 'An MQTTProxy keeps refusing clients for a reason other than their login.',
    description:
      '{{ $labels.mqttproxy }} refuses clients ({{ $labels.reason }}). Its log names the limit that is reached, or what is unavailable.',
  },
  {
    alert: 'EasegressRegistryStale',
    expr: 'max by (namespace, job, registry) (easegress_registry_stale_seconds{}) > 0',
    for: '5m',
    severity: 'warning',
    summary: 'An operator cannot read a service registry, so pools keep instances that may be gone.',
    description:
      'ServiceRegistry {{ $labels.registry }} has been stale for {{ $value | humanizeDuration }}. Its condition Ready says why.',
  },
  {
    alert: 'EasegressRegistryNotAnnouncing',
    expr: 'max by (namespace, job, registry) (easegress_registry_announcements_wanted{} - easegress_registry_announcements{}) > 0',
    for: '10m',
    severity: 'warning',
    summary: 'Instances are not announced in a service registry, so its clients cannot find them.',
    description: 'ServiceRegistry {{ $labels.registry }} lacks {{ $value }} instances. Its conditions say why.',
  },
  {
    alert: 'EasegressMeshCallsFailing',
    expr:
      `sum by (${calls}) (${failedCalls.map((selector) => `rate(easegress_mesh_requests_total{direction="outgoing",${selector}}[5m])`).join(' or ')}) / ` +
      `(sum by (${calls}) (rate(easegress_mesh_requests_total{direction="outgoing"}[5m])) > 0.1) > 0.05`,
    for: '5m',
    severity: 'critical',
    summary: 'More than 5 % of the calls from one service of the mesh to another get a 5xx response or a gRPC failure.',
    description:
      '{{ $value | humanizePercentage }} of the calls from {{ $labels.source_namespace }}/{{ $labels.source_service }} to {{ $labels.destination_namespace }}/{{ $labels.destination_service }} fail. Check that the destination has ready instances, and read the log of the calling sidecar.',
    isOfSidecars: true,
  },
  {
    alert: 'EasegressMeshCertificateNotRenewed',
    expr: `max by (${pod}) (increase(easegress_proxy_mesh_certificate_requests_total{outcome="failed"}[10m])) > 0`,
    for: '15m',
    severity: 'warning',
    summary: 'A sidecar or proxy cannot renew its certificate of the mesh. Its calls will fail when that expires.',
    description: `The log of ${aboutPod} has the reason. Check that it reaches an operator.`,
    isOfSidecars: true,
  },
  {
    alert: 'EasegressSidecarsBehind',
    expr: 'sum by (namespace, job) (easegress_operator_sidecars_behind{}) > 0',
    for: '10m',
    severity: 'warning',
    summary: 'Sidecars do not apply the newest configuration of the mesh.',
    description: '{{ $value }} sidecars are behind. The console and easegress top name their services.',
  },
  {
    alert: 'EasegressCertificateExpiring',
    // Some certificates live for only days or hours, and issuers renew them when a third of their lifetime is left.
    expr:
      '(min by (namespace, job, certificate) (easegress_certificate_expiry_seconds{certificate!~".*/autoCert/.*"}) < 7 * 86400 or ' +
      'min by (namespace, job, certificate) (easegress_certificate_expiry_seconds{}) < 86400) unless ' +
      'min by (namespace, job, certificate) (easegress_certificate_expiry_seconds{} - easegress_certificate_lifetime_seconds{} / 4) > 0',
    for: '15m',
    severity: 'warning',
    summary: 'A certificate expires soon and has not been renewed, or has expired.',
    description: 'Renew certificate {{ $labels.certificate }}. Time left: {{ $value | humanizeDuration }}.',
  },
  {
    alert: 'EasegressCertificateNotIssued',
    expr:
      'max by (namespace, job, manager, name, error) ((easegress_acme_failures{} >= 3) * 0 + on (namespace, job, instance, manager, name) ' +
      'group_left easegress_acme_next_attempt_timestamp_seconds{})',
    for: '1m',
    severity: 'warning',
    summary: 'An AutoCertManager has failed three times to get or renew a certificate.',
    description: '{{ $labels.name }}: {{ $labels.error }}. Next attempt: {{ $value | humanizeTimestamp }}.',
  },
  {
    alert: 'EasegressDown',
    // The second half selects the targets that are gateways, whatever their job is called.
    expr: 'up{} == 0 and last_over_time(easegress_metrics_failed_total{}[1d])',
    for: '5m',
    severity: 'critical',
    summary: 'Prometheus cannot scrape a proxy or an operator.',
    description: `${aboutPod} does not answer on its admin port. Check that it runs, and that network policies admit Prometheus.`,
  },
  {
    alert: 'EasegressProxyBusy',
    expr: `avg by (${pod}) (rate(easegress_proxy_thread_busy_seconds_total{}[5m])) > 0.9`,
    for: '10m',
    severity: 'warning',
    summary: 'The data threads of a proxy are more than 90 % busy.',
    description: `Requests wait for the CPU in ${aboutPod}. Add proxies, or give them more CPUs.`,
  },
  {
    alert: 'EasegressProxyShedding',
    expr: `sum by (${pod}, what) (rate(easegress_shed_total{}[5m])) > 0.1`,
    for: '5m',
    severity: 'warning',
    summary: 'A proxy refuses requests to protect its memory.',
    description: `${aboutPod} sheds load ({{ $labels.what }}). Add proxies, or raise their memory limit.`,
  },
  {
    alert: 'EasegressProxyRefusing',
    expr:
      `sum by (${pod}, resource) (rate(easegress_overload_refused_total{}[2m])) > 0.1 or ` +
      `sum by (${pod}, reason) (rate(easegress_http_connections_turned_away_total{reason=~"port|descriptors|cpu|memory"}[2m])) > 0.1`,
    for: '2m',
    severity: 'critical',
    summary: 'A proxy is overloaded, and refuses requests or connections.',
    description: `${aboutPod} has reached a limit ({{ or $labels.resource $labels.reason }}). easegress top names the host or backend that causes it, and what to do.`,
  },
  {
    alert: 'EasegressConnectionsNearLimit',
    // Idle connections are closed from 85 % on, so they alone stay below this share.
    expr:
      `max by (${pod}, listener) (easegress_http_connections{} / (easegress_http_connections_limit{} > 0)) > 0.88 or ` +
      `max by (${pod}, listener) (easegress_http_connections_waiting{}) > 0 or ` +
      `max by (${pod}, listener) (easegress_http_connections_unaccepted{}) > 100`,
    for: '2m',
    severity: 'warning',
    summary: 'A port is nearly full of connections that are in use, or new clients wait for it.',
    description: `Listener {{ $labels.listener }} of ${aboutPod} cannot take many more clients. Add proxies, or raise maxConnections of the port.`,
  },
  {
    alert: 'EasegressProxyMemoryNearLimit',
    expr: `max by (${pod}) (easegress_proxy_memory_bytes{} / easegress_proxy_memory_limit_bytes{}) > 0.75`,
    for: '5m',
    severity: 'warning',
    summary:
      'A proxy uses more than 75 % of its memory limit. From 80 % on, it closes idle connections and refuses requests.',
    description: `${aboutPod} uses {{ $value | humanizePercentage }} of its memory limit. Raise the limit, or add proxies.`,
  },
  {
    alert: 'EasegressProxyMemoryLimitTooLow',
    expr: `max by (${pod}) (easegress_proxy_memory_needed_bytes{} / easegress_proxy_memory_limit_bytes{}) > 1`,
    for: '15m',
    severity: 'warning',
    summary: 'The routes and threads of a proxy would need more than its memory limit if all routes got requests.',
    description: `${aboutPod} may need {{ $value | humanizePercentage }} of its memory limit. Raise the limit, or lower proxy.threads.`,
  },
  {
    alert: 'EasegressThreadCrashed',
    expr: `max by (${pod}) (increase(easegress_proxy_thread_restarts_total{}[15m])) > 0`,
    for: '0m',
    severity: 'warning',
    summary: 'A data thread has crashed, and its connections were lost.',
    description: `The log of ${aboutPod} has the error.`,
  },
  {
    alert: 'EasegressAccessLogDropping',
    expr: `max by (${pod}) (rate(easegress_access_log_lines_dropped_total{}[5m])) > 0`,
    for: '10m',
    severity: 'warning',
    summary: 'A proxy drops lines of its access log.',
    description: `${aboutPod} cannot write its access log fast enough. Check the disk, or the program that reads the log.`,
  },
  {
    alert: 'EasegressSpansDropping',
    expr: `max by (${pod}) (rate(easegress_spans_dropped_total{}[5m])) > 0`,
    for: '10m',
    severity: 'warning',
    summary: 'A proxy drops spans, so traces are incomplete.',
    description: `Check that ${aboutPod} reaches the collector, or lower the sample rate.`,
  },
  {
    alert: 'EasegressMetricsIncomplete',
    expr: `max by (${pod}) (easegress_metrics_names_refused{}) > 0`,
    for: '15m',
    severity: 'warning',
    summary: 'Some routes have no metrics, so their alerts cannot fire.',
    description: `Raise --max-series of ${aboutPod} by at least {{ $value }}.`,
  },
  {
    alert: 'EasegressInternalErrors',
    expr: `sum by (${pod}) (increase(easegress_internal_errors_total{work!="request"}[15m])) > 0`,
    for: '1m',
    severity: 'warning',
    summary: 'A bug has ended a connection, a check or a task.',
    description: `The log of ${aboutPod} has the stack. Report it with the file that easegress report writes.`,
  },
  {
    alert: 'EasegressConfigurationRejected',
    expr: `max by (${pod}) (easegress_proxy_rejected_units{}) > 0 or max by (${pod}) (easegress_operator_internal_error_objects{}) > 0`,
    for: '10m',
    severity: 'warning',
    summary: 'A proxy or an operator cannot apply a part of the configuration.',
    description: `${aboutPod} serves an older version of it, or 503. easegress status names the objects.`,
  },
  {
    alert: 'EasegressProxyStale',
    expr: `max by (${pod}) (easegress_proxy_stale{}) > 0`,
    for: '10m',
    severity: 'warning',
    summary:
      'A proxy serves the configuration from its disk because no operator has responded, or that of a stale operator.',
    description: `Check that an operator runs and can watch the API server, and that ${aboutPod} can reach it.`,
  },
  {
    alert: 'EasegressProxyOutdated',
    expr: `max by (${pod}) (easegress_proxy_snapshot_age_seconds{}) > 600`,
    for: '5m',
    severity: 'warning',
    summary: 'No operator has confirmed the configuration of a proxy for ten minutes, so it may be outdated.',
    description: `Check that an operator runs, and that ${aboutPod} can reach it.`,
  },
  {
    alert: 'EasegressProxyQuarantined',
    expr: 'max by (namespace) (easegress_operator_sessions_quarantined{}) > 0',
    for: '5m',
    severity: 'warning',
    summary: 'A proxy does not acknowledge configuration changes. See the Events of its Pod.',
    description: '{{ $value }} proxies may serve an outdated configuration.',
  },
  {
    alert: 'EasegressProxyStateBehind',
    expr: `max by (${pod}) (easegress_proxy_state_behind{}) > 0`,
    for: '10m',
    severity: 'warning',
    summary: 'A proxy cannot save its configuration. If it restarts without an operator, it will serve an older one.',
    description: `Check the space in the state folder of ${aboutPod}.`,
  },
  {
    alert: 'EasegressUsageNearlyFull',
    expr: `max by (namespace) (easegress_usage_accounts{}) > ${0.9 * ledgers.usage.pages * ledgers.usage.pageSize}`,
    for: '5m',
    severity: 'warning',
    summary:
      'The totals of Consumers are nearly full. Further Consumers will not be counted, or get 503 if they have a quota.',
    description:
      'Export the totals with `easegress usage -o csv`, then delete the Consumers that are no longer needed.',
  },
  {
    alert: 'EasegressTotalsStale',
    expr: `max by (${pod}) (easegress_usage_stale{}) > 0 or max by (${pod}) (easegress_ai_budget_stale{}) > 0`,
    for: '5m',
    severity: 'warning',
    summary: 'A proxy gets no totals of quotas or budgets, so it only admits its share, or responds with 503.',
    description: `Check that an operator leads and can read its ConfigMaps, and that ${aboutPod} can reach an operator.`,
  },
  {
    alert: 'EasegressTotalsNotSaved',
    expr: ['usage', 'ai_budget']
      .map((ledger) => `max by (${pod}) (increase(easegress_${ledger}_storage_errors_total{}[5m])) > 0`)
      .join(' or '),
    for: '10m',
    severity: 'warning',
    summary: 'The leader cannot read or save the totals of quotas or budgets, so usage may be lost.',
    description: `The log of ${aboutPod} names the ConfigMap and the error.`,
  },
  {
    alert: 'EasegressTokenRefused',
    expr: `max by (${pod}) (easegress_proxy_token_refused{}) > 0`,
    for: '0m',
    severity: 'critical',
    summary: 'The operators refuse the token of a proxy, so its configuration is no longer updated.',
    description: `If the ServiceAccount of ${aboutPod} was created again, replace the Pod.`,
  },
  {
    alert: 'EasegressRequiredFilterMissing',
    expr: 'max by (namespace, object_namespace, name) (easegress_operator_required_filter_missing_routes{}) > 0',
    for: '1m',
    severity: 'critical',
    summary: 'Routes answer 503, because a GlobalFilter that their class or Gateway requires is missing.',
    description:
      'Restore GlobalFilter {{ $labels.object_namespace }}/{{ $labels.name }} or its targets. `easegress status` names the routes.',
  },
  {
    alert: 'EasegressInputUnread',
    expr: `max by (${pod}, kind) (easegress_operator_unread_inputs{}) > 0`,
    for: '1m',
    severity: 'warning',
    summary:
      'An operator cannot read a Secret, a ConfigMap or a kind of policy, so routes may be closed or unprotected.',
    description: `${aboutPod} cannot read {{ $labels.kind }}. Its log has the names and the error.`,
  },
  {
    alert: 'EasegressWatchFailing',
    // A restart of the only API server takes minutes and ends by itself, so the alert waits for ten minutes. A refused
    // token needs a person, so it fires the alert once it has lasted for a minute.
    expr:
      `max by (${pod}, kind, reason) (easegress_operator_watch_failing_seconds{} > 600 or ` +
      `easegress_operator_watch_failing_seconds{reason="unauthorized"} > ${staleAfterMs / 1000} and ` +
      'easegress_operator_watch_failing_seconds{reason="unauthorized"} offset 1m)',
    for: '0m',
    severity: 'critical',
    summary: 'An operator misses changes, so proxies may send requests to Pods that are gone.',
    description: `${aboutPod} has not watched {{ $labels.kind }} for {{ $value | humanizeDuration }} ({{ $labels.reason }}). If its token is unauthorized because the ServiceAccount was created again, replace the Pods. easegress status has the remedy.`,
  },
  {
    alert: 'EasegressNoLeader',
    expr: 'sum by (namespace) (easegress_operator_leader{}) == 0',
    for: '5m',
    severity: 'warning',
    summary: 'No replica of the operator is the leader, so no status is written.',
    description: 'Check that the operators can reach the API server and update their Lease.',
  },
  {
    alert: 'EasegressWatchStalled',
    expr: `max by (${pod}) (easegress_operator_watches_stalled{}) > 0`,
    for: '5m',
    severity: 'warning',
    summary: 'A watch of an operator on the API server has stalled, so its objects may be outdated.',
    description: `The log of ${aboutPod} names the kind of object.`,
  },
];
