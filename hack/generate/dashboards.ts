// The two Grafana dashboards: one about the traffic, one about the processes that serve it. test/interop/observability runs each
// of their queries in Prometheus.

import {
  failingShare,
  gauge,
  ofGateway,
  quantile,
  rate,
  routeNamespace,
  series,
  targets,
  top,
} from './dashboard-queries.ts';
import { functionPanels, meshCallPanels, mqttPanels, registryPanels, sidecarPanels } from './dashboard-sections.ts';
import { dashboardJson, type Dashboard } from './grafana.ts';

const byBackend = 'route_namespace, route_name, backend';
const backendName = '{{route_namespace}}/{{route_name}}: {{backend}}';

const traffic: Dashboard = {
  uid: 'easegress-traffic',
  title: 'Easegress: traffic',
  // A list of 10,000 names would be useless, so these are text boxes.
  variables: [...targets, routeNamespace, { name: 'route' }, { name: 'upstream' }],
  collapsed: { Functions: functionPanels, MQTT: mqttPanels, Mesh: meshCallPanels },
  sections: {
    Overview: [
      [
        {
          title: 'Requests',
          description: 'Requests per second at all listeners.',
          unit: 'reqps',
          queries: { requests: rate('easegress_http_requests_total') },
          type: 'stat',
        },
        {
          title: '5xx',
          description: 'The share of responses with a status of 500 or above.',
          unit: 'percentunit',
          queries: { '5xx': failingShare('easegress_http') },
          type: 'stat',
          bad: 0.01,
        },
        {
          title: 'P99',
          description: '99 % of the requests take at most this long.',
          unit: 's',
          queries: { p99: quantile(0.99, 'easegress_http') },
          type: 'stat',
        },
        {
          title: 'Connections',
          description: 'Open client connections.',
          unit: 'short',
          queries: { connections: gauge('sum', 'easegress_http_connections') },
          type: 'stat',
        },
      ],
      [
        {
          title: 'Responses',
          description: '`none`: the connection broke without a response.',
          unit: 'reqps',
          queries: { '{{code_class}}': rate('easegress_http_requests_total', 'code_class') },
        },
        {
          title: 'Duration',
          description: 'From the request head to the end of the response. The dots are traces.',
          unit: 's',
          queries: {
            P99: quantile(0.99, 'easegress_http'),
            P95: quantile(0.95, 'easegress_http'),
            P50: quantile(0.5, 'easegress_http'),
          },
          hasExemplars: true,
        },
        {
          title: 'Failures by cause',
          description: 'Requests that the gateway could not complete, with the layer that failed.',
          unit: 'reqps',
          queries: { '{{layer}}: {{code}}': `${rate('easegress_http_errors_total', 'layer, code')} > 0` },
        },
      ],
    ],
    Routes: [
      [
        {
          title: 'Busiest routes',
          description: 'The ten routes with the most requests.',
          unit: 'reqps',
          queries: { '{{route}}': top(rate('easegress_route_requests_total', 'route')) },
        },
        {
          title: 'Failing routes',
          description: 'The ten routes with the highest share of 5xx responses.',
          unit: 'percentunit',
          queries: { '{{route}}': top(failingShare('easegress_route', 'route')) },
        },
        {
          title: 'Slowest routes',
          description: 'The ten routes with the highest P95.',
          unit: 's',
          queries: { '{{route}}': top(quantile(0.95, 'easegress_route', 'route')) },
          hasExemplars: true,
        },
      ],
    ],
    Backends: [
      [
        {
          title: 'Busiest backends',
          description: 'The ten Services or Pipelines with the most calls, by route.',
          unit: 'reqps',
          queries: { [backendName]: top(rate('easegress_backend_requests_total', byBackend)) },
        },
        {
          title: 'Failing backends',
          description: 'The ten backends with the highest share of 5xx, which includes calls without a response.',
          unit: 'percentunit',
          queries: { [backendName]: top(failingShare('easegress_backend', byBackend, 'status=~"5.."')) },
        },
        {
          title: 'Slowest backends',
          description: 'P95 of the time until the response head.',
          unit: 's',
          queries: { [backendName]: top(quantile(0.95, 'easegress_backend', byBackend)) },
        },
      ],
    ],
    Upstreams: [
      [
        {
          title: 'Busiest upstreams',
          description: 'The ten pools with the most calls.',
          unit: 'reqps',
          queries: { '{{upstream}}': top(rate('easegress_upstream_requests_total', 'upstream')) },
        },
        {
          title: 'Failed calls',
          description: 'Calls without a complete response, by reason.',
          unit: 'reqps',
          queries: { '{{upstream}}: {{reason}}': top(rate('easegress_upstream_failures_total', 'upstream, reason')) },
        },
        {
          title: 'Slowest upstreams',
          description: 'P95 of the time until the response head.',
          unit: 's',
          queries: { '{{upstream}}': top(quantile(0.95, 'easegress_upstream', 'upstream')) },
          hasExemplars: true,
        },
      ],
      [
        {
          title: 'Retries, breakers and limits',
          description: 'Events of the resilience policies.',
          unit: 'ops',
          queries: { '{{upstream}}: {{event}}': top(rate('easegress_upstream_events_total', 'upstream, event')) },
        },
        {
          title: 'Open breakers',
          description: 'Proxies on which the circuit breaker of a pool is open or half-open.',
          unit: 'short',
          queries: { '{{upstream}}': `count by (upstream) (${series('easegress_upstream_breaker_state')} > 0)` },
        },
        {
          title: 'Servers out of use',
          description: 'Servers that fail their health check, or that outlier detection has ejected.',
          unit: 'short',
          queries: {
            '{{upstream}}: unhealthy': top(gauge('max', 'easegress_upstream_unhealthy_endpoints', 'upstream')),
            '{{upstream}}: ejected': top(gauge('max', 'easegress_upstream_ejected_endpoints', 'upstream')),
          },
        },
      ],
    ],
    'Filters and listeners': [
      [
        {
          title: 'Filter events',
          description: 'What filters count, such as cache hits and refused requests.',
          unit: 'ops',
          queries: {
            '{{pipeline}} {{filter}}: {{event}}': top(rate('easegress_filter_events_total', 'pipeline, filter, event')),
          },
        },
        {
          title: 'Bytes',
          description: 'Bytes of requests and responses.',
          unit: 'Bps',
          queries: {
            received: rate('easegress_http_received_bytes_total'),
            sent: rate('easegress_http_sent_bytes_total'),
          },
        },
        {
          title: 'Refused clients',
          description: 'Failed handshakes, connections over a limit, and load that was shed.',
          unit: 'ops',
          queries: {
            'TLS: {{reason}}': `${rate('easegress_tls_handshake_failures_total', 'reason')} > 0`,
            'connection: {{reason}}': `${rate('easegress_http_connections_turned_away_total', 'reason')} > 0`,
            'overload: {{resource}}': `${rate('easegress_overload_refused_total', 'resource')} > 0`,
            'shed: {{what}}': `${rate('easegress_shed_total', 'what')} > 0`,
          },
        },
      ],
    ],
  },
};

