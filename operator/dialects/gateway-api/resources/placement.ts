// Where the Gateways of a class run, and how the Service of a Gateway is recognized. compile reads these Services, and the
// leader creates them.

import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';

/** On a GatewayClass: `shared` or `separate`. */
export const placementAnnotation = 'easegress.megaease.com/placement';
/** On a GatewayClass: the fleet whose proxies serve its Gateways. It implies `separate`. */
export const fleetAnnotation = 'easegress.megaease.com/fleet';

/** The audience of the release's own proxies. */
export const defaultFleet = 'default';

export const managedByLabel = 'app.kubernetes.io/managed-by';
export const managedByOperator = 'easegress-operator';

const servicePrefix = 'gateway-';

/** A DNS label for any Gateway. The digest distinguishes names that would collide after being shortened or joined. */
export function gatewayServiceName(namespace: string, name: string): string {
  const readable = `${namespace}-${name}`.replaceAll('.', '-').slice(0, 38);
  return `${servicePrefix}${readable}-${shortDigest(`${namespace}/${name}`).slice(0, 16)}`;
}

/** The caller checks that the Service is in the operator's namespace, because anyone can set labels elsewhere. */
export function isGatewayService(service: {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}): boolean {
  return service.labels[managedByLabel] === managedByOperator && service.name.startsWith(servicePrefix);
}

/** The annotations of a GatewayClass that compile reads. */
export function placementAnnotations(all: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(all).filter(([key]) => key === placementAnnotation || key === fleetAnnotation),
  );
}

/** Whether a label or annotation selects the address of a load balancer, or names it for DNS. */
export function selectsAddress(key: string): boolean {
  return /lb-?ipam|metallb|load-?balancer-?(?:ip|internal|scheme|type|subnets|eip)|internal-load-balancer|^external-dns\..*\/target$/i.test(
    key,
  );
}

/** Whether a cloud's annotation keeps a load balancer from the internet, as `aws-load-balancer-scheme: internal` does. */
export function asksForPrivateAddress(key: string, value: string): boolean {
  if (!/load-?balancer/i.test(key)) return false;
  if (/^(?:internal|intranet|private)$/i.test(value.trim())) return true;
  if (key.endsWith('source-ranges')) return value.trim() !== '' && !value.includes('0.0.0.0/0');
  return /internal|-private$|disable-public-network$/i.test(key) && !/^(?:|false)$/i.test(value.trim());
}
