/** `HTTP/1.1`, `HTTP/2.0` or `HTTP/3.0`, as Go and nginx write it. Messages of the gateway itself have no version. */
export function protocolName(version = '1.1'): string {
  return version.length === 1 ? `HTTP/${version}.0` : `HTTP/${version}`;
}