const fleet: Dashboard = {
  uid: 'easegress-fleet',
  title: 'Easegress: proxies and operators',
  variables: [...targets, routeNamespace],
  collapsed: { 'Service registries': registryPanels, Sidecars: sidecarPanels },
  sections: {
    Overview: [
      [
        {
          title: 'Ready proxies',
          description: 'Proxies that serve traffic.',
          unit: 'short',
          queries: { ready: gauge('sum', 'easegress_proxy_ready') },
          type: 'stat',
          bad: 1,
          isLowBad: true,
        },
        {
          title: 'Stale proxies',
          description: 'Proxies that serve the configuration from their disk, because no operator has responded.',
          unit: 'short',
          queries: { stale: gauge('sum', 'easegress_proxy_stale') },
          type: 'stat',
          bad: 1,
        },
        {
          title: 'Rejected units',
          description: 'Parts of the configuration that a proxy cannot apply. `easegress status` names the objects.',
          unit: 'short',
          queries: { rejected: gauge('max', 'easegress_proxy_rejected_units') },
          type: 'stat',
          bad: 1,
        },
        {
          title: 'Leaders',
          description: 'Operators that write status. A cluster needs one.',
          unit: 'short',
          queries: { leaders: gauge('sum', 'easegress_operator_leader') },
          type: 'stat',
          bad: 1,
          isLowBad: true,
        },
      ],
    ],
    Proxies: [
      [
        {
          title: 'Requests',
          description: 'Requests per second of each proxy.',
          unit: 'reqps',
          queries: { '{{instance}}': rate('easegress_http_requests_total', 'instance') },
        },
        {
          title: 'Busiest thread',
          description: 'Requests wait for the CPU as a data thread approaches 100 %.',
          unit: 'percentunit',
          queries: {
            '{{instance}}': `max by (instance) (${rate('easegress_proxy_thread_busy_seconds_total', 'instance, thread')})`,
          },
        },
        {
          title: 'Connections',
          description: 'Open client connections.',
          unit: 'short',
          queries: { '{{instance}}': gauge('sum', 'easegress_http_connections', 'instance') },
        },
      ],
      [
        {
          title: 'Age of the configuration',
          description: 'Time since an operator last confirmed it.',
          unit: 's',
          queries: { '{{instance}}': gauge('max', 'easegress_proxy_snapshot_age_seconds', 'instance') },
        },
        {
          title: 'Losses',
          description: 'Spans and lines of the access log that were dropped, and data threads that crashed.',
          unit: 'ops',
          queries: {
            'log lines': rate('easegress_access_log_lines_dropped_total'),
            spans: rate('easegress_spans_dropped_total'),
            threads: rate('easegress_proxy_thread_restarts_total'),
          },
        },
        {
          title: 'Certificates',
          description: 'Time left of the ten certificates that expire first.',
          unit: 's',
          queries: {
            '{{certificate}}': `sort(bottomk(10, ${gauge('min', 'easegress_certificate_expiry_seconds', 'certificate')}))`,
          },
          type: 'bargauge',
          bad: 604800,
          isLowBad: true,
        },
      ],
    ],
    Operators: [
      [
        {
          title: 'Connected proxies',
          description: 'Proxies that are behind, or quarantined, do not serve the newest configuration.',
          unit: 'short',
          queries: {
            connected: gauge('sum', 'easegress_operator_sessions'),
            behind: gauge('sum', 'easegress_operator_sessions_behind'),
            quarantined: gauge('sum', 'easegress_operator_sessions_quarantined'),
          },
        },
        {
          title: 'Push traffic',
          description: 'Bytes exchanged with proxies.',
          unit: 'Bps',
          queries: { '{{direction}}': rate('easegress_operator_push_bytes_total', 'direction') },
        },
      ],
      [
        {
          title: 'Watches',
          description: 'Events from the API server.',
          unit: 'ops',
          queries: { '{{what}}': rate('easegress_operator_watch_total', 'what') },
        },
        {
          title: 'Status writes',
          description: 'Requests that write status or Events, by result.',
          unit: 'ops',
          queries: { '{{what}}': rate('easegress_operator_status_writes_total', 'what') },
        },
      ],
    ],
    Processes: [
      [
        {
          title: 'CPU',
          description: 'Cores in use.',
          unit: 'short',
          queries: { '{{instance}}': ofGateway(rate('process_cpu_seconds_total', 'instance')) },
        },
        {
          title: 'Memory',
          description: 'Resident memory.',
          unit: 'bytes',
          queries: { '{{instance}}': ofGateway(gauge('max', 'process_resident_memory_bytes', 'instance')) },
        },
        {
          title: 'File descriptors',
          description: 'The share of the limit that is in use.',
          unit: 'percentunit',
          queries: {
            '{{instance}}': ofGateway(
              `${gauge('max', 'process_open_fds', 'instance')} / ${gauge('max', 'process_max_fds', 'instance')}`,
            ),
          },
        },
        {
          title: 'Clock jumps',
          description: 'Jumps of the system clock since the process started. Times in logs and traces jump with it.',
          unit: 'short',
          queries: { '{{instance}}': gauge('sum', 'easegress_clock_jumps_total', 'instance') },
        },
      ],
    ],
  },
};

/** File name → JSON. */
export function dashboardFiles(): [name: string, text: string][] {
  return [traffic, fleet].map((dashboard) => [`${dashboard.uid}.json`, dashboardJson(dashboard)]);
}
