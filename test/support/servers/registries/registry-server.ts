// What the driver contract suite needs from a registry, real or fake. The suite puts its own relay in front of the
// server, to simulate outages and broken responses and to add TLS.

export interface TestInstance {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  /** False: registered, but not to be used. A registry without such a state removes the instance. */
  readonly routable?: boolean;
}

/** How the driver reaches the server. */
export interface Route {
  readonly tls: boolean;
  /** The port on 127.0.0.1 that forwards to the given server port. */
  portOf(port: number): number;
}

/** The keys and values of the Secret with the credentials. */
export type TestCredentials = Readonly<Record<string, string>>;

export interface RegistryServer extends AsyncDisposable {
  /** The server's cleartext ports on 127.0.0.1. */
  readonly ports: readonly number[];
  /** The spec of a ServiceRegistry, with short intervals. The suite adds TLS settings and credentials. */
  spec(route: Route): Readonly<Record<string, unknown>>;
  /** Adds or replaces an instance, as an application would. */
  put(service: string, instance: TestInstance): Promise<void>;
  remove(service: string, id: string): Promise<void>;
  /** `address:port` of the instances that an application would call. */
  list(service: string): Promise<string[]>;
  /**
   * Makes resuming impossible: the index goes backwards, the history is compacted, or the hash differs. The suite calls
   * it once while the driver is connected, and once while it is cut off.
   */
  breakHistory(): Promise<void>;
  /** Removes all instances of a service, whoever wrote them, as a restart without data would. */
  forget(service: string): Promise<void>;
  /** Requires credentials, at least for `service`, until the result is disposed of. The methods above keep working. */
  protect?(service: string): Promise<Protection>;
}

export interface Protection extends AsyncDisposable {
  readonly right: TestCredentials;
  readonly wrong: TestCredentials;
  /** Invalidates the tokens that logins have returned so far. */
  expireTokens?(): Promise<void>;
}

export interface ContractOptions {
  /** Called once. The tests share the server and use different services. */
  start(): Promise<RegistryServer>;
  /** Names that this registry cannot hold. */
  readonly refusesName?: (name: string) => boolean;
  /** Tests with 2,000 services instead of 50, and also runs the checks through a whole gateway. */
  readonly isFullSize?: boolean;
}
