/** Knative's convention: `<implementation>.ingress.networking.knative.dev`. */
export function knativeClassFor(className: string): string {
  return `${className}.ingress.networking.knative.dev`;
}

/** What an object's status reports to Knative. */
export interface KnativeGateway {
  readonly className: string;
  /** DNS names of the Services of the proxies. */
  readonly publicHost: string;
  readonly privateHost: string;
}

/** Key of the endpoints of the private gateway, which are the ready proxies: `namespace/service/port`. */
export function gatewayEndpoints(privateHost: string): string | null {
  const [name, namespace] = privateHost.split('.');
  return namespace === undefined ? null : `${namespace}/${name}/80`;
}
