// Defines the series that count the responses of each backend of each route: their labels, and the cells of their
// slots.
//
// Which statuses a backend sends is only known from its traffic. So a data thread creates a series with its first
// request (backend-counts.ts), and the main thread then gives it a slot (proxy/runtime/main/metrics/backend-slots.ts).

import type { CellHistogram } from '#proxy/common/process/metrics/cell-histogram.ts';
import { durationBuckets } from '#proxy/common/process/metrics/duration-buckets.ts';

/** The object that a rule comes from, such as an Ingress. */
export interface RouteLabels {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface BackendLabels {
  /** A Service, or the Pipeline or function if the pool has no Service. Empty if the user gave the pool no name. */
  readonly name: string;
  /** The number or name of the Service's port, as the user wrote it. */
  readonly port: string;
  readonly isCanary: boolean;
}

/** The labels that ingress-nginx has in addition to route, backend and status. */
export interface NginxLabels {
  readonly host: string;
  readonly path: string;
  readonly method: string;
  /** The Service of the stable Ingress, also for the requests of its canary. */
  readonly service: string;
}

export interface ResponseLabels {
  /** No backend has sent this status. The other responses are only counted for the export by OTLP. */
  readonly isOwn: boolean;
  /** Empty without that export, like `scheme`. */
  readonly method: string;
  readonly scheme: string;
}

/** For requests that match no route. */
export const noRoute: RouteLabels = { kind: '', namespace: '', name: '' };

export interface SeriesLabels {
  readonly route: RouteLabels;
  readonly backend: BackendLabels;
  readonly status: string;
  /** Only for Ingresses, and only with --nginx-metrics. */
  readonly nginx?: NginxLabels | undefined;
  /** Set if the series counts the responses that clients got from the route. Its backend then has no name. */
  readonly response?: ResponseLabels | undefined;
}

/**
 * The subject of the message with which a data thread asks for a slot. The message's value is the name of the series.
 */
export const slotWanted = 'backendSeries';

/** The name of a series holds all of its labels, so equal labels share a slot across rules, listeners and edits. */
export function seriesName(labels: SeriesLabels): string {
  return JSON.stringify(labels);
}

export function labelsOfSeries(name: string): SeriesLabels {
  // The cast is safe, because seriesName() has written the name.
  return JSON.parse(name) as SeriesLabels;
}

/**
 * These bounds differ from the default of ingress-nginx, whose ten bounds from 10 to 100 bytes are exceeded by nearly
 * every message.
 */
const sizeBounds = [100, 1000, 10_000, 100_000, 1_000_000];

/** The four histograms fill the 40 cells of a slot. Without --nginx-metrics, a series uses only one of the first two. */
export const backendHistograms = {
  /** Calls of the backend, until the response head or the failure. */
  callSeconds: { first: 0, bounds: durationBuckets },
  /** Requests of clients, including those that the gateway answered itself. */
  requestSeconds: { first: 13, bounds: durationBuckets },
  requestBytes: { first: 26, bounds: sizeBounds },
  responseBytes: { first: 33, bounds: sizeBounds },
} as const satisfies Record<string, CellHistogram>;
