// The contract between the proxy's core and its features. The core imports none of them: features/index.ts lists them. Their
// functions run once, so a feature adds nothing to the path of a request.

import type { ThreadFeature } from '#proxy/runtime/worker/thread-feature.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { ProxySettings } from '#proxy/settings.ts';
import type { Serving } from '#proxy/runtime/main/serving.ts';
import type { StreamSourceOptions } from '#proxy/runtime/sources/stream.ts';

export interface ProxyFeature {
  /** Runs in the main thread once the units from disk are served. Import the code here, to keep it out of data threads. */
  readonly start?: (context: MainContext) => Promise<MainPart>;
  readonly thread?: ThreadFeature;
  /** Runs in the main thread before any unit is built, so that filters can use the service while they are created. */
  readonly service?: (context: ServiceContext) => MainService;
}

export type ServiceContext = Omit<MainContext, 'serving'>;

export interface MainService {
  /** Handlers for the messages that filters send to the main thread with `sendToMain`, by subject. */
  readonly listeners: Readonly<Record<string, (value: never) => void>>;
  /** Handlers for the operator's questions, by the name of the question. */
  readonly answers: Readonly<Record<string, (input: unknown) => Promise<unknown>>>;
}

export interface MainContext {
  readonly settings: ProxySettings;
  readonly serving: Serving;
  readonly metrics: Metrics;
  readonly log: Log;
  readonly run: AsyncDisposableStack;
}

export interface MainPart {
  /** A further reason why /readyz fails, or null. */
  notReady?(): string | null;
  /** Replaces how the push stream verifies the operator, adds headers to it, and follows its reconnections. */
  readonly connection?: Pick<StreamSourceOptions, 'readCa' | 'headers' | 'reconnected'>;
}
